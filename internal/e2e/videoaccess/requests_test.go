package videoaccess

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

var otherFilm = videotest.Film{Seconds: 20}.File().Bytes()

func TestPlaylistsWorkForAnyKeyAndPrefix(t *testing.T) {
	w := start(t, inproc.Bucket("films", "path_prefix: /my/tv", "video: {enabled: true, renditions: [360]}", "compress: {enabled: true}"))
	for _, key := range []string{
		"a b.mp4", "why?.mp4", "no#1", `"q".mp4`, "é/映画.mov", "http://x/y", "a:b", "50%+1&hls", "line\n.mp4",
	} {
		w.put("films/"+key, film)
		master := w.Get((&url.URL{Path: "/my/tv/" + key, RawQuery: "hls"}).String())
		master.RequireStatus(200).RequireInBody(`CODECS="avc1.`, `,mp4a.40.2",AUDIO="audio"`, "RESOLUTION=1280x720", "BANDWIDTH=", "TYPE=AUDIO")
		if segments := w.play(master); len(segments) != 8 { // without ffmpeg there is no rendition
			t.Errorf("%q has the segments %q", key, segments)
		}
	}
	w.put("films/sound.m4a", videotest.Film{NoVideo: true}.File().Bytes())
	w.Get(last(w.play(w.Get("/films/sound.m4a?hls").RequireStatus(200).RequireInBody(`CODECS="mp4a.40.2"`)))).
		HeaderIs("Content-Type", "audio/mp4")
	w.put("films/silent.mp4", videotest.Film{NoAudio: true}.File().Bytes(), s3test.Meta{ETag: `W/"weak"`})
	w.Get(last(w.play(w.Get("/films/silent.mp4?hls")))).HeaderIs("Content-Type", "video/mp4")
	w.Get("/films/silent.mp4?poster=1").RequireStatus(501).RequireInBody("ffmpeg")
}

func TestOnlyExistingAddressesStartAJob(t *testing.T) {
	w := start(t, inproc.Bucket("films", video)+inproc.Bucket("plain", "compress: {enabled: true}"))
	w.put("films/a.mp4", film)
	segment := last(w.play(w.Get("/films/a.mp4?hls")))
	jobs := func() uint64 {
		return w.jobs("remux", "made") + w.jobs("remux", "refused") + w.jobs("playlist", "made") + w.jobs("playlist", "refused")
	}
	before := jobs()
	for end, status := range map[string]int{
		"video-3.m4s": 404, "video-999999999.m4s": 404, "720p-0.m4s": 404, "upright.m3u8": 404, "outline-init.mp4": 404,
		"video-02.m4s": 400, "video--1.m4s": 400, "video-9999999999.m4s": 400, "video-2": 400, "video-2.m4s%0A": 400,
		"video-2.m4s&hls": 400, "video-2.m4s&poster=1": 400, "video-2.m4s&partNumber=1": 400, "%zz": 400,
	} {
		w.Get(strings.Replace(segment, "video-2.m4s", end, 1)).RequireStatus(status)
	}
	for _, time := range []string{"-1", "NaN", "1e3", "1h1", "1,5", ".", "99999999999"} {
		w.Get("/films/a.mp4?poster=" + time).RequireStatus(400).RequireInBody("poster")
	}
	if more := jobs() - before; more != 0 {
		t.Errorf("%d jobs for addresses that do not exist", more)
	}
	w.Get("/films/missing.mp4?hls").RequireStatus(404).RequireInBody("NoSuchKey")
	w.put("films/page", []byte("<p>"), s3test.Meta{Header: http.Header{"Content-Type": {"text/html"}}})
	w.Get("/films/page?poster=jaws").RequireStatus(200).RequireInBody("<p>")
	w.put("plain/a.mp4", film)
	w.Get("/plain/a.mp4?hls").RequireStatus(200).RequireInBody(string(film))
}

func TestRefusalsNameTheirCause(t *testing.T) {
	w := start(t, inproc.Bucket("films", "video: {enabled: true, max_index: 64KiB}"))
	for i, c := range []struct {
		file   []byte
		status int
		text   string
	}{
		{[]byte("\x1a\x45\xdf\xa3 and more of a WebM file"), 415, "container"},
		{nil, 415, "container"},
		{videotest.Film{VideoType: "av01"}.File().Bytes(), 415, "codec"},
		{film[:len(film)-100], 422, "malformed"},
		{videotest.Film{Seconds: 300, FrameBytes: 10}.File().Bytes(), 413, "65536"},
	} {
		w.put(fmt.Sprint("films/", i), c.file)
		w.Get(fmt.Sprint("/films/", i, "?hls")).RequireStatus(c.status).RequireInBody(c.text)
	}
	w.put("films/zipped", film, s3test.Meta{Header: http.Header{"Content-Encoding": {"br"}}})
	w.Get("/films/zipped?hls").RequireStatus(415).RequireInBody("Content-Encoding")
}

