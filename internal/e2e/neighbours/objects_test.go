package neighbours

import (
	"bytes"
	"image/color"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/videotest"
)

// Each folder has the same three files, and one whose name occurs nowhere else.
const (
	text    = "page.txt"
	picture = "picture.png"
	film    = "film.mp4"
)

// folders are those that rows may name, without their prefix "dir-". The colour is that of the folder's picture.
var folders = []struct {
	name   string
	colour color.NRGBA
}{
	{"ann", color.NRGBA{200, 0, 0, 255}},
	{"marked", color.NRGBA{0, 200, 0, 255}},
	{"members", color.NRGBA{0, 0, 200, 255}},
	{"open", color.NRGBA{200, 200, 0, 255}},
	{"records", color.NRGBA{200, 0, 200, 255}},
	{"secret", color.NRGBA{0, 200, 200, 255}},
	{"staff", color.NRGBA{100, 100, 100, 255}},
}

// stored is an object at S3. Its name, bytes, metadata and tags contain facts.
type stored struct {
	folder, file, contentType string
	body                      []byte
}

func (o stored) path() string { return "dir-" + o.folder + "/" + o.file }

// fact returns the fact of a kind about the object.
func (o stored) fact(kind string) string {
	base, _, _ := strings.Cut(o.file, ".")
	return kind + "-" + o.folder + "-" + strings.TrimPrefix(base, "name-"+o.folder+"-")
}

var objects = func() (all []stored) {
	clip := videotest.Film{Seconds: 2, NoAudio: true}.File().Bytes()
	for _, f := range folders {
		page, note := stored{f.name, text, "text/plain", nil}, stored{f.name, "name-" + f.name + "-note.txt", "text/plain", nil}
		page.body, note.body = bytes.Repeat([]byte(page.fact("bytes")+" "), 100), []byte(note.fact("bytes"))
		video := stored{f.name, film, "video/mp4", nil}
		video.body = slices.Concat(clip, videotest.Box("free", []byte(" "+video.fact("bytes")+" ")))
		all = append(all, page, note, video, stored{f.name, picture, "image/png", imagetest.PNG(imagetest.Solid(64, 48, f.colour))})
	}
	return all
}()

// objectsIn returns the objects of some folders.
func objectsIn(folders ...string) []stored {
	return slices.DeleteFunc(slices.Clone(objects), func(o stored) bool { return !slices.Contains(folders, o.folder) })
}

func putObjects(s3 *s3test.Server, bucket string, objects []stored) {
	for _, o := range objects {
		size := int64(len(o.body))
		s3.Put(pattern.Object{Bucket: bucket, Key: o.path(), Version: o.path(), Size: size}, s3test.Meta{
			Text: string(o.body), VersionID: "v1", Parts: []int64{size}, Tags: [][2]string{{"tag", o.fact("tag")}},
			Header: http.Header{"Content-Type": {o.contentType}, "Cache-Control": {"max-age=3600"}, "X-Amz-Meta-Fact": {o.fact("meta")}},
		})
	}
}

// hubCommit has all objects as the files of the model acme/dirs.
var hubCommit = hubtest.CommitID("models/acme/dirs", 0)

// startHub returns the URL of a Hub with hubCommit.
func startHub(t *testing.T) string {
	hub, files := hubtest.Start(t), hubtest.Files{}
	for _, o := range objects {
		files[o.path()] = hubtest.File{Text: string(o.body), IsLarge: o.file == film}
	}
	hub.Commit("models/acme/dirs", "main", files)
	return hub.URL
}

// facts are what responses have shown:
//
//	dir-FOLDER          that the folder exists
//	name-FOLDER-note    the name that only this folder has
//	bytes-FOLDER-FILE   the object's bytes or pixels, or a part of the film
//	view-FOLDER-FILE    its redacted text or marked picture
//	meta-…, tag-…       its metadata and tags
type facts map[string]bool

var factInText = regexp.MustCompile(`dir-[a-z]+|(name|bytes|view|meta|tag)-[a-z]+-[a-z]+`)

func (f facts) addText(text string) {
	for _, fact := range factInText.FindAllString(text, -1) {
		f.add(fact)
	}
}

func (f facts) add(fact string) {
	f[fact] = true
	if of, isBytes := strings.CutPrefix(fact, "bytes-"); isBytes {
		f["view-"+of] = true
	}
}

// addPicture finds a picture's folder by the colour of its corner. Any other colour is a mark.
func (f facts) addPicture(file []byte) {
	img := imagetest.Decode(file)
	for _, folder := range folders {
		if !imagetest.Near(img.At(0, 0), folder.colour, 30) {
			continue
		}
		kind := "bytes"
		for i := range img.Rect.Dx() * img.Rect.Dy() {
			if !imagetest.Near(img.At(i%img.Rect.Dx(), i/img.Rect.Dx()), folder.colour, 30) {
				kind = "view"
			}
		}
		f.add(stored{folder: folder.name, file: picture}.fact(kind))
	}
}

// way is a request that may show facts.
type way struct {
	target string
	film   string // the fact that a playlist or a segment shows
}

var keepPlaceholders = strings.NewReplacer("%7Bpath%7D", "{path}")

// expand returns the ways into a bucket for each of its objects.
func expand(bucket string, objects []stored, patterns []string) (all []way) {
	for _, pattern := range patterns {
		for _, o := range objects {
			fill := strings.NewReplacer("{path}", o.path(), "{file}", o.file, "{folder}", "dir-"+o.folder)
			one := way{"/" + bucket + fill.Replace(pattern), o.fact("bytes")}
			if !slices.ContainsFunc(all, func(other way) bool { return other.target == one.target }) {
				all = append(all, one)
			}
		}
	}
	return all
}
