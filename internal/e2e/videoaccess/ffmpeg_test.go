package videoaccess

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

var resolution = regexp.MustCompile(`RESOLUTION=(\w+).*\n.*-(\w+)\.m3u8`)

func wantOffers(r web.Response, want ...string) web.Response {
	r.T.Helper()
	var got []string
	for _, found := range resolution.FindAllStringSubmatch(r.RequireStatus(200).Text(), -1) {
		got = append(got, found[2]+" "+found[1])
	}
	if !slices.Equal(got, want) {
		r.T.Errorf("%s offers %q, want %q", r.Request.URL, got, want)
	}
	return r
}

func wantWidth(r web.Response, width int) web.Response {
	r.T.Helper()
	if got := imagetest.Header(r.RequireStatus(200).Body).Width; got != width {
		r.T.Errorf("%s: %d pixels wide, want %d", r.Request.URL, got, width)
	}
	return r
}

func TestRenditionsOnOffer(t *testing.T) {
	w := startWithFFmpeg(t, inproc.Bucket("films", "video: {enabled: true, renditions: [360, 1080]}")+inproc.Bucket("none", video))
	w.put("films/a.mp4", film)
	media := last(linksIn(wantOffers(w.Get("/films/a.mp4?hls"), "video 1280x720", "360p 640x360")))
	w.Get(strings.Replace(media, "360p", "1080p", 1)).RequireStatus(404).RequireInBody("NoSuchRendition")
	w.Get(strings.Replace(media, "360p.m3u8", "480p-0.m4s", 1)).RequireStatus(404).RequireInBody("NoSuchRendition")

	portrait := videotest.Film{Rotation: 90}.File().Bytes()
	w.put("films/portrait.mp4", portrait)
	w.put("none/portrait.mp4", portrait)
	wantOffers(w.Get("/films/portrait.mp4?hls"), "360p 360x640", "upright 720x1280")
	wantOffers(w.Get("/none/portrait.mp4?hls"), "upright 720x1280")

	w.put("films/hdr.mp4", videotest.Film{Transfer: 16}.File().Bytes())
	wantOffers(w.Get("/films/hdr.mp4?hls"), "video 1280x720", "360p 640x360").RequireStatus(200).
		RequireInBody("VIDEO-RANGE=PQ", "VIDEO-RANGE=SDR")
	w.put("films/sound.m4a", videotest.Film{NoVideo: true}.File().Bytes())
	w.Get("/films/sound.m4a?poster").RequireStatus(415).RequireInBody("no video track")
}

