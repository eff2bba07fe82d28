package video

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/testkit"
	"rookery/internal/testkit/videotest"
)

// players are the commands that play an address to its end. URL stands for it.
var players = []string{
	"ffmpeg -nostdin -v error -xerror -i URL -f null -",
	"gst-launch-1.0 -q playbin3 uri=URL video-sink=fakesink audio-sink=fakesink",
	"vlc -I dummy --no-metadata-network-access --no-dbus --vout dummy --aout dummy --play-and-exit --rate 4 URL",
}

// A player has played if it has ended by itself, has got no error, and has read the last segment of both tracks.
func TestPlayersPlayEachKindOfAddress(t *testing.T) {
	c := start(t, "video: {enabled: true, ladder: [_48]}, auth: {enabled: true, public: true, jwt: {algorithm: HS256, secret: "+secret+
		", token_sources: [{type: query, name: token}]}}")
	film := videotest.Clip{Seconds: 5}.Make(t)
	c.put("dir/a film", film)
	c.put("dir/steps_48.mp4", film)
	claims := jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	testkit.Must(t, err)
	home := t.TempDir()
	for _, player := range players {
		words := strings.Fields(player)
		t.Run(words[0], func(t *testing.T) {
			if _, err := exec.LookPath(words[0]); err != nil {
				t.Fatalf("%v: step_video in .ci/run has the packages", err)
			}
			for _, target := range []string{"a%20film?hls&token=" + token, "a%20film/master.m3u8", "steps.mp4/master.m3u8"} {
				server, requests := c.recorder()
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				cmd := exec.CommandContext(ctx, words[0], strings.Fields(strings.Replace(player, "URL", server.URL+"/b/dir/"+target, 1))[1:]...)
				cmd.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH")} // no proxy
				if words[0] == "vlc" && os.Getuid() == 0 {                      // it does not run as root
					const nobody = 65534
					cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
				}
				out, err := cmd.CombinedOutput()
				cancel()
				server.Close()
				got := requests()
				if err != nil || strings.Contains(got, "failed") || !strings.Contains(got, "video-1.m4s") || !strings.Contains(got, "audio-1.m4s") {
					t.Errorf("%.40s: %v\n%.2000s\n%.1000s", target, err, got, out)
				}
			}
		})
	}
}

// recorder returns a proxy for a node, and a function that returns a line for each request.
func (c *cluster) recorder() (*httptest.Server, func() string) {
	var mu sync.Mutex
	var lines strings.Builder
	server := httptest.NewServer(&httputil.ReverseProxy{
		Transport:    c.client.Transport,
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", c.nodes[0].Client },
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) {}, // a player may cancel requests
		ModifyResponse: func(r *http.Response) error {
			mu.Lock()
			defer mu.Unlock()
			if r.StatusCode >= http.StatusBadRequest {
				lines.WriteString("failed: ")
			}
			lines.WriteString(r.Request.URL.Path + " " + r.Request.URL.Query().Get("hls") + "\n")
			return nil
		},
	})
	return server, func() string {
		mu.Lock()
		defer mu.Unlock()
		return lines.String()
	}
}
