package videoaccess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

const ladder = "video: {enabled: true, ladder: [_360, _720, _1080]}"

func TestLadderIsOnePlaylistOfSeveralFiles(t *testing.T) {
	w := start(t, inproc.Bucket("films", ladder, publicAuth, `hooks: {request: [{match: "me/*", rewrite: "key.substring(3)"}]}`))
	w.put("films/a b_360.mp4", videotest.Film{FrameBytes: 50, KeyEvery: 150}.File().Bytes())
	w.put("films/a b_720.mp4", film)
	files := func(master web.Response, want string) {
		t.Helper()
		w.play(master)
		var got []string
		for _, address := range addressesIn(master) {
			name, _, _ := strings.Cut(address, "?")
			got = append(got, name)
		}
		if strings.Join(got, " ") != want || len(w.targets(master)) != 1 {
			t.Errorf("%s has %q with %v, want %s", master.Request.URL, got, w.targets(master), want)
		}
	}
	const both = "./a%20b_720.mp4 ./a%20b_360.mp4 ./a%20b_720.mp4" // the sound comes first
	master := w.Get("/films/a%20b.mp4?hls").HeaderIs("Cache-Control", "no-cache")
	files(master, both)
	files(w.Get("/films/me/a%20b.mp4?hls&token="+token("ann")).HeaderIs("Cache-Control", "no-cache, private"), both)
	files(w.Get("/films/a%20b.mp4/master.m3u8"), strings.ReplaceAll(both, "./", "../"))
	files(w.Get("/films/a%20b_720.mp4?hls"), "./a%20b_720.mp4 ./a%20b_720.mp4")
	w.Get("/films/a%20b.mp4?hls", web.Header("If-None-Match", master.Header.Get("ETag"))).RequireStatus(304)
	w.Do(http.MethodHead, "/films/a%20b.mp4?hls").RequireStatus(200).HeaderIs("Content-Length", master.Header.Get("Content-Length"))
	w.Get("/films/none.mp4?hls").RequireStatus(404).RequireInBody("NoSuchKey")

	for original, want := range map[string]string{"no film": both, string(film): both + " ./a%20b.mp4"} {
		w.put("films/a b.mp4", []byte(original))
		w.purge("films")
		files(w.Get("/films/a%20b.mp4?hls"), want)
	}
	w.put("films/a b_1080.mp4", otherFilm)
	w.purge("films")
	w.Get("/films/a%20b.mp4?hls").RequireStatus(422).RequireInBody("length")
}

func TestLadderNeedsTheRightToEachFile(t *testing.T) {
	w := start(t, inproc.Bucket("closed", ladder, privateAuth)+inproc.Bucket("films", ladder, publicAuth,
		"images: {enabled: true, "+strings.Replace(marks, "paid/*", "paid_720*", 1)+"}", `transforms: {blur: {url: "http://127.0.0.1:1"}}`,
		`hooks: {request: [{match: "hidden_720*", deny: true, hide: true},
			{match: "members_720*", when: "claims.?sub.orValue('') != 'ann'", deny: true},
			{match: "blurred_720*", when: "claims.?sub.orValue('') != 'ann'", transform: blur, hide: false}]}`))
	for _, name := range []string{"closed/a", "films/paid", "films/members", "films/blurred", "films/hidden"} {
		w.put(name+"_360.mp4", film)
		w.put(name+"_720.mp4", film)
	}
	ann := web.Bearer(token("ann"))
	for _, name := range []string{"closed/a", "films/paid", "films/members", "films/blurred"} {
		w.play(w.Get("/"+name+".mp4?hls", ann).RequireStatus(200).RequireInBody("_720.mp4"), ann)
		if name != "closed/a" {
			w.Get("/"+name+".mp4?hls", ann).HeaderIs("Cache-Control", "no-cache, private")
		}
		w.Get("/" + name + ".mp4?hls").RequireStatus(403)
		w.Get("/" + name + ".mp4/master.m3u8").RequireStatus(403)
	}
	if body := w.Get("/films/hidden.mp4?hls").RequireStatus(200).RequireInBody("_360.mp4").Text(); strings.Contains(body, "_720") {
		t.Errorf("the playlist has a hidden name: %s", body)
	}
	w.Get("/closed/a.mp4?hls", signedBy("ANN")).RequireStatus(200)
	w.put("closed/alone.mp4", film)
	for _, sign := range []web.Option{signedURL, presigned} {
		w.Get("/closed/a.mp4?hls", sign).RequireStatus(403)
		for _, other := range []string{"x", "Basic eDp5", "aws4-hmac-sha256 x"} {
			w.Get("/closed/a.mp4?hls", sign, web.Header("Authorization", other)).RequireStatus(403)
		}
		w.play(w.Get("/closed/alone.mp4?hls", sign))
	}
}
