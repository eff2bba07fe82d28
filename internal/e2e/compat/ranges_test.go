package compat

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// A node stores a cold range as blocks, with an info that lacks the object's checksums. No node may serve that info as
// if it were complete.

const (
	rangedBytes        = 2<<20 + 7
	rangeFrom, rangeTo = 1<<20 + 100, 1<<20 + 70_000
	checksumField      = "X-Amz-Checksum-Crc32"
)

func checksumOf(o pattern.Object) string { return s3test.CRC32(o.Bytes(0, o.Size)) }

func withChecksum(o pattern.Object) s3test.Meta {
	return s3test.Meta{Header: http.Header{checksumField: {checksumOf(o)}}}
}

// readRange reads a part of an object, checks each byte, and returns X-Cache. fields are names and values.
func (n *node) readRange(o pattern.Object, fields ...string) string {
	n.t.Helper()
	response := n.get(o, append(fields, "Range", fmt.Sprintf("bytes=%d-%d", rangeFrom, rangeTo-1))...)
	defer response.Body.Close()
	if _, err := o.CheckReader(response.Body, rangeFrom, rangeTo); err != nil {
		n.t.Errorf("%s: %s: %v", n.running.name, response.Status, err)
	}
	return response.Header.Get("X-Cache")
}

// readWithChecksum reads a whole object, and checks each byte and its checksum's field.
func (n *node) readWithChecksum(o pattern.Object) {
	n.t.Helper()
	response := n.get(o, "X-Amz-Checksum-Mode", "ENABLED")
	defer response.Body.Close()
	if _, err := o.CheckReader(response.Body, 0, o.Size); err != nil || response.Header.Get(checksumField) != checksumOf(o) {
		n.t.Errorf("%s: %s with the checksum %q: %v", n.running.name, response.Status, response.Header.Get(checksumField), err)
	}
}

func (n *node) get(o pattern.Object, fields ...string) *http.Response {
	n.t.Helper()
	url := n.public(pathOf(o))
	response, err := web.Open(n.t.Context(), operatorsClient.Do, http.MethodGet, url, web.Header(fields...))
	testkit.Must(n.t, err)
	return response
}

// rangeAcross reads a cold range at its owner. Then it reads the range and the whole object through every node.
func rangeAcross(t *testing.T, s3 *s3test.Server, all []*node, o pattern.Object, owner *node) {
	t.Helper()
	s3.Put(o, withChecksum(o))
	owner.readRange(o)
	for _, n := range all {
		n.readRange(o)
	}
	if gets := s3.Count(http.MethodGet, o.Bucket, o.Key); gets != 1 {
		t.Errorf("a range that %s (%s) owns has cost %d GETs", owner.name, owner.running.name, gets)
	}
	for _, n := range all {
		n.readWithChecksum(o)
	}
}
