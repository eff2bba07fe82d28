package videoaccess

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

// addressesIn returns the addresses in a playlist as they are written.
func addressesIn(r web.Response) (all []string) {
	r.T.Helper()
	for _, found := range reference.FindAllStringSubmatch(r.RequireStatus(200).RequireInBody("#EXTM3U").Text(), -1) {
		all = append(all, found[1]+found[2])
	}
	return all
}

func TestAddressesBeginWithTheNameAndEndWithTheirType(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, publicAuth)+inproc.Bucket("old", "video: {enabled: true, addresses: query}"))
	w.put("films/dir/a:b é.mp4", film)
	w.put("old/a.mp4", film)
	const path, name = "/films/dir/a:b%20%C3%A9.mp4", "a%3Ab%20%C3%A9.mp4"
	for start, master := range map[string]web.Response{
		"./" + name + "?hls=":    w.Get(path + "?hls"),
		"./" + name + "?token=":  w.Get(path + "?hls&token=" + token("ann")),
		"./" + name + "?rk-":     w.Get(path+"?hls", signedURL),
		"./" + name + "?X-Amz-":  w.Get(path+"?hls", presigned),
		"./dir%2F" + name + "?h": w.Get("/films/dir%2F" + name + "?hls"),
		"./master.m3u8?hls=":     w.Get(path + "/master.m3u8"),
		"?hls=":                  w.Get("/old/a.mp4?hls"),
	} {
		w.play(master)
		for _, address := range append(addressesIn(master), addressesIn(w.Get(last(linksIn(master))))...) {
			if !strings.HasPrefix(address, start) || !regexp.MustCompile(`\.(m3u8|mp4|m4s)$`).MatchString(address) {
				t.Errorf("%s has the address %s, want one that begins with %s", master.Request.URL, address, start)
			}
		}
	}
}

func TestAddressesKeepTheQueryThatHooksRead(t *testing.T) {
	w := start(t, inproc.Bucket("named", video, publicAuth, `hooks: {request: [{when: "query.?pass.orValue('') != 'a&\"b'", deny: true},
			{match: "cut/*", when: "'cut' in query", rewrite: "query['cut'] + key.substring(3)"}]}`)+
		inproc.Bucket("whole", video, publicAuth, `hooks: {request: [{when: "!query.exists(name, name.startsWith('pa'))", deny: true}]}`))
	w.put("named/long/a.mp4", film)
	w.put("whole/a.mp4", film)
	const query = "?hls&pass=a%26%22b&cut=long&utm=1"
	if segment := last(w.play(w.Get("/named/cut/a.mp4" + query))); strings.Contains(segment, "utm") {
		t.Errorf("%s has a parameter that no hook reads", segment)
	}
	w.play(w.Get("/named/cut/a.mp4/master.m3u8" + query + "&token=" + token("ann")))
	w.play(w.Get("/whole/a.mp4"+query, signedURL))
	w.play(w.Get("/whole/a.mp4"+query, presigned))
}

func TestOnlyTheMasterPlaylistIsRevalidated(t *testing.T) {
	w := start(t, inproc.Bucket("films", video))
	for name, c := range map[string][2]string{"a": {"public, max-age=600", "no-cache"}, "b": {"private, max-age=600", "no-cache, private"}} {
		w.put("films/"+name, film, s3test.Meta{Header: http.Header{"Cache-Control": {c[0]}}})
		master := w.Get("/films/"+name+"?hls").HeaderIs("Cache-Control", c[1])
		w.Get("/films/"+name+"?hls", web.Header("If-None-Match", master.Header.Get("ETag"))).RequireStatus(304).HeaderIs("Cache-Control", c[1])
		for _, link := range append(w.play(master), linksIn(master)...) {
			w.Get(link).HeaderIs("Cache-Control", c[0])
		}
		w.Get("/films/"+name).HeaderIs("Cache-Control", c[0])
	}
}

func TestPlaylistsKeepTheRulesOfHLS(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, "compress: {enabled: true, min_size: 0}"))
	for _, f := range []videotest.Film{{}, {KeyEvery: 170}, {AudioDelay: 5000, AudioSeconds: 2}, {AudioSeconds: 21}} {
		w.put("films/a.mp4", f.File().Bytes())
		w.purge("films")
		master := w.Get("/films/a.mp4?hls").RequireStatus(200).RequireInBody(`LANGUAGE="en"`, "AVERAGE-BANDWIDTH=", "FRAME-RATE=25.000")
		w.play(master)
		if targets := w.targets(master); len(targets) != 1 {
			t.Errorf("%+v has the target durations %v", f, targets)
		}
	}
	plain := w.Get("/films/a.mp4?hls", web.Header("Accept-Encoding", "gzip;q=0")).HeaderIs("Content-Encoding", "", "Vary", "Accept-Encoding")
	packed := w.Get("/films/a.mp4?hls", web.Header("Accept-Encoding", "br, gzip")).HeaderIs("Content-Encoding", "gzip")
	reader, err := gzip.NewReader(bytes.NewReader(packed.Body))
	testkit.Must(t, err)
	if text, _ := io.ReadAll(reader); !bytes.Equal(text, plain.Body) || packed.Header.Get("ETag") == plain.Header.Get("ETag") {
		t.Errorf("the compressed playlist is %q, or has the ETag of the plain one", text)
	}
}

// targets returns the different target durations of the media playlists.
func (w *world) targets(master web.Response) (all []string) {
	for _, link := range linksIn(master) {
		all = append(all, regexp.MustCompile(`TARGETDURATION:\d+`).FindString(w.Get(link).RequireStatus(200).Text()))
	}
	return slices.Compact(all)
}
