package compat

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"image/color"
	"net/http"
	"os"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// variants lets one node of today's build make variants of pictures that nodes of the release own, and rolls it back.
func (l *lab) variants(t *testing.T) {
	s3 := s3test.Start(t)
	key := make([]byte, 32)
	rand.Read(key)
	const images = "images: {enabled: true, allow: any}, "
	plain := bucketAt(s3, "across")
	var all []*node
	for i := range members {
		buckets, b := plain, l.release
		if i == 0 {
			buckets, b = strings.Replace(plain, "{", "{"+images, 1), l.today
		}
		all = append(all, newNode(t, i, clusterSections(i, base64.StdEncoding.EncodeToString(key)), buckets))
		all[i].start(b)
	}
	for _, n := range all {
		n.serves(members)
	}
	sources := map[string][]byte{}
	for _, o := range oneForEachOwner(t, all, 1) {
		for round, colour := range []color.NRGBA{imagetest.Red, imagetest.Blue} {
			file := imagetest.PNG(imagetest.Solid(400, 300, colour))
			sources[o.Key] = file
			s3.Put(pattern.Object{Bucket: o.Bucket, Key: o.Key, Size: int64(len(file))},
				s3test.Meta{Text: string(file), ETag: `"` + rand.Text() + `"`, Header: http.Header{"Content-Type": {"image/png"}}})
			all[round+1].purge(`{"bucket": "across", "key": "` + o.Key + `", "wait": "1m"}`)
			for range 3 {
				img := imagetest.Decode(all[0].body("/across/" + o.Key + "?w=40"))
				if img.Bounds().Dx() != 40 || !imagetest.Near(img.At(5, 5), colour, 2) {
					t.Errorf("the variant has the size %v and the colour %v, want %v", img.Bounds(), img.At(5, 5), colour)
				}
			}
		}
	}

	all[0].stop()
	text := testkit.ReadFile(t, all[0].file)
	testkit.Must(t, os.WriteFile(all[0].file, bytes.Replace(text, []byte(images), nil, 1), 0o600))
	all[0].start(l.release)
	for _, n := range all {
		n.serves(members)
		for key, file := range sources {
			if !bytes.Equal(n.body("/across/"+key), file) {
				t.Errorf("%s does not return the source after the rollback", n.name)
			}
		}
	}
}

// body returns the body of a 200.
func (n *node) body(path string) []byte {
	n.t.Helper()
	return web.Do(n.t, operatorsClient.Do, http.MethodGet, n.public(path)).RequireStatus(http.StatusOK).Body
}