func TestReadersShareAJobAndAPurgeCausesOneMore(t *testing.T) {
	w := start(t, inproc.Bucket("films", video))
	same := s3test.Meta{ETag: `"same"`}
	w.put("films/a.mp4", film, same)
	master := w.Get("/films/a.mp4?hls")
	segment := last(linksIn(w.Get(last(linksIn(master)))))
	for round := range uint64(2) {
		var readers sync.WaitGroup
		for range 64 {
			readers.Go(func() { w.Get(segment).RequireStatus(200) })
		}
		readers.Wait()
		if made := w.jobs("remux", "made"); made != round+1 {
			t.Fatalf("%d jobs after %d purges", made, round)
		}
		w.purge("films")
	}
	turned := videotest.Film{Rotation: 90}.File().Bytes()
	if len(turned) != len(film) {
		t.Fatal("the films must differ only in their bytes")
	}
	w.put("films/a.mp4", turned, same)
	w.purge("films")
	w.Get("/films/a.mp4?hls").RequireStatus(200).RequireInBody("RESOLUTION=720x1280")
}

func TestAddressesNameTheVersion(t *testing.T) {
	w, other := start(t, inproc.Bucket("films", video)), start(t, inproc.Bucket("films", video))
	w.put("films/a.mp4", film, s3test.Meta{VersionID: "1"})
	old := w.play(w.Get("/films/a.mp4?hls"))
	pinned := w.Get("/films/a.mp4?hls&versionId=1")
	w.Get("/films/new.mp4").RequireStatus(404)

	// Another node has seen a change that this one has not.
	for _, name := range []string{"a.mp4", "new.mp4"} {
		w.put("films/"+name, otherFilm, s3test.Meta{VersionID: "2"})
		other.put("films/"+name, otherFilm)
		segment := last(other.play(other.Get("/films/" + name + "?hls")))
		got := w.Get(strings.Replace(segment, other.Node.PublicAddr().String(), w.Node.PublicAddr().String(), 1)).RequireStatus(200)
		if !bytes.Equal(got.Body, other.Get(segment).Body) {
			t.Errorf("%s: the nodes have different segments", name)
		}
	}
	for _, link := range old {
		w.Get(link).RequireStatus(404).RequireInBody("VideoReplaced")
	}
	if current, kept := w.play(w.Get("/films/a.mp4?hls")), w.play(pinned); len(current) <= len(old) || len(kept) != len(old) {
		t.Errorf("%d segments now, %d with versionId, and %d before", len(current), len(kept), len(old))
	}

	w.S3.Forget()
	began, jobs := time.Now(), w.jobs("playlist", "refused")
	for i := range 200 {
		w.Get(fmt.Sprintf("/films/a.mp4?hls=%016x-video-0.m4s", i)).RequireStatus(404).RequireInBody("VideoReplaced")
	}
	requests, seconds := len(w.S3.Requests()), int(time.Since(began).Seconds())
	if requests > seconds+1 || w.jobs("playlist", "refused") != jobs {
		t.Errorf("%d requests to S3 in %d s, and %d jobs", requests, seconds, w.jobs("playlist", "refused")-jobs)
	}
}

func TestClientsCacheDirectives(t *testing.T) {
	w := start(t, inproc.Bucket("films", video, "cache: {client_cache_control: true}"))
	w.put("films/a.mp4", film)
	w.Get("/films/a.mp4?hls", web.Header("Cache-Control", "only-if-cached")).RequireStatus(504)
	if requests := w.S3.Requests(); len(requests) != 0 {
		t.Errorf("only-if-cached has caused %v", requests)
	}
	before := w.play(w.Get("/films/a.mp4?hls"))
	w.put("films/a.mp4", otherFilm)
	if after := w.play(w.Get("/films/a.mp4?hls", web.Header("Cache-Control", "no-cache"))); len(after) <= len(before) {
		t.Errorf("no-cache gives %d segments, as many as before", len(after))
	}
	w.put("films/unstored.mp4", film, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}})
	w.Get(last(w.play(w.Get("/films/unstored.mp4?hls")))).HeaderIs("X-Cache", "BYPASS")
}
