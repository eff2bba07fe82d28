package compat

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const (
	// hotMost is the size of the largest object that is also kept in memory.
	hotMost = 256 << 10
	// extentBytes is the unit of ownership. A larger object has separate records for each extent.
	extentBytes = 64 << 20
)

// disks passes one disk from build to build. Each build must find everything that the earlier
// ones wrote, without asking S3, and must serve nothing that was purged or replaced. Then it adds more.
func (l *lab) disks(t *testing.T) {
	l.passOn(t, newDisk(t), func() {})
}

// furtherDisks is like disks for a node with a second disk, and with a reserve for the bucket "kept".
func (l *lab) furtherDisks(t *testing.T) {
	d := newDisk(t)
	d.configure("disk: 1GiB", fmt.Sprintf("disk: 1GiB, disks: [{path: %q, size: 1GiB}]", t.TempDir()))
	d.configure("cache: {freshness", `cache: {reserves: [{match: "*", size: 512MiB}], freshness`)
	l.passOn(t, d, d.countsReserve)
}

// passOn runs the builds in turn on one disk. It calls check when a build has added its objects.
func (l *lab) passOn(t *testing.T, d *disk, check func()) {
	n := d.node
	for round, b := range l.turns() {
		name := fmt.Sprintf("%s begins", b.name)
		if round > 0 {
			name = fmt.Sprintf("%s opens what %s wrote", b.name, n.running.name)
		}
		ok := t.Run(name, func(t *testing.T) {
			n.t = t
			n.start(b)
			n.serves(1)
			d.holds()
			d.fill(round)
			check()
			n.stop()
		})
		if n.t = t; !ok {
			return
		}
	}
}

// disk is a node's disk, and its expected contents.
type disk struct {
	*node
	s3    *s3test.Server
	heads []pattern.Object // objects of which only the metadata is stored
	kept  []pattern.Object // whole objects
	// ranged is the object of which the last build has read a range.
	ranged pattern.Object
	// purged are the objects of which the disk has an older version than S3.
	purged []pattern.Object
	// replaced is a small object of which each build fetches a new version, without a purge.
	replaced pattern.Object
}

func newDisk(t *testing.T) *disk {
	s3 := s3test.Start(t)
	n := newNode(t, 0, "server: {address: "+address(0)+", drain: 0s}\n",
		bucketAt(s3, "kept")+bucketAt(s3, "purged")+bucketAt(s3, "emptied"))
	n.configure("default: 24h}", "default: 24h}, client_cache_control: true")
	return &disk{node: n, s3: s3}
}

// countsReserve waits until the reserve counts the objects of all builds, and checks that both disks have objects.
func (d *disk) countsReserve() {
	d.t.Helper()
	var want int64
	for _, o := range d.kept {
		want += o.Size
	}
	var stats admin.Stats
	testkit.Until(d.t, fmt.Sprintf("the reserve of %s has %d bytes", d.running.name, want), func() bool {
		d.callAdmin(http.MethodGet, "/admin/cache/stats", "", &stats)
		return len(stats.Reserves) == 1 && stats.Reserves[0].UsedBytes >= want
	})
	if len(stats.Disks) != 2 || stats.Disks[0].UsedBytes == 0 || stats.Disks[1].UsedBytes == 0 {
		d.t.Errorf("%s has the disks %+v, want two with objects", d.running.name, stats.Disks)
	}
}

