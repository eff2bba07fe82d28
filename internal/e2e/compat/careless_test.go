package compat

import (
	"fmt"
	"testing"

	"rookery/internal/testkit/conditional"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
)

// carelessStore lets a node of the release fill the cache from a store that answers 304, 412 and 416 to everybody. The
// release takes a 304 for a right. Today's build must leak nothing from that disk.
func (l *lab) carelessStore(t *testing.T) {
	const host = "s3.test"
	for _, careless := range conditional.CarelessStores() {
		t.Run(careless.Name, func(t *testing.T) {
			s3 := s3test.Start(t)
			store := careless.Start(t, s3, "AKNODE", "AKREADER")
			buckets := fmt.Sprintf(`  - name: across
    s3: {bucket: across, region: us-east-1, endpoint: "http://%s", access_key: AKNODE, secret_key: SECRET}
    auth: {enabled: true, s3: {enabled: true, hosts: %s}}
    cache: {freshness: {default: 24h}}
    %s
`, store, host, conditional.Images)
			n := newNode(t, 0, "server: {address: "+address(0)+", drain: 0s}\n", buckets)
			reader := conditional.NewClient(t, store, host, sigtest.Signer{AccessKey: "AKREADER", Secret: "SECRET"})
			stranger := conditional.NewClient(t, store, host, sigtest.Signer{AccessKey: "AKSTRANGER", Secret: "SECRET"})
			o := conditional.Put(s3, "across/k")
			n.start(l.release)
			n.serves(1)
			reader.Caches(o, n.process.Client)
			n.stop()
			n.start(l.today)
			n.serves(1)
			stranger.IsRefused(o, n.process.Client)
			reader.Caches(o, n.process.Client)
			stranger.IsRefused(o, n.process.Client)
		})
	}
}
