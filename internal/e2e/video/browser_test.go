package video

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
	"rookery/internal/testkit/chromium"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

const secret = "0123456789abcdef0123456789abcdef"

// page plays the address in its fragment. It sets outcome to "ok" or to what went wrong.
const page = `<!doctype html><title>player</title><video muted></video><script src="/hls.js"></script><script>
const video = document.querySelector('video');
// On a busy machine a segment of the rendition may take longer than the 10 s that hls.js waits by default.
const patient = {default: {...Hls.DefaultConfig.fragLoadPolicy.default, maxTimeToFirstByteMs: 120000}};
const hls = new Hls({maxBufferLength: 4, maxMaxBufferLength: 8, fragLoadPolicy: patient});
let outcome = '', step = 'starting', shown = 0;
function onPicture(_, frame) {
  shown = frame.mediaTime;
  video.requestVideoFrameCallback(onPicture);
}
video.requestVideoFrameCallback(onPicture);
// Stalls depend on the machine's speed.
const harmless = ['bufferStalledError', 'bufferNudgeOnStall', 'aborted'];
hls.on(Hls.Events.ERROR, (_, e) => {
  // hls.js begins at the first decode time, which B-frames put two frames before the first picture.
  if (!e.fatal && e.details == 'bufferSeekOverHole' && video.currentTime < 0.2) return;
  if (e.fatal || !harmless.includes(e.details)) outcome ||= step + ': ' + e.details + ': ' + e.error?.message;
});
async function until(what, is) {
  step = what;
  while (!is()) await new Promise(done => setTimeout(done, 20));
}
async function play(what, height) {
  await until(what + ', waiting for the picture', () => !video.seeking && video.videoHeight == height && video.readyState > 2);
  const from = video.currentTime, frames = video.getVideoPlaybackQuality().totalVideoFrames, sound = video.webkitAudioDecodedByteCount;
  await until(what, () => video.currentTime > from + 1 && video.getVideoPlaybackQuality().totalVideoFrames > frames &&
    video.webkitAudioDecodedByteCount > sound);
}
function choose(height) { hls.currentLevel = hls.levels.findIndex(level => level.height == height); }
async function watch() {
  hls.loadSource(location.hash.slice(1));
  hls.attachMedia(video);
  await until('reading the playlist', () => hls.levels.length == 2);
  choose(180);
  await video.play();
  await play('playing', 180);
  if (Math.abs(video.duration - 30) > 0.3) throw 'the duration is ' + video.duration;
  video.currentTime = 17;
  await play('seeking', 180);
  choose(90);
  await play('changing to the rendition', 90);
  video.currentTime = 6;
  await play('seeking back', 90);
  video.playbackRate = 4;
  await until('crossing segments', () => video.currentTime > 13);
  video.playbackRate = 1;
  // The clock follows the sound, and runs on for seconds if a segment of the picture is late. A change of level
  // then loads only from the clock's segment on, and Chromium waits forever for the pictures before it.
  await until('catching up with the sound', () => shown > 13 && video.currentTime - shown < 0.2);
  choose(180);
  await play('changing to the source', 180);
  video.currentTime = 28.5;
  await until('ending', () => video.ended);
}
watch().then(() => outcome ||= 'ok', e => outcome ||= step + ': ' + e);
</script>`

const progress = `[outcome, step, JSON.stringify({
  time: video.currentTime, shown, height: video.videoHeight, readyState: video.readyState, seeking: video.seeking,
  buffered: Array.from(video.buffered, (_, i) => [video.buffered.start(i), video.buffered.end(i)]),
  loading: hls.inFlightFragments.main.state,
})]`

// balancer serves the player, and sends each other request to the next node.
func (c *cluster) balancer(script string) *httptest.Server {
	var turn atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("/player", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, page) })
	mux.HandleFunc("/hls.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, script) })
	mux.Handle("/"+bucket+"/", &httputil.ReverseProxy{
		Transport: c.client.Transport,
		ErrorLog:  log.New(io.Discard, "", 0), // a player that seeks cancels requests
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", c.nodes[int(turn.Add(1))%len(c.nodes)].Client
		},
	})
	server := web.Serve(c.t, mux)
	return server
}

func TestChromiumPlaysSeeksAndChangesRenditions(t *testing.T) {
	script := os.Getenv("ROOKERY_HLS_JS")
	program, err := exec.LookPath("chromium")
	if err != nil || script == "" {
		t.Skip("this needs chromium, and hls.js in the file that ROOKERY_HLS_JS names: make test-video installs that")
	}
	const keys = "video: {enabled: true, renditions: [90]}"
	film := videotest.Clip{Seconds: 30, Width: 320, Height: 180, Rate: "30000/1001"}.Make(t)
	t.Run("public", func(t *testing.T) {
		c := start(t, keys)
		c.put("a film.mp4", film)
		watch(t, program, c.balancer(script).URL+"/player#/b/a%20film.mp4?hls", progress)
	})
	t.Run("with a token", func(t *testing.T) {
		c := start(t, keys+", auth: {enabled: true, jwt: {algorithm: HS256, secret: "+secret+", token_sources: [{type: query, name: token}]}}")
		c.put("film.mp4", film)
		c.get(0, "/b/film.mp4?hls", http.StatusForbidden)
		token := web.Token(secret, web.Claims{"exp": time.Now().Add(time.Hour).Unix()})
		watch(t, program, c.balancer(script).URL+"/player#/b/film.mp4?hls&token="+token, progress)
	})
	t.Run("the manual's page", func(t *testing.T) {
		c := start(t, remuxed)
		_, html, _ := strings.Cut(string(testkit.ReadFile(t, "../../../docs/features/video.md")), "```html\n")
		html, _, _ = strings.Cut(html, "```")
		c.put("play.html", []byte(html))
		c.put("hls.min.js", testkit.ReadFile(t, script))
		c.put("lake.mp4", film)
		watch(t, program, c.url(0, "/b/play.html"),
			`video.muted = true; video.play(); [video.currentTime > 1 && video.src.startsWith('blob:') ? 'ok' : '', video.src]`)
	})
}

// watch opens a player, and waits for its outcome: the first text in the list that a script returns.
func watch(t *testing.T, program, address, script string) {
	t.Helper()
	ctx := chromium.Context(t, program)
	testkit.Must(t, chromedp.Do(ctx, chromedp.Navigate(address)))
	for deadline := time.Now().Add(3 * time.Minute); ; {
		state, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](script))
		switch {
		case err == nil && state[0] == "ok":
			return
		case err != nil || state[0] != "" || time.Now().After(deadline) || nodes.Pause(ctx, 200*time.Millisecond) != nil:
			t.Fatalf("the player's state is %q: %v", state, err)
		}
	}
}
