package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestALostWriterLeavesNoOldObjectInAnyEntry ends a node for good after S3 has stored its write, and before the purge.
func TestALostWriterLeavesNoOldObjectInAnyEntry(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 3, "cache: {freshness: {default: 1h}}", shortLeases)
	a.awaitMembers(0, 3)
	lost := a.without(a.leader())[0]
	key := a.ownedKey(a.leader(), bucket, "twin") // a new owner would fetch the object anyway
	object := a.upload(lost, bucket+"/"+key, 1, 100)
	readAll := func(want string) bool {
		has := true
		for _, i := range a.without(lost) {
			for _, entry := range []string{bucket, "twin"} {
				has = a.call(i, http.MethodGet, entry+"/"+key, nil).Header.Get("ETag") == want && has
			}
		}
		return has
	}
	if !readAll(s3test.ETag(object)) {
		t.Fatal("a node does not serve the first version")
	}

	object.Version = "2"
	stored, crashed := make(chan struct{}), make(chan struct{})
	defer close(crashed)
	a.S3.Accept(func(*s3test.Request, []byte) string {
		a.S3.Put(object, s3test.Meta{})
		close(stored)
		<-crashed
		return s3test.ETag(object)
	})
	put, err := web.NewRequest(t.Context(), http.MethodPut, "http://"+a.Address(lost)+"/"+bucket+"/"+key,
		web.Body(object.Bytes(0, object.Size)), proxySigner.Sign)
	testkit.Must(t, err)
	go func() {
		if response, err := a.Client.Do(put); err == nil {
			response.Body.Close()
		}
	}()
	<-stored
	a.Crash(lost)
	testkit.Until(t, "the other nodes serve the second version", func() bool { return readAll(s3test.ETag(object)) })
}