// fill reads and purges objects, and records what later builds must find.
func (d *disk) fill(round int) {
	d.t.Helper()
	head := d.put("kept", fmt.Sprintf("%d/head", round), 5000)
	d.head(head, "MISS")
	d.heads = append(d.heads, head)
	d.ranged = pattern.Object{Bucket: "kept", Key: fmt.Sprintf("%d/ranged", round), Size: rangedBytes}
	d.s3.Put(d.ranged, withChecksum(d.ranged))
	testkit.Until(d.t, "the range is on the disk", func() bool { return d.readRange(d.ranged) == "HIT" })
	for _, size := range []int64{0, 1, 5000, hotMost, hotMost + 1, 3<<20 + 7, extentBytes + 1} {
		o := d.put("kept", fmt.Sprintf("%d/of %d bytes", round, size), size)
		d.store(o)
		d.kept = append(d.kept, o)
	}
	d.replace(round)
	for i, order := range []string{
		`{"bucket": "purged", "key": "0/%d"}`, `{"bucket": "purged", "prefix": "1/%d"}`,
		`{"bucket": "purged", "tags": ["2/%d"]}`, `{"bucket": "emptied"}`,
	} {
		bucket := "purged"
		if !strings.Contains(order, "%d") {
			bucket = "emptied"
		} else {
			order = fmt.Sprintf(order, round)
		}
		o := d.put(bucket, fmt.Sprintf("%d/%d", i, round), int64(5000+i*hotMost))
		d.store(o)
		o.Version = "2"
		d.s3.Put(o, s3test.Meta{})
		d.purge(order)
		d.purged = append(d.purged, o)
	}
}

// replace makes the node find a new version of an object that earlier builds have stored.
func (d *disk) replace(round int) {
	d.t.Helper()
	d.replaced = pattern.Object{Bucket: "kept", Key: "replaced", Version: strconv.Itoa(round), Size: 5000}
	d.s3.Put(d.replaced, s3test.Meta{})
	response := d.get(d.replaced, "Cache-Control", "no-cache")
	defer response.Body.Close()
	_, err := d.replaced.CheckReader(response.Body, 0, d.replaced.Size)
	testkit.Must(d.t, err)
}

// put stores the first version of an object in S3, tagged with its name.
func (d *disk) put(bucket, key string, size int64) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: size}
	d.s3.Put(o, s3test.Meta{Header: http.Header{"X-Amz-Meta-Cache-Tag": {key}}})
	return o
}

// store reads an object, and waits until all of it is on the disk.
func (d *disk) store(o pattern.Object) {
	d.t.Helper()
	d.read(o, "MISS")
	testkit.Until(d.t, o.Key+" is on the disk", func() bool { return d.stored(o) })
}

// holds checks that the disk has the expected contents, and nothing else.
func (d *disk) holds() {
	d.t.Helper()
	d.s3.Forget()
	for _, o := range d.heads { // today's build would confirm a HEAD, because the bytes are missing
		response := d.get(o, "If-None-Match", s3test.ETag(o))
		response.Body.Close()
		if got := response.Header.Get("X-Cache"); response.StatusCode != http.StatusNotModified || got != "HIT" {
			d.t.Errorf("%s: the info of %s gives a %s, %s", d.running.name, o.Key, response.Status, got)
		}
	}
	for _, o := range d.kept {
		d.read(o, "HIT")
	}
	for _, r := range d.s3.Requests() {
		d.t.Errorf("%s asked S3 for what was on the disk: %v", d.running.name, r)
	}
	if d.replaced.Key != "" {
		d.read(d.replaced, "")
	}
	for _, o := range d.purged {
		d.read(o, "MISS")
	}
	if d.ranged.Key != "" {
		// The range names its version, because today's build would otherwise revalidate the partly cached object.
		if got := d.readRange(d.ranged, "If-Match", s3test.ETag(d.ranged)); got != "HIT" {
			d.t.Errorf("%s: the range that the last build has read is a %s", d.running.name, got)
		}
		d.readWithChecksum(d.ranged)
	}
	d.purged = nil // the disk has S3's versions of them now
	for _, metric := range []string{"rookery_corrupt_records_total", "rookery_index_resets_total", "rookery_disk_errors_total"} {
		sum, err := d.process.Metric(d.t.Context(), metric)
		if err != nil || sum != 0 {
			d.t.Errorf("%s: %s is %v, %v", d.running.name, metric, sum, err)
		}
	}
}