func TestPosters(t *testing.T) {
	images := func(allow string) string {
		return "images: {enabled: true, max_variants: 2, presets: {thumb: {w: 16}}, allow: " + allow + ", " + marks + "}"
	}
	w := startWithFFmpeg(t, inproc.Bucket("off", video)+inproc.Bucket("any", video, publicAuth, images("any"))+
		inproc.Bucket("presets", video, publicAuth, images("presets")))
	clip := videotest.Clip{Seconds: 2, Rate: "30000/1001", NoAudio: true}.Make(t)
	for _, path := range []string{"off/a.mp4", "any/a.mp4", "any/paid/a.mp4", "presets/a.mp4"} {
		w.put(path, clip)
	}

	// Times snap to frames.
	frame := wantWidth(w.Get("/off/a.mp4?poster=1.001"), 64).HeaderIs("Content-Type", "image/jpeg")
	w.Get("/off/a.mp4?poster=1.0343").HeaderIs("X-Cache", "HIT").HeaderIs("ETag", frame.Header.Get("ETag"))
	wantWidth(w.Get("/off/a.mp4?poster=1.02&w=32"), 32)
	wantWidth(w.Get("/off/a.mp4?poster=1.02&fmt=png"), 64).HeaderIs("Content-Type", "image/png")
	w.Get("/off/a.mp4?poster=1.02&fmt=auto", web.Header("Accept", "image/webp")).HeaderIs("Content-Type", "image/webp", "Vary", "Accept")
	if made := w.jobs("frame", "made"); made != 1 {
		t.Errorf("ffmpeg has run %d times for one frame", made)
	}
	if next := w.Get("/off/a.mp4?poster=1.0344").RequireStatus(200); bytes.Equal(next.Body, frame.Body) {
		t.Error("the next frame is the same")
	}
	w.Get("/off/a.mp4?poster=2.1").RequireStatus(400).RequireInBody("beyond the end")
	w.put("off/unstored.mp4", clip, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}})
	w.Get("/off/unstored.mp4?poster=1.001").HeaderIs("ETag", frame.Header.Get("ETag"))

	// The rules of images apply.
	wantWidth(w.Get("/presets/a.mp4?poster=1&preset=thumb"), 16)
	w.Get("/presets/a.mp4?poster=1&w=20").RequireStatus(403).RequireInBody("images.allow")
	w.Get("/any/a.mp4?poster=1&w=x").RequireStatus(400).RequireInBody("parameter w")
	w.Get("/any/a.mp4?poster=0.5").RequireStatus(200)
	wantWidth(w.Get("/any/a.mp4?poster=0.5&w=20"), 20)
	frames := w.jobs("frame", "made")
	w.Get("/any/a.mp4?poster=0.6").RequireStatus(429).RequireInBody("images.max_variants")
	if w.jobs("frame", "made") != frames {
		t.Error("ffmpeg has run for a poster that was refused")
	}
	wantWidth(w.Get("/any/a.mp4?poster=0.5&w=21", signedURL), 21)
	wantWidth(w.Get("/any/a.mp4?poster&preset=thumb"), 16)

	// Marks.
	const query = "?poster&fmt=png"
	plain := w.Get("/any/a.mp4"+query, signedURL).RequireStatus(200).Body
	if own := w.Get("/any/paid/a.mp4"+query, signedBy("OWNER")).RequireStatus(200); !bytes.Equal(own.Body, plain) {
		t.Error("the owner's poster is marked")
	}
	for _, marked := range []web.Response{w.Get("/any/paid/a.mp4" + query), w.Get("/any/paid/a.mp4"+query, presigned)} {
		if bytes.Equal(imagetest.Decode(marked.RequireStatus(200).Body).Pix, imagetest.Decode(plain).Pix) {
			t.Errorf("%s has no mark", marked.Request.URL)
		}
	}
	w.Get("/any/paid/a.mp4?poster&w=10&h=10").RequireStatus(403).RequireInBody("cropped")
}

func TestSegmentsDoNotHaveTheSourcesType(t *testing.T) {
	w := startWithFFmpeg(t, inproc.Bucket("films", "video: {enabled: true, renditions: [144]}"))
	w.put("films/a.mov", videotest.Clip{Seconds: 0.5, MOV: true, NoAudio: true, Args: []string{"-s", "320x180"}}.Make(t),
		s3test.Meta{Header: http.Header{"Content-Type": {"video/quicktime"}}})
	for _, segment := range w.play(w.Get("/films/a.mov?hls").RequireStatus(200).RequireInBody("144p")) {
		w.Get(segment).HeaderIs("Content-Type", "video/mp4")
	}
}

func TestOtherSoundsThanAAC(t *testing.T) {
	w := startWithFFmpeg(t, inproc.Bucket("films", video))
	for codec, want := range map[string][]string{
		"ac3": {`,mp4a.40.2",AUDIO="aac"`, `,ac-3",AUDIO="audio"`}, "pcm_s16le": {`AUDIO="aac"`}, "alac": nil,
	} {
		w.put("films/"+codec, videotest.Clip{Seconds: 0.5, MOV: true, Args: []string{"-c:a", codec, "-ar", "32000"}}.Make(t))
		wantWidth(w.Get("/films/"+codec+"?poster"), 64)
		if master := w.Get("/films/" + codec + "?hls"); want == nil {
			master.RequireStatus(415).RequireInBody("ALAC")
		} else {
			w.Get(w.play(master.RequireStatus(200).RequireInBody(want...))[1]).HeaderIs("Content-Type", "audio/mp4")
		}
	}
}
