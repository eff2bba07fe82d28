package imageaccess

import (
	"image"
	"image/color"
	"testing"

	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/web"
)

// chart has thin lines, which PNG stores in far fewer bytes than a lossy format.
func chart() []byte {
	img := image.NewPaletted(image.Rect(0, 0, 300, 200), color.Palette{imagetest.White, imagetest.Red})
	for i := range img.Pix {
		if i%300%7 == 0 || i/300%9 == 0 {
			img.Pix[i] = 1
		}
	}
	return imagetest.PNG(img)
}

func TestAutoKeepsASmallerSource(t *testing.T) {
	w := start(t, bucket("any", "allow: any, watermarks: ["+ruleFor("marked", "MARK")+"]"))
	browser, small := web.Header("Accept", "image/avif,image/webp,*/*"), chart()
	w.put("any/chart", "image/png", small)
	for _, query := range []string{"", "&w=900", "&q=75"} {
		w.Get("/any/chart?fmt=auto"+query, browser).RequireStatus(200).BodyIs(string(small)).HeaderIs("Vary", "Accept")
	}
	for _, query := range []string{"fmt=webp", "fmt=auto&w=299", "fmt=auto&grayscale=1", "fmt=auto&flip=h"} {
		w.Get("/any/chart?"+query, browser).RequireStatus(200).HeaderIs("Content-Type", "image/webp")
	}
	w.put("any/marked", "image/png", small)
	w.put("any/mistyped", "text/html", small)
	w.put("any/large", "image/png", imagetest.PNG(imagetest.Photo(1, 99, 99)))
	for _, name := range []string{"marked", "mistyped", "large"} {
		w.Get("/any/"+name+"?fmt=auto", browser).RequireStatus(200).HeaderIs("Content-Type", "image/webp")
	}
	w.put("any/located", "image/png", imagetest.WithChunks(small, imagetest.PNGChunk("tEXt", []byte("Comment\x00"+place))))
	wantNoPlace(w.Get("/any/located?fmt=auto", browser).RequireStatus(200).HeaderIs("Content-Type", "image/png"))
}

func TestTheErrorNamesTheEngineThatReadsAFormat(t *testing.T) {
	w := start(t, bucket("any", "allow: any, max_bytes: 8KiB")+bucket("presets", ""))
	const compression, jpeg = 259, 7
	tiff := imagetest.TIFF(imagetest.Solid(64, 48, imagetest.Blue))
	w.put("any/a.tiff", "image/tiff", tiff)
	wantMarked(wantWidth(w.Get("/any/a.tiff?w=20"), 20), false)
	w.put("any/b.tiff", "image/tiff", imagetest.WithTIFFTag(tiff, compression, jpeg))
	w.Get("/any/b.tiff?w=20").RequireStatus(415).RequireInBody("TIFF", "rookery-vips")
	w.put("any/a.heic", "image/heic", imagetest.HEIC(64, 48))
	w.Get("/any/a.heic?w=20").RequireStatus(415).RequireInBody("HEIC", "rookery-vips")
	w.Get("/any/a.heic").RequireStatus(200).BodyIs(string(imagetest.HEIC(64, 48)))
	for _, name := range []string{"any", "presets"} {
		w.put(name+"/large.tiff", "image/tiff", imagetest.TIFF(imagetest.Photo(1, 99, 99)))
	}
	w.Get("/any/large.tiff?w=20").RequireStatus(413).RequireInBody("images.max_bytes")
	w.Get("/presets/large.tiff?w=20").RequireStatus(403).RequireInBody("images.allow")
}

func TestSettingsOfResultsArrive(t *testing.T) {
	w := start(t, bucket("plain", "allow: any")+bucket("set", "allow: any, quality: 20, webp_quality: 90, keep_copyright: true"))
	source := imagetest.PNG(imagetest.Photo(1, 64, 48))
	for _, name := range []string{"plain", "set"} {
		w.put(name+"/a", "image/png", source)
		w.put(name+"/owned", "image/png", imagetest.WithChunks(source, imagetest.PNGChunk("tEXt", []byte("Copyright\x00"+place))))
	}
	w.Get("/set/a?fmt=jpeg").RequireStatus(200).BodyIs(w.Get("/plain/a?fmt=jpeg&q=20").Text())
	w.Get("/set/a?fmt=webp").RequireStatus(200).BodyIs(w.Get("/plain/a?fmt=webp&q=90").Text())
	w.Get("/set/owned?w=20").RequireStatus(200).RequireInBody(place)
	wantNoPlace(w.Get("/plain/owned?w=20").RequireStatus(200))
}
