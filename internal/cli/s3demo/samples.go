package s3demo

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
)

// The buckets with the samples. Clients may create others.
const (
	Bucket  = "demo-public"
	Private = "demo-private" // for a route that requires tokens; this S3 endpoint itself requires none
	Photos  = "demo-photos"
)

// The objects of Photos. They are the same JPEG.
const (
	Photo   = "lake.jpg"
	Preview = "previews/lake.jpg"
)

// Subject is the user of the demo's token. Own is an object of this user in Private, and Others
// is an object of another user.
const (
	Subject = "ann"
	Own     = "users/ann/diary.txt"
	Others  = "users/bob/diary.txt"
)

// The credentials for writes to the demo's S3. They are public.
const (
	AccessKey = "rookery-demo"
	SecretKey = "rookery-demo-secret"
)

// sample is an object of the demo and its headers, without Content-Length.
type sample struct {
	pattern.Object
	header map[string]string
	file   func() []byte // returns the bytes, if they are not those of Object
}

// body returns the sample's bytes.
func (s sample) body() *io.SectionReader {
	if s.file == nil {
		return io.NewSectionReader(s.Reader(), 0, s.Size)
	}
	return io.NewSectionReader(bytes.NewReader(s.file()), 0, int64(len(s.file())))
}

// modified is the Last-Modified of every sample.
var modified = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// Samples returns the sample objects of Bucket. They never change.
func Samples() []pattern.Object {
	var all []pattern.Object
	for _, s := range samples() {
		if s.Bucket == Bucket {
			all = append(all, s.Object)
		}
	}
	return all
}

// Diary returns a sample of Private: key is Own or Others.
func Diary(key string) pattern.Object { return diary(key).Object }

func diary(key string) sample {
	s := text(key, 4000, nil)
	s.Bucket = Private
	return s
}

func samples() []sample {
	return append([]sample{
		text("empty.txt", 0, nil),
		text("one byte.txt", 1, nil),
		text("thousand bytes.txt", 1000, map[string]string{
			"Cache-Control":       "max-age=60, stale-while-revalidate=30",
			"Content-Disposition": `attachment; filename="thousand.txt"`,
			"Content-Language":    "en",
		}),
		// x-pattern is not a real coding, so no client tries to decode the bytes.
		text("encoded.txt", 1000, map[string]string{"Content-Encoding": "x-pattern"}),
		binary("a+b=c.bin", 64<<10),
		binary("100%2Fliteral.bin", 256<<10+1),
		binary("ünïcödé/日本語.bin", 1<<20),
		binary("double//slash.bin", 1<<20),
		binary("/leading-slash.bin", 64<<10),
		binary("trailing-slash/", 1000),
		binary("up/../and/./down.bin", 1000),
		binary("five.bin", 5<<20+3),
		binary("big/64MiB.bin", 64<<20),
		binary("big/70MiB.bin", 70<<20),
		binary("big/256MiB.bin", 256<<20),
		diary(Own),
		diary(Others),
		picture(Photo),
		picture(Preview),
	}, shopSamples()...)
}

func picture(key string) sample {
	return sample{
		Object: pattern.Object{Bucket: Photos, Key: key}, file: photo,
		header: map[string]string{"Content-Type": "image/jpeg", "Last-Modified": modified.Format(http.TimeFormat)},
	}
}

func text(key string, size int64, header map[string]string) sample {
	s := binary(key, size)
	s.header["Content-Type"] = "text/plain; charset=utf-8"
	maps.Copy(s.header, header)
	return s
}

func binary(key string, size int64) sample {
	return sample{
		Object: pattern.Object{Bucket: Bucket, Key: key, Size: size},
		header: map[string]string{
			"Content-Type":       "application/octet-stream",
			"Last-Modified":      modified.Format(http.TimeFormat),
			"X-Amz-Meta-Sample":  "rookery-demo",
			"X-Amz-Meta-Pattern": fmt.Sprintf("%d", size),
		},
	}
}

// hash returns the sample's ETag in binary form. It is shorter than an MD5, which clients would check.
func (s sample) hash() []byte {
	h := xxh3.HashString128(fmt.Sprintf("%q %d", s.Key, s.body().Size())).Bytes()
	return h[:8]
}

func (s sample) content() *gofakes3.Content {
	return &gofakes3.Content{
		Key: s.Key, Size: s.body().Size(), LastModified: gofakes3.NewContentTime(modified),
		ETag: `"` + hex.EncodeToString(s.hash()) + `"`, StorageClass: gofakes3.StorageStandard,
	}
}
