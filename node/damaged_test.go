package node_test

import (
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

// withChecksumOf returns a fixed ETag, and the checksum of an object's bytes.
func withChecksumOf(o pattern.Object) s3test.Meta {
	sum := crc32.NewIEEE()
	_, _ = io.Copy(sum, o.Reader()) // neither can fail
	value := base64.StdEncoding.EncodeToString(sum.Sum(nil))
	return s3test.Meta{ETag: `"same"`, Header: http.Header{"X-Amz-Checksum-Crc32": {value}}}
}

func TestDamagedBytesDoNotStayCached(t *testing.T) {
	for _, size := range []int64{1000, mib, 3*mib + 1} {
		for _, through := range three {
			runInBubble(t, fmt.Sprint(size, " bytes through ", through), func(t *testing.T) {
				c := newWatching(t)
				intact := c.object("k", "intact", size)
				damaged := c.put("k", "damaged", size, withChecksumOf(intact))
				for range 4 { // often enough for a node to keep a copy
					c.nodes[through].read(t, get("k"), damaged)
					c.settle(t)
				}
				c.expectPurges(t, 4)

				c.s3.Put(intact, withChecksumOf(intact))
				c.s3.Forget()
				for _, n := range c.nodes {
					n.read(t, readOf("k", 0, 10), intact)
					n.read(t, get("k"), intact)
					c.settle(t)
				}
				c.expectFetchedOnce(intact)
				c.expectPurges(t, 4)
			})
		}
	}
}

func TestIntactBytesWithAChecksumAreCached(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		o := c.object("k", "1", 3*mib+1)
		c.s3.Put(o, withChecksumOf(o))
		c.readOnAll(get("k"), o)
		c.expectRequests("k", 0, 1)
		c.expectPurges(t, 0)
	})
}
