//go:build linux

package followed

import (
	"context"
	"crypto/md5" //nolint:gosec // S3's checksum
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// readSteadily reads the names through each node, several times a second, until end is called.
func (w *realWorld) readSteadily(t *testing.T, names []string) (end func()) {
	return repeat(t, 200*time.Millisecond, func(context.Context) {
		for _, n := range w.nodes {
			for _, name := range names {
				w.get(t, n, bucket, name)
			}
		}
	})
}

// A lifecycle rule that is added later deletes cached objects, while a direct writer overwrites others.
func (w *realWorld) testNoLoss(t *testing.T) {
	expiring, busy := w.cache(t, "expiring", 20), w.cache(t, "busy", 20)
	defer w.readSteadily(t, append(expiring, busy...))()
	const rule = "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix>expiring/</Prefix></Filter>" +
		"<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>"
	sum := md5.Sum([]byte(rule)) //nolint:gosec // S3's checksum
	w.write(t, http.MethodPut, "http://"+w.minio.Address+"/"+bucket+"?lifecycle", web.Body(rule),
		web.Header("Content-MD5", base64.StdEncoding.EncodeToString(sum[:])))
	writes, gone := 0, 0
	for began := time.Now(); time.Since(began) < 45*time.Second; writes++ {
		w.put(t, bucket, busy[writes%len(busy)], fmt.Sprint(writes))
		testkit.Must(t, nodes.Pause(t.Context(), 20*time.Millisecond))
	}
	for _, name := range expiring {
		if w.get(t, w.nodes[0], bucket, name).Status == http.StatusNotFound {
			gone++
		}
	}
	t.Logf("after %d direct writes, %d of %d expired objects get 404", writes, gone, len(expiring))
	if gone == 0 {
		t.Error("no expired object gets 404, want some")
	}
	w.awaitFollowed(t) // a fallback would last for longer
}

func (w *realWorld) testLostEvents(t *testing.T) {
	names := w.cache(t, "lossy", 60)
	defer w.readSteadily(t, names)()
	w.lossRate.Store(20)
	began, old := time.Now(), 0
	for _, name := range names {
		w.put(t, bucket, name, "new")
	}
	testkit.Wait{Patience: time.Minute, Every: time.Second}.Until(t, "the end of old reads", func() bool {
		found := 0
		for _, n := range w.nodes {
			for _, name := range names {
				if w.get(t, n, bucket, name).Text() != "new" {
					found++
				}
			}
		}
		old = max(old, found/len(w.nodes))
		return found == 0
	})
	t.Logf("%d of %d objects were old, and the last old read ended after %v", old, len(names), time.Since(began))
	if old == 0 {
		t.Error("no read was old, want some lost events")
	}
}
