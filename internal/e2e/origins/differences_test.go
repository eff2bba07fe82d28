package origins

import (
	"slices"
	"strings"
	"testing"
)

// deviation says how the results of a row differ from the rule. The zero value means that they do not.
type deviation struct {
	store string // the store's statuses, if they are not those of AWS
	nodes string // the nodes' statuses, if they are not the store's
	parts string // the names of the other parts in which the nodes' results differ from the store's
}

// difference is a known deviation of a row at some stores.
type difference struct {
	row, stores string
	deviation
	requests int // that the second pass sends to the store
	reason   string
}

const (
	noTrailers  = "the store refuses trailing checksums"
	keepsChunks = "rclone stores a body with a trailer without decoding it"
)

var knownDifferences = []difference{
	{
		row: "ranges", stores: "rclone", deviation: deviation{store: "200 200 200 200", nodes: "206 206 206 206"},
		reason: "rclone sends a range with the status 200",
	},
	{
		row: "range beyond the end", stores: "rclone", deviation: deviation{store: "200 416", nodes: "206 416"},
		reason: "rclone sends a range with the status 200",
	},
	{
		row: "part", stores: "Ceph rclone", deviation: deviation{store: "200", nodes: "502"}, requests: 1,
		reason: "the store ignores partNumber, and nodes do not pass the whole object off as a part",
	},
	{
		row: "part", stores: "Swift", deviation: deviation{store: "405"}, requests: 1,
		reason: "Swift refuses partNumber, and nodes do not cache the refusal",
	},
	{
		row: "conditions", stores: "rclone", deviation: deviation{store: "200 304 200 200 200 200", nodes: "200 304 200 200 412 304"},
		reason: "rclone ignores If-Match, and sends the object if If-Modified-Since is its own date",
	},
	{row: "conditions", stores: "Garage", deviation: deviation{parts: "code"}, reason: "Garage's 412 has no error document"},
	{
		row: "attributes in two lines", stores: "Ceph", deviation: deviation{store: "403", nodes: "501"},
		reason: "Ceph checks the signature with one line of a header; it ignores ?attributes, and nodes refuse the object",
	},
	{
		row: "attributes in two lines", stores: "Garage", deviation: deviation{store: "403", nodes: "501"},
		reason: "Garage checks the signature with one line of a header, and lacks GetObjectAttributes",
	},
	{
		row: "attributes in two lines", stores: "Swift rclone", deviation: deviation{nodes: "501"},
		reason: "the store ignores ?attributes, and nodes refuse the object that it sends instead",
	},
	{
		row: "large object of the Swift API", stores: "Ceph", deviation: deviation{parts: "Content-Range"},
		reason: "Ceph's Content-Range of such an object wrongly begins at 0",
	},
	{
		row: "conditional put", stores: "Ceph", deviation: deviation{store: "200 412 412 412 200"},
		reason: "Ceph refuses a PUT whose If-Match has quotes",
	},
	{
		row: "conditional put", stores: "Garage rclone", deviation: deviation{store: "200 200 200 200 200"},
		reason: "the store ignores the conditions of a PUT",
	},
	{
		row: "conditional put", stores: "Swift", deviation: deviation{store: "501 501 501 501 404"},
		reason: "Swift refuses the conditions of a PUT",
	},
	{
		row: "metadata in two lines", stores: "Ceph Garage", deviation: deviation{store: "403 404", nodes: "200 200"},
		reason: "the store checks the signature with one line of a header, and nodes join the lines",
	},
	{
		row: "metadata in two lines", stores: "SeaweedFS rclone", deviation: deviation{parts: "X-Amz-Meta-Colour"},
		reason: "the store keeps only the first line of a header, and nodes join the lines",
	},
	{row: "trailer", stores: "Ceph", deviation: deviation{store: "400 404"}, reason: noTrailers},
	{row: "trailer", stores: "Swift", deviation: deviation{store: "501 404"}, reason: noTrailers},
	{row: "trailer", stores: "rclone", deviation: deviation{store: "200 garbled"}, reason: keepsChunks},
	{row: "trailer that the nodes remove", stores: "Ceph", deviation: deviation{store: "400 404", nodes: "200 200"}, reason: noTrailers},
	{row: "trailer that the nodes remove", stores: "Swift", deviation: deviation{store: "501 404", nodes: "200 200"}, reason: noTrailers},
	{
		row: "trailer that the nodes remove", stores: "rclone", deviation: deviation{store: "200 garbled", nodes: "200 200", parts: "Etag"},
		reason: keepsChunks,
	},
	{row: "wrong trailer that the nodes remove", stores: "Ceph", deviation: deviation{parts: "code"}, reason: noTrailers},
	{
		row: "wrong trailer that the nodes remove", stores: "Swift", deviation: deviation{store: "501 404", nodes: "400 404"},
		reason: noTrailers,
	},
	{
		row: "wrong trailer that the nodes remove", stores: "rclone", deviation: deviation{store: "200 garbled", nodes: "400 404"},
		reason: keepsChunks,
	},
	{
		row: "changed object", stores: "rclone", deviation: deviation{store: "200 200 200 200 404", nodes: "200 200 200 206 404"},
		reason: "rclone sends a range with the status 200",
	},
}

// knownAt returns a row's difference at a store, or the zero value.
func knownAt(store, row string) difference {
	for _, d := range knownDifferences {
		if d.row == row && slices.Contains(strings.Fields(d.stores), store) {
			return d
		}
	}
	return difference{}
}

// TestRealDifferencesAreChecked finds the differences that TestRealStores would never compare with a result.
func TestRealDifferencesAreChecked(t *testing.T) {
	for _, d := range knownDifferences {
		at := slices.IndexFunc(rows, func(r row) bool { return r.name == d.row })
		if isEmpty := d.deviation == (deviation{}) && d.requests == 0; at < 0 || isEmpty || d.reason == "" {
			t.Fatalf("got %+v, want a row's name, a deviation and a reason", d)
		}
		for name := range strings.FieldsSeq(d.stores) {
			exists := slices.ContainsFunc(allStores, func(s store) bool { return s.name == name })
			if !exists || !rows[at].appliesTo(name) || knownAt(name, d.row) != d {
				t.Errorf("%q at %s: the row does not run there, or has an earlier difference", d.row, name)
			}
		}
	}
}
