package main

import (
	"archive/tar"
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// image is an image with one layer.
type image struct {
	name   string // with or without a tag
	binary string // the file that becomes /rookery
	config v1.Config
}

// user owns the cache's directory. The Dockerfile has the same number.
const user = 65532

// write writes the image in the format of "docker save". The same binary gives the same bytes.
func (i image) write(w io.Writer) error {
	tag, err := name.NewTag(i.name)
	if err != nil {
		return err
	}
	architecture, err := linux(i.binary)
	if err != nil {
		return err
	}
	base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS:           "linux",
		Architecture: architecture,
		Config:       i.config,
		RootFS:       v1.RootFS{Type: "layers"},
	})
	if err != nil {
		return err
	}
	files, err := layer(i.binary)
	if err != nil {
		return err
	}
	complete, err := mutate.AppendLayers(base, files)
	if err != nil {
		return err
	}
	return tarball.Write(tag, complete, w)
}

// linux returns the architecture of a Go binary, which must be for Linux.
func linux(binary string) (architecture string, err error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return "", err
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if settings["GOOS"] != "linux" {
		return "", fmt.Errorf("%s is for %s, not for Linux", binary, settings["GOOS"])
	}
	return settings["GOARCH"], nil
}

// layer returns the image's files: what the COPY instructions of the Dockerfile's last stage copy.
func layer(binary string) (v1.Layer, error) {
	data, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range []tar.Header{
		{Name: "var/", Typeflag: tar.TypeDir, Mode: 0o755},
		{Name: "var/lib/", Typeflag: tar.TypeDir, Mode: 0o755},
		{Name: "var/lib/rookery/", Typeflag: tar.TypeDir, Mode: 0o755, Uid: user, Gid: user},
		{Name: "rookery", Mode: 0o755, Size: int64(len(data))}, // last, because its content follows
	} {
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
	}
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(b.Bytes())), nil
	})
}
