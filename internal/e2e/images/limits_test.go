package images

import (
	"bytes"
	"debug/elf"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/derive/image/probe"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes"
)

const mib = 1 << 20

// badImage is a file that must be refused with a message that contains a text.
type badImage struct {
	file    []byte
	message string
}

func badImages() map[string]badImage {
	all := map[string]badImage{
		"too many scans":        {imagetest.ScanBomb(5000), "scans"},
		"more than the workers": {imagetest.Huge(probe.PNG, 7000, 7000), "derive.memory"},
		"a JPEG without pixels": {imagetest.Huge(probe.JPEG, 1000, 1000), "damaged"},
		"a PNG without pixels":  {imagetest.Huge(probe.PNG, 1000, 1000), "damaged"},
		"too many bytes":        {append(solid(imagetest.Red), make([]byte, 50*mib)...), "max_bytes"},
		"too many frames": {
			imagetest.GIF(imagetest.Animation{Width: 2, Height: 2, Frames: make([]imagetest.Frame, 301)}), "max_frames",
		},
	}
	for _, format := range []probe.Format{probe.JPEG, probe.PNG, probe.GIF, probe.WebP, probe.AVIF} {
		all[fmt.Sprint("too many pixels in ", format)] = badImage{imagetest.Huge(format, 16000, 16000), "max_pixels"}
	}
	for _, format := range []probe.Format{probe.JPEG, probe.PNG, probe.GIF} {
		all[fmt.Sprint("too wide ", format)] = badImage{imagetest.Huge(format, 60000, 2), "max_side"}
	}
	photo := imagetest.Photo(1, 300, 200)
	for name, file := range map[string][]byte{
		"JPEG": imagetest.JPEG(photo, imagetest.JPEGOptions{}), "PNG": imagetest.PNG(photo), "WebP": imagetest.LossyWebP(photo),
		"progressive JPEG": imagetest.JPEG(photo, imagetest.JPEGOptions{Progressive: true}),
	} {
		all["half of a "+name] = badImage{file[:len(file)/2], ""}
		all["the beginning of a "+name] = badImage{file[:30], ""}
	}
	damaged := imagetest.PNG(photo)
	_, _ = rand.NewChaCha8([32]byte{}).Read(damaged[1000:2000])
	all["a damaged PNG"] = badImage{damaged, ""}
	return all
}

func TestBadImagesAreRefusedAndTheNodeLives(t *testing.T) {
	c := start(t, 1, anyImage, "derive: {memory: 128MiB}")
	var slowest time.Duration
	for name, bad := range badImages() {
		key := strings.ReplaceAll(name, " ", "-")
		c.put(key, bad.file, "Content-Type", "image/jpeg")
		from := time.Now()
		r := c.get(0, key+"?w=100&fmt=jpeg")
		slowest = max(slowest, time.Since(from))
		if r.Status/100 != 4 || !bytes.Contains(r.Body, []byte(bad.message)) {
			t.Errorf("%s: %v, want a 4xx with %q", name, r, bad.message)
		}
	}
	c.put("good", solid(imagetest.Red))
	shows(t, c.get(0, "good?w=100"), 100, imagetest.Red)
	peak, err := nodes.PeakBytes(c.nodes[0].Pid())
	t.Logf("%d files: the slowest refusal took %v, and the node had at most %d MiB", len(badImages()), slowest, peak/mib)
	if err != nil || peak > 128*mib {
		t.Errorf("the node had %d MiB with a cache.memory of 128 MiB: %v", peak/mib, err)
	}
}

func TestOtherTypesPassUnchanged(t *testing.T) {
	c := start(t, 3, anyImage, "")
	const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="10" height="10"/>`
	for key, file := range map[string][2]string{"a.svg": {svg, "image/svg+xml"}, "a.txt": {"text", "text/plain"}} {
		etag := c.put(key, []byte(file[0]), "Content-Type", file[1])
		for i := range 2 * len(c.nodes) {
			c.get(i, key+"?w=5&fmt=webp").StatusIs(http.StatusOK).BodyIs(file[0]).FirstHeaderIs("Content-Type", file[1]).FirstHeaderIs("ETag", etag)
		}
	}
}

// A module that loads a library would make the binary fail in an image without files.
func TestTheBinaryIsStatic(t *testing.T) {
	file, err := elf.Open(program(t))
	testkit.Must(t, err)
	defer func() { _ = file.Close() }()
	for _, p := range file.Progs {
		if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
			t.Errorf("the binary has a segment of the type %v: was it built with -tags nodynamic?", p.Type)
		}
	}
}
