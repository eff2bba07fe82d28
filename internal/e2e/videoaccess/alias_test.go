package videoaccess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/web"
)

// asAlias turns KEY?hls into its second address, after it was signed.
func asAlias(r *http.Request) {
	r.URL.Path, r.URL.RawPath = r.URL.Path+"/master.m3u8", ""
	r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery, "hls&")
}

func TestSecondAddressHasTheRulesOfTheFirst(t *testing.T) {
	w := start(t, inproc.Bucket("closed", video, privateAuth)+inproc.Bucket("films", video, publicAuth, "images: {enabled: true, "+marks+"}",
		`transforms: {blur: {url: "http://127.0.0.1:1"}}`, `hooks: {request: [{match: "*secret.mp4", deny: true},
			{match: "*hidden.mp4", deny: true, hide: true}, {match: "*blurred.mp4", transform: blur, hide: false},
			{match: "latest", rewrite: "'a.mp4'"}, {match: "*.m3u8", when: "key.startsWith('only/')", deny: true, hide: false}]}`))
	for _, path := range []string{
		"closed/a.mp4", "closed/b.mp4", "films/a.mp4", "films/only/a.mp4", "films/paid/a.mp4", "films/secret.mp4", "films/hidden.mp4",
		"films/blurred.mp4",
	} {
		w.put(path, film)
	}
	w.Get("/closed/a.mp4/master.m3u8").RequireStatus(403)
	if requests := w.S3.Requests(); len(requests) != 0 {
		t.Errorf("a client without rights has caused %v", requests)
	}
	version := queryOf(t, last(w.play(w.Get("/films/a.mp4/master.m3u8")))).Get("hls")
	for _, name := range []string{"paid/a.mp4", "secret.mp4", "hidden.mp4", "blurred.mp4"} {
		w.Get("/films/" + name + "/master.m3u8").RequireStatus(403)
		w.Get("/films/" + name + "/master.m3u8?hls=" + version).RequireStatus(403)
	}
	before := w.Count(`rookery_denied_total{bucket="films",reason="hook"}`)
	w.play(w.Get("/films/latest/master.m3u8"))
	w.play(w.Get("/films/only/a.mp4/master.m3u8"))
	if after := w.Count(`rookery_denied_total{bucket="films",reason="hook"}`); after != before {
		t.Errorf("allowed requests count as %d refusals", after-before)
	}
	for _, sign := range []web.Option{signedURL, presigned} {
		master := w.Get("/closed/a.mp4?hls", sign, asAlias)
		w.Get(strings.Replace(last(w.play(master)), "a.mp4", "b.mp4", 1)).RequireStatus(403)
		w.Get("/closed/a.mp4", sign, asAlias).RequireStatus(403)
		w.Get("/closed/a.mp4/master.m3u8", sign).RequireStatus(404)
	}
	w.Get("/closed/a.mp4/master.m3u8", signedBy("ANN")).RequireStatus(404)
	w.put("films/a.mp4", otherFilm)
	w.purge("films")
	w.Get("/films/a.mp4/master.m3u8?hls=" + version).RequireStatus(404).RequireInBody("VideoReplaced")
}

func TestAnObjectKeepsTheNameOfTheSecondAddress(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, publicAuth, `hooks: {request: [{match: "new/*", rewrite: "key.substring(4)"},
		{match: "shut/*.m3u8", deny: true, hide: false}, {match: "live/*", if_missing: "'a.mp4/master.m3u8'"}]}`))
	for _, name := range []string{"a.mp4", "shut/a.mp4"} {
		w.put("films/"+name, film)
		w.put("films/"+name+"/master.m3u8", []byte("the object"))
	}
	w.Get("/films/a.mp4/master.m3u8").RequireStatus(200).RequireInBody("the object")
	w.Get("/films/a.mp4/master.m3u8", signedURL).RequireStatus(200).RequireInBody("the object")
	w.Get("/films/new/a.mp4/master.m3u8").RequireStatus(200).RequireInBody("the object")
	w.Get("/films/shut/a.mp4/master.m3u8").RequireStatus(403)
	w.Get("/films/live/now/master.m3u8").RequireStatus(200).RequireInBody("the object")
	w.Get("/films/none/master.m3u8").RequireStatus(404).RequireInBody("NoSuchKey")
}
