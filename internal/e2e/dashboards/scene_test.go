package dashboards

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const (
	clientSecret = "the-secret-of-the-client"
	s3Host       = "s3.test" // clients sign for it, and send their requests to the node
	largeKey     = "large.mp4"
	slowTime     = 700 * time.Millisecond // more than the objective for hits
)

// scene is a cluster with its own S3, load and scrape job.
type scene struct {
	size      int                   // nodes; 0 for one
	keys      string                // more keys of the bucket, as YAML
	hasTeam   bool                  // the nodes have a limited token with a file
	fromStart *s3test.Stub          // S3's response from before the nodes' start
	fault     func(*scene)          // called once Prometheus has scraped the nodes
	vanishes  bool                  // the fault removes all targets
	load      func(s *scene, i int) // sends the i-th request

	status int      // clients must get it, or else the scene does not stage what it should
	alerts []string // they must fire; none for a healthy load
	// warns allows a healthy load to raise warnings.
	warns bool
	page  string // /admin/nodes must have this text

	t           *testing.T
	s3          *s3test.Server
	nodes       []*nodes.Process
	discover    func([]target) // replaces the targets of the scene's job
	awaitScrape func()
	teamToken   string       // the file
	expected    atomic.Int64 // responses with that status
}

// start starts the cluster, which ends with the test.
func (s *scene) start(t *testing.T, program string) {
	t.Helper()
	s.t, s.s3 = t, startS3(t)
	s.s3.Put(pattern.Object{Bucket: bucket, Key: largeKey, Version: "1", Size: 24 << 20}, s3test.Meta{})
	s.s3.Accept(func(*s3test.Request, []byte) string { return `"written"` })
	s.s3.Everything(s.fromStart)
	var admin string
	if s.hasTeam {
		s.teamToken = filepath.Join(t.TempDir(), "token")
		testkit.Must(t, os.WriteFile(s.teamToken, []byte("the-token-of-the-team"), 0o600))
		admin = fmt.Sprintf(", tokens: [{name: team, token_file: %q, actions: [purge]}]", s.teamToken)
	}
	s.nodes = nodes.Run(t, nodes.Options{
		Program: program, Nodes: cmp.Or(s.size, 1), Admin: admin,
		Buckets: fmt.Sprintf(`
  - {name: %[1]s, path_prefix: /%[1]s,
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, access_key: NODE, secret_key: secret, path_style: true}, %[3]s}
`, bucket, s.s3.URL, testkit.Stated(s.keys)),
	})
}

// play sends one request, causes the fault, and goes on with the load until the test ends.
func (s *scene) play() {
	s.load(s, 0)
	if s.fault != nil {
		s.fault(s)
	}
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	running.Go(func() {
		for i := 1; nodes.Pause(s.t.Context(), 200*time.Millisecond) == nil; i++ {
			s.load(s, i)
		}
	})
}

// send sends a request to the first node, and reads the body after a pause. It ignores errors, because outages cause them.
func (s *scene) send(method, key string, pause time.Duration, options ...web.Option) {
	request, err := web.NewRequest(s.t.Context(), method, "http://"+s.nodes[0].Client+"/"+bucket+"/"+key, options...)
	if err != nil {
		panic(err) // the test has built a wrong URL
	}
	response, err := client.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	_ = nodes.Pause(s.t.Context(), pause)
	_, _ = io.Copy(io.Discard, response.Body)
	if response.StatusCode == s.status {
		s.expected.Add(1)
	}
}

func readCached(s *scene, _ int)  { s.send(http.MethodGet, key(0), 0) }
func readMissing(s *scene, i int) { s.send(http.MethodGet, key(objects+i), 0) }
func readSlowly(s *scene, _ int)  { s.send(http.MethodGet, largeKey, slowTime) }

// readNew returns a load of misses.
func readNew(method string) func(*scene, int) {
	return func(s *scene, i int) {
		s.s3.Put(pattern.Object{Bucket: bucket, Key: key(objects + i), Version: "1", Size: size}, s3test.Meta{})
		s.send(method, key(objects+i), 0)
	}
}

// sendSigned returns a load that uses the methods in turn.
func sendSigned(secret string, methods ...string) func(*scene, int) {
	return func(s *scene, i int) {
		s.send(methods[i%len(methods)], key(i%objects), 0, web.Host(s3Host), sigtest.Signer{AccessKey: "CLIENT", Secret: secret}.Sign)
	}
}

// s3Refuses returns the fault of an S3 that responds with an error.
func s3Refuses(status int, code string) func(*scene) {
	return func(s *scene) { s.s3.Everything(&s3test.Stub{Status: status, Code: code}) }
}

// kill returns the fault of so many crashed nodes.
func kill(count int) func(*scene) {
	return func(s *scene) {
		for _, n := range s.nodes[len(s.nodes)-count:] {
			testkit.Must(s.t, n.Kill())
		}
	}
}

// crash returns the fault of a node that is killed so many times, and is started again at once.
func crash(times int) func(*scene) {
	return func(s *scene) {
		n := s.nodes[len(s.nodes)-1]
		for range times {
			testkit.Must(s.t, n.Kill(), n.Restart(s.t.Context()))
			s.awaitScrape()
		}
	}
}

// restartAllTwice is two rollouts on machines, where the nodes keep their addresses.
func restartAllTwice(s *scene) {
	for range 2 {
		for i, n := range s.nodes {
			testkit.Must(s.t, nodes.Stop(s.nodes[i:i+1]), n.Restart(s.t.Context()))
		}
		s.awaitScrape()
	}
}

func loseTeamToken(s *scene) { testkit.Must(s.t, os.Remove(s.teamToken)) }

// replaceByBrokenPods returns the fault of so many nodes whose new pods have new addresses, and never start.
func replaceByBrokenPods(count int) func(*scene) {
	return func(s *scene) {
		kill(count)(s)
		targets := targetsOf(s.nodes)
		for i := len(targets) - count; i < len(targets); i++ {
			targets[i].instance = fmt.Sprint("new-", i)
		}
		s.discover(targets)
	}
}

func uninstall(s *scene) {
	kill(len(s.nodes))(s)
	s.discover(nil)
}

// rollOut replaces one node after the other, each by a pod with a new address.
func rollOut(s *scene) {
	targets := targetsOf(s.nodes)
	for i, n := range slices.Backward(s.nodes) {
		testkit.Must(s.t, nodes.Stop(s.nodes[i:i+1]))
		targets[i].instance = fmt.Sprint("new-", i)
		s.discover(targets)
		testkit.Must(s.t, n.Restart(s.t.Context()))
	}
}

func scaleDown(s *scene) {
	last := len(s.nodes) - 1
	testkit.Must(s.t, nodes.Stop(s.nodes[last:]))
	s.discover(targetsOf(s.nodes[:last]))
}
