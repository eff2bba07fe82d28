package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/node"
)

func TestSparseBucketFetchesOnlyTheBlocksOfItsRows(t *testing.T) {
	for isSparse, want := range map[bool]int64{false: mib, true: 4 * object.BlockBytes} {
		runInBubble(t, fmt.Sprint(isSparse), func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.IsSparse = isSparse }))
			o := s3.put("k", "1", 20*mib)
			for _, block := range []int64{0, 2, 5, 12} {
				at := 3*mib + block*object.BlockBytes + 100
				n.startRead(t, readOf("k", at, at+2048), o)()
				synctest.Wait()
			}
			if got := s3.sent(); got < want || got > want+object.BlockBytes {
				t.Errorf("S3 sent %d bytes, want %d", got, want)
			}
		})
	}
}
