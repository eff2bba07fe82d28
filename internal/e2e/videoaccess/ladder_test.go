package videoaccess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/videotest"
)

const ladder = "video: {enabled: true, ladder: [_360, _720, _1080]}"

func TestLadderIsOnePlaylistOfSeveralFiles(t *testing.T) {
	w := start(t, bucket("films", ladder, publicAuth, `hooks: {request: [{match: "me/*", rewrite: "key.substring(3)"}]}`))
	w.put("films/a b_360.mp4", videotest.Film{FrameBytes: 50, KeyEvery: 150}.File().Bytes())
	w.put("films/a b_720.mp4", film)
	files := func(master *reply, want string) {
		t.Helper()
		w.play(master)
		var got []string
		for _, address := range master.addresses() {
			name, _, _ := strings.Cut(address, "?")
			got = append(got, name)
		}
		if strings.Join(got, " ") != want || len(w.targets(master)) != 1 {
			t.Errorf("%s has %q with %v, want %s", master.url, got, w.targets(master), want)
		}
	}
	const both = "./a%20b_720.mp4 ./a%20b_360.mp4 ./a%20b_720.mp4" // the sound comes first
	master := w.get("/films/a%20b.mp4?hls").has("Cache-Control", "no-cache")
	files(master, both)
	files(w.get("/films/me/a%20b.mp4?hls&token="+token(t, "ann")).has("Cache-Control", "no-cache, private"), both)
	files(w.get("/films/a%20b.mp4/master.m3u8"), strings.ReplaceAll(both, "./", "../"))
	files(w.get("/films/a%20b_720.mp4?hls"), "./a%20b_720.mp4 ./a%20b_720.mp4")
	w.get("/films/a%20b.mp4?hls", header("If-None-Match", master.header.Get("ETag"))).is(304)
	w.do(http.MethodHead, "/films/a%20b.mp4?hls").is(200).has("Content-Length", master.header.Get("Content-Length"))
	w.get("/films/none.mp4?hls").is(404, "NoSuchKey")

	for original, want := range map[string]string{"no film": both, string(film): both + " ./a%20b.mp4"} {
		w.put("films/a b.mp4", []byte(original))
		w.purge("films")
		files(w.get("/films/a%20b.mp4?hls"), want)
	}
	w.put("films/a b_1080.mp4", otherFilm)
	w.purge("films")
	w.get("/films/a%20b.mp4?hls").is(422, "length")
}

func TestLadderNeedsTheRightToEachFile(t *testing.T) {
	w := start(t, bucket("closed", ladder, privateAuth)+bucket("films", ladder, publicAuth,
		"images: {enabled: true, "+strings.Replace(marks, "paid/*", "paid_720*", 1)+"}", `transforms: {blur: {url: "http://127.0.0.1:1"}}`,
		`hooks: {request: [{match: "hidden_720*", deny: true, hide: true},
			{match: "members_720*", when: "claims.?sub.orValue('') != 'ann'", deny: true},
			{match: "blurred_720*", when: "claims.?sub.orValue('') != 'ann'", transform: blur}]}`))
	for _, name := range []string{"closed/a", "films/paid", "films/members", "films/blurred", "films/hidden"} {
		w.put(name+"_360.mp4", film)
		w.put(name+"_720.mp4", film)
	}
	ann := header("Authorization", "Bearer "+token(t, "ann"))
	for _, name := range []string{"closed/a", "films/paid", "films/members", "films/blurred"} {
		w.play(w.get("/"+name+".mp4?hls", ann).is(200, "_720.mp4"), ann)
		if name != "closed/a" {
			w.get("/"+name+".mp4?hls", ann).has("Cache-Control", "no-cache, private")
		}
		w.get("/" + name + ".mp4?hls").is(403)
		w.get("/" + name + ".mp4/master.m3u8").is(403)
	}
	if body := string(w.get("/films/hidden.mp4?hls").is(200, "_360.mp4").body); strings.Contains(body, "_720") {
		t.Errorf("the playlist has a hidden name: %s", body)
	}
	w.get("/closed/a.mp4?hls", signedBy("ANN")).is(200)
	w.put("closed/alone.mp4", film)
	for _, sign := range []option{signedURL, presigned} {
		w.get("/closed/a.mp4?hls", sign).is(403)
		for _, other := range []string{"x", "Basic eDp5", "aws4-hmac-sha256 x"} {
			w.get("/closed/a.mp4?hls", sign, header("Authorization", other)).is(403)
		}
		w.play(w.get("/closed/alone.mp4?hls", sign))
	}
}
