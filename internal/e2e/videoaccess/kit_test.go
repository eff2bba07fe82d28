package videoaccess

import (
	"fmt"
	"log/slog"
	"net/http"
	"os/exec"
	"regexp"
	"testing"

	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const secret = inproc.Secret

// film has three segments in each track. No decoder takes its samples.
var film = videotest.Film{}.File().Bytes()

// world is a node and its S3.
type world struct{ *inproc.World }

const video = "video: {enabled: true}"

// start starts a node without ffmpeg.
func start(t *testing.T, buckets string) *world {
	t.Helper()
	t.Setenv("PATH", "")
	return startNode(t, buckets)
}

func startWithFFmpeg(t *testing.T, buckets string) *world {
	t.Helper()
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		t.Skip("ffmpeg is not installed")
	}
	return startNode(t, buckets)
}

func startNode(t *testing.T, buckets string) *world {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{}}
	w := &world{inproc.NewWorld(t, client.Do)}
	text := w.Config(", request_timeout: 10m", ", token: "+secret, `
audit_log: {enabled: true, outputs: [stderr]}
derive: {timeout: 10m}
buckets:`+buckets)
	log := slog.New(slog.NewTextHandler(&w.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	w.Start(func() string { return text }, run.Options{Log: log, Stderr: &w.Log})
	t.Cleanup(client.CloseIdleConnections)
	return w
}

// put stores BUCKET/KEY at S3.
func (w *world) put(path string, body []byte, meta ...s3test.Meta) {
	w.S3.PutText(path, string(body), append(meta, s3test.Meta{Header: http.Header{"Content-Type": {"video/mp4"}}})[0])
}

func (w *world) purge(bucket string) {
	w.T.Helper()
	w.Admin(http.MethodPost, "/admin/cache/purge", web.Body(fmt.Sprintf(`{"bucket": %q}`, bucket)),
		web.Header("Content-Type", "application/json")).RequireStatus(200)
}

// jobs returns the number of jobs of a kind with an outcome.
func (w *world) jobs(kind, outcome string) uint64 {
	return w.Count(fmt.Sprintf("rookery_derive_jobs_total{kind=%q,outcome=%q}", kind, outcome))
}

var reference = regexp.MustCompile(`(?m)URI="([^"]*)"|^([^#\n].*)$`)

// linksIn returns the addresses in a playlist, resolved as a player does.
func linksIn(r web.Response) (all []string) {
	r.T.Helper()
	r.RequireStatus(200).RequireInBody("#EXTM3U").HeaderIs("Content-Type", "application/vnd.apple.mpegurl")
	for _, found := range reference.FindAllStringSubmatch(r.Text(), -1) {
		link, err := r.Request.URL.Parse(found[1] + found[2])
		testkit.Must(r.T, err)
		all = append(all, link.String())
	}
	return all
}

// play reads every playlist and segment below a master playlist, and returns the addresses of the segments.
func (w *world) play(master web.Response, options ...web.Option) (segments []string) {
	w.T.Helper()
	for _, media := range linksIn(master) {
		for i, link := range linksIn(w.Get(media, options...)) {
			w.Get(link, options...).RequireStatus(200).RequireInBody([]string{"moov", "moof"}[min(i, 1)])
			segments = append(segments, link)
		}
	}
	if len(segments) == 0 {
		w.T.Fatalf("%s has no segments", master.Request.URL)
	}
	return segments
}

// last returns the last element.
func last(all []string) string { return all[len(all)-1] }
