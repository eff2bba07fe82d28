package inprocess

import (
	"errors"
	"net/http"
	"sync"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// reloading is a cluster whose configuration files the test rewrites.
type reloading struct {
	*testCluster
	mu    sync.Mutex
	files map[string]file // by node name
}

// file modifies the default configuration; nil is the default.
type file func(*config.Config) error

var errNotWritten = errors.New("no file was written")

func newReloading(t *testing.T, nodes int, first file) *reloading {
	t.Helper()
	r := &reloading{files: map[string]file{}}
	r.testCluster = newStoppedCluster(t, nodes, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		if first != nil {
			testkit.Must(t, first(cfg))
		}
		started := *cfg
		o.Load = func() (*config.Config, []config.Warning, error) { return r.load(&started) }
	})
	r.startAll()
	return r
}

// load returns a node's configuration. Settings that a reload cannot change keep the values
// from the start.
func (r *reloading) load(started *config.Config) (*config.Config, []config.Warning, error) {
	r.mu.Lock()
	write := r.files[started.Node.Name]
	r.mu.Unlock()
	if write == nil {
		return nil, nil, errNotWritten
	}
	next := *started
	i := int(started.Node.Name[len("rook-")] - '0')
	next.Buckets = r.config(i).Buckets
	next.Server.Port, next.Admin.Port, next.Cluster = 0, 0, r.Nodes[i].Config().Cluster
	return &next, nil, write(&next)
}

// write sets node i's next file.
func (r *reloading) write(i int, f file) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[r.Nodes[i].Config().Node.Name] = f
}

// post requests a reload of node i, with its current admin token.
func (r *reloading) post(i int) (status int, done admin.Reloaded, text string) {
	r.T.Helper()
	got := r.admin(i, http.MethodPost, "/admin/reload", web.Bearer(string(r.Nodes[i].Config().Admin.Token)))
	if got.Status == http.StatusOK {
		got.RequireJSON(&done)
	}
	return got.Status, done, got.Text()
}

// last returns the generation and the last reload that node i reports.
func (r *reloading) last(i int) (generation uint64, last *admin.LastReload) {
	r.T.Helper()
	var seen admin.Cluster
	r.operators(i, "/admin/cluster", &seen)
	return seen.Generation, seen.Reload
}

// reload writes node i's file and reloads it.
func (r *reloading) reload(i int, f file) admin.Reloaded {
	r.T.Helper()
	r.write(i, f)
	status, done, text := r.post(i)
	if status != http.StatusOK {
		r.T.Fatalf("rook-%d: reload: %d %s", i, status, text)
	}
	return done
}

// changeBucket returns a file that modifies the one bucket.
func changeBucket(f func(*config.Bucket)) file {
	return func(c *config.Config) error {
		f(&c.Buckets[0])
		return nil
	}
}

// addBucket returns a file with an additional bucket, which has another name at S3.
func addBucket(name, at string) file {
	return func(c *config.Config) error {
		more := c.Buckets[0]
		more.Name, more.PathPrefix, more.S3.Bucket = name, "/"+name, at
		c.Buckets = append(c.Buckets, more)
		return nil
	}
}

// putAt stores an object in an S3 bucket.
func (c *testCluster) putAt(at, key string, size int64) pattern.Object {
	o := pattern.Object{Bucket: at, Key: key, Version: "1", Size: size}
	c.S3.Put(o, s3test.Meta{})
	return o
}
