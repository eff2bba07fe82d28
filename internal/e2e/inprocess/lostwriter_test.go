package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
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
	a.awaitOwners(3)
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
	a.crashDuringUpload(lost, object)
	testkit.Until(t, "the other nodes serve the second version", func() bool { return readAll(s3test.ETag(object)) })
}

// crashDuringUpload ends node i after S3 has stored its upload, and before the purge.
func (a application) crashDuringUpload(i int, object pattern.Object) {
	stored, crashed := make(chan struct{}), make(chan struct{})
	defer close(crashed)
	a.S3.Accept(func(*s3test.Request, []byte) string {
		a.S3.Put(object, s3test.Meta{})
		close(stored)
		<-crashed
		return s3test.ETag(object)
	})
	put, err := web.NewRequest(a.T.Context(), http.MethodPut, "http://"+a.Address(i)+"/"+bucket+"/"+object.Key,
		web.Body(object.Bytes(0, object.Size)), proxySigner.Sign)
	testkit.Must(a.T, err)
	go func() {
		if response, err := a.Client.Do(put); err == nil {
			response.Body.Close()
		}
	}()
	<-stored
	a.Crash(i)
}

// S3 fails from the writer's crash on, so that no read revalidates an object.
func TestStaleIfErrorResumesAfterALostWritersReturn(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 3, "cache: {freshness: {default: 1h, negative_404: 1h, stale_if_error: 1h}}", shortLeases)
	a.awaitMembers(0, 3)
	a.awaitOwners(3)
	leader := a.leader()
	lost := a.without(leader)[0]
	unchanged := a.put(a.ownedKey(leader, bucket, "twin"), 100, s3test.Meta{})
	var keys []string // of the written object and of a missing one
	for n := 0; len(keys) < 2; n++ {
		if owner, _ := a.owner(fmt.Sprint("name", n), 0); owner == leader {
			keys = append(keys, fmt.Sprint("name", n))
		}
	}
	written, missing := a.upload(lost, bucket+"/"+keys[0], 1, 100), keys[1]
	// statuses reads a key through each node, and returns the distinct statuses. 500 stands for any server error.
	statuses := func(key string) (all []int) {
		for _, i := range a.Running() {
			all = append(all, min(a.call(i, http.MethodGet, bucket+"/"+key, nil).Status, http.StatusInternalServerError))
		}
		return slices.Compact(all)
	}
	wantStatus := func(when, key string, want int) {
		if got := statuses(key); !slices.Equal(got, []int{want}) {
			t.Fatalf("%s: %s gets %v, want %d", when, key, got, want)
		}
	}
	wantStatus("at first", unchanged.Key, http.StatusOK)
	wantStatus("at first", written.Key, http.StatusOK)
	wantStatus("at first", missing, http.StatusNotFound)

	written.Version = "2"
	a.crashDuringUpload(lost, written)
	a.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
	testkit.Until(t, "the merged mark", func() bool {
		return slices.ContainsFunc(a.Running(), func(i int) bool {
			return strings.Contains(a.Logs[i].String(), "a node has lost its lease during writes")
		})
	})
	a.purged(leader, `"key": "unrelated"`) // each node has then applied the mark too
	for _, key := range []string{unchanged.Key, written.Key, missing} {
		wantStatus("while the writer is lost", key, http.StatusInternalServerError)
	}

	a.start(lost, a.Gossip[lost])
	testkit.Until(t, "stale responses through each node", func() bool {
		isResumed := slices.Equal(statuses(unchanged.Key), []int{http.StatusOK}) &&
			slices.Equal(statuses(missing), []int{http.StatusNotFound})
		wantStatus("after the writer's return", written.Key, http.StatusInternalServerError)
		return isResumed
	})
}
