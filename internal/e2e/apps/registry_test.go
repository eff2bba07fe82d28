package apps

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

const (
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	// registryLocal follows the manual's settings. Purging would list the bucket at a random time.
	registryLocal = `  maintenance: {uploadpurging: {enabled: false}}
version: 0.1
log: {level: error, accesslog: {disabled: true}}
http: {addr: %q, secret: test}
`
)

type descriptor struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int    `json:"size"`
}

type manifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Config        descriptor   `json:"config"`
	Layers        []descriptor `json:"layers"`
}

// image is the blobs of an image: its configuration, and then its layers.
type image [][]byte

// newImage returns an image with a layer of its own above one that all images share.
func newImage(name string, size int) image {
	return image{fmt.Appendf(nil, `{"author": %q}`, name), noise("base", 100_000), noise(name, size)}
}

func (i image) manifest() []byte {
	m := manifest{SchemaVersion: 2, MediaType: manifestType}
	m.Config = descriptor{"application/vnd.oci.image.config.v1+json", digest(i[0]), len(i[0])}
	for _, layer := range i[1:] {
		m.Layers = append(m.Layers, descriptor{"application/vnd.oci.image.layer.v1.tar", digest(layer), len(layer)})
	}
	text, _ := json.Marshal(m) // never fails
	return text
}

func (i image) digest() string { return digest(bytes.Join(i, nil)) }

// registry is Docker's registry with one repository. The test pushes and pulls as docker does.
type registry struct {
	*site
	urls    map[endpoint]string // of a registry that uses the endpoint
	configs map[endpoint]string
	first   image
	tags    contents
}

func startRegistry(s *site) workload {
	r := &registry{site: s, urls: map[endpoint]string{}, configs: map[endpoint]string{}, first: newImage("first", largeSize)}
	for _, e := range []endpoint{s.cluster, s.direct} {
		address := ports.Address(s.t)
		r.urls[e] = "http://" + address + "/v2/app/"
		r.configs[e] = s.file(e.access+".yml", s.settings(e, "yaml")+fmt.Sprintf(registryLocal, address))
		nodes.Background(s.t, s.command(e, "docker-registry", "serve", r.configs[e])).AwaitListener(s.t, address)
	}
	return r
}

// call sends a request, and follows redirects to presigned URLs. Another status than those given is an error.
func (r *registry) call(method, url string, body []byte, statuses ...int) (web.Response, error) {
	fields := []string{"Accept", manifestType}
	if method == http.MethodPut && strings.Contains(url, "/manifests/") {
		fields = append(fields, "Content-Type", manifestType)
	}
	got := web.Try(r.ctx, r.https.Do, method, url, web.Body(body), web.Header(fields...))
	if got.Err == nil && !slices.Contains(statuses, got.Status) {
		return got, fmt.Errorf("%s %s: got %d %.300s, want %v", method, url, got.Status, got.Body, statuses)
	}
	return got, got.Err
}

// pushBlob uploads a blob unless the registry reports that it has it.
func (r *registry) pushBlob(blob []byte) error {
	base := r.urls[r.cluster] + "blobs/"
	got, err := r.call("HEAD", base+digest(blob), nil, http.StatusOK, http.StatusNotFound)
	if err != nil || got.Status == http.StatusOK {
		return err
	}
	if got, err = r.call("POST", base+"uploads/", nil, http.StatusAccepted); err != nil {
		return err
	}
	if got, err = r.call("PATCH", got.Header.Get("Location"), blob, http.StatusAccepted); err != nil {
		return err
	}
	_, err = r.call("PUT", got.Header.Get("Location")+"&digest="+digest(blob), nil, http.StatusCreated)
	return err
}

// pusher returns a writer that pushes an image under some tags.
func (r *registry) pusher(i image, tags ...string) func() error {
	return func() error {
		for _, blob := range i {
			if err := r.pushBlob(blob); err != nil {
				return err
			}
		}
		for _, tag := range tags {
			if _, err := r.call("PUT", r.urls[r.cluster]+"manifests/"+tag, i.manifest(), http.StatusCreated); err != nil {
				return err
			}
		}
		return nil
	}
}

func (r *registry) get(from endpoint, path string) []byte {
	got, err := r.call("GET", r.urls[from]+path, nil, http.StatusOK)
	testkit.Must(r.t, err)
	return got.Body
}

func (r *registry) pull(from endpoint, tag string) (pulled image) {
	var m manifest
	testkit.Must(r.t, json.Unmarshal(r.get(from, "manifests/"+tag), &m))
	for _, blob := range append([]descriptor{m.Config}, m.Layers...) {
		pulled = append(pulled, r.get(from, "blobs/"+blob.Digest))
	}
	return pulled
}

func (r *registry) fill() contents {
	r.together(r.pusher(r.first, "first", "latest"))
	r.tags = contents{"first": r.first.digest(), "latest": r.first.digest()}
	return r.tags
}

// race pushes three images that all want the tag latest. MinIO decides which gets it.
func (r *registry) race() contents {
	var writers []func() error
	var candidates []string
	for _, tag := range []string{"a", "b", "c"} {
		i := newImage(tag, 200_000)
		r.tags[tag] = i.digest()
		writers, candidates = append(writers, r.pusher(i, tag, "latest")), append(candidates, i.digest())
	}
	r.together(writers...)
	if r.tags["latest"] = r.pull(r.direct, "latest").digest(); !slices.Contains(candidates, r.tags["latest"]) {
		r.t.Fatalf("the tag latest names %s, want one of %v", r.tags["latest"], candidates)
	}
	return r.tags
}

// prune deletes the first image, collects its blobs, and pushes it under another tag. That push skips each blob that
// still seems to exist.
func (r *registry) prune() contents {
	_, err := r.call("DELETE", r.urls[r.cluster]+"manifests/"+digest(r.first.manifest()), nil, http.StatusAccepted)
	testkit.Must(r.t, err)
	r.run(r.command(r.cluster, "docker-registry", "garbage-collect", r.configs[r.cluster]))
	_, err = r.call("HEAD", r.urls[r.direct]+"blobs/"+digest(r.first[2]), nil, http.StatusNotFound)
	testkit.Must(r.t, err)
	r.together(r.pusher(r.first, "again"))
	delete(r.tags, "first")
	r.tags["again"] = r.first.digest()
	return r.tags
}

func (r *registry) read(from endpoint) contents {
	var list struct{ Tags []string }
	testkit.Must(r.t, json.Unmarshal(r.get(from, "tags/list"), &list))
	got := contents{}
	for _, tag := range list.Tags {
		got[tag] = r.pull(from, tag).digest()
	}
	return got
}
