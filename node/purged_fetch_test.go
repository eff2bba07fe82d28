package node_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
)

// coveringScopes are purges that cover the object "k" with the tag "red".
var coveringScopes = map[string]purge.Scope{
	"object": objectScope("k"), "prefix": {Kind: purge.Prefix, Bucket: bucket, Name: "k"}, "tag": tagScope("red"),
	"bucket": {Kind: purge.Bucket, Bucket: bucket}, "all": everything,
}

// etags are the ETags of the two versions of the object. If they are equal, S3 has other bytes
// under the same ETag, and only a purge helps.
var etags = map[string][2]string{"strong": {`"1"`, `"2"`}, "the same": {`"1"`, `"1"`}, "weak": {`W/"1"`, `W/"2"`}, "none": {}}

// A purge arrives while S3 is asked. Readers that arrive after the purge do not use the answer,
// and it is not stored. Readers from before the purge get it.
func TestPurgeDuringFetch(t *testing.T) {
	for what, req := range map[string]*object.ReadRequest{"info": head("k"), "whole": get("k"), "part": getRange("k", 10, mib+10)} {
		for scope, s := range coveringScopes {
			for kind, etag := range etags {
				for _, size := range []int64{100_000, lessUnderRace[int64](2*mib+5, mib+15)} {
					for _, oldFirst := range []bool{true, false} {
						if what == "info" && size > mib {
							continue
						}
						if what == "part" && (size < mib || !object.StrongETag(etag[0])) {
							continue // these are always fetched whole
						}
						name := fmt.Sprintf("%s/%s/%s/%d/the old first %v", what, scope, kind, size, oldFirst)
						runInBubble(t, name, func(t *testing.T) { testPurgeDuringFetch(t, req, s, etag, size, oldFirst, false) })
					}
				}
			}
		}
	}
}

// The same if the purge's mark has been trimmed.
func TestTrimmedPurgeDuringFetch(t *testing.T) {
	for scope, s := range coveringScopes {
		for what, req := range map[string]*object.ReadRequest{"info": head("k"), "whole": get("k")} {
			for _, kind := range []string{"strong", "weak"} {
				if s.Kind != purge.Bucket && s.Kind != purge.All { // their purge marks are never trimmed
					runInBubble(t, what+"/"+scope+"/"+kind, func(t *testing.T) { testPurgeDuringFetch(t, req, s, etags[kind], 100_000, true, true) })
				}
			}
		}
	}
}

func testPurgeDuringFetch(t *testing.T, req *object.ReadRequest, scope purge.Scope, etag [2]string, size int64, oldFirst, trimmed bool) {
	n, s3, state := newHeldNode(t)
	old := heldObject{pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: size}, etag[0], "red"}
	now := heldObject{pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: size}, etag[1], "red"}
	s3.put(old)
	s3.hold(true)
	before := old.Object
	if etag[0] == etag[1] && object.StrongETag(etag[0]) || !oldFirst { // a disputed request is repeated
		before.Version = "" // the reader before the purge may get either version
	}
	first := n.background(req, before)
	answerOld := s3.nextRequest(t)
	if req.Range.Kind == object.FromTo { // a HEAD, and then the part
		answerOld()
		answerOld = s3.nextRequest(t)
	}
	s3.put(now)
	applyPurge(state, false, scope)
	if trimmed {
		number := state.PurgeIndex().Applied
		state.MergeMarks(number+1, bucket, number)
	}
	second := n.background(req, now.Object)
	var later []func()
	// In the other cases the tags are not known yet, and the reader waits for the first answer.
	if scope.Kind != purge.Tag || trimmed || req.Range.Kind == object.FromTo {
		later = append(later, s3.nextRequest(t))
	} else {
		expectAtRest(t, "the second reader waits for the first one's answer", func() bool { return n.InfoFetchReaders(req.Key) == 2 })
	}
	s3.hold(false)
	if oldFirst || len(later) == 0 {
		answerOld()
		first.end(t, "the reader before the purge")
	}
	for _, let := range later {
		let()
	}
	second.end(t, "the reader after the purge")
	if !oldFirst && len(later) > 0 {
		answerOld()
		first.end(t, "the reader before the purge")
	}
	n.settle(t)
	s3.requests()
	n.read(t, req, now.Object)
	if asked := s3.requests(); len(asked) != 0 && req.Range.Kind != object.FromTo {
		t.Errorf("S3 was asked again for what the second reader got: %v", asked)
	}
	n.read(t, get("k"), now.Object)
}

// A purge arrives while S3 answers with a 404. Later readers ask S3 again, and the 404 is not
// cached.
func TestPurgeDuringAbsence(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		now := heldObject{pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: 10}, `"2"`, ""}
		s3.hold(true)
		first := n.background(get("k"), now.Object)
		answerOld := s3.nextRequest(t)
		s3.put(now)
		applyPurge(state, false, objectScope("k"))
		second := n.background(get("k"), now.Object)
		s3.nextRequest(t)()
		second.end(t, "the reader after the purge")
		s3.hold(false)
		answerOld()
		first.end(t, "the reader whose 404 is disputed")
		synctest.Wait()
		s3.requests()
		n.read(t, get("k"), now.Object)
		if asked := s3.requests(); len(asked) != 0 {
			t.Errorf("S3 was asked again: %v", asked)
		}
	})
}

// A 404 from before a purge is not passed on to a reader from after the purge.
func TestPurgeDuringAbsenceWithWaitingReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		s3.put(heldObject{testObject("k", "1", 1000), `"1"`, ""})
		n.read(t, get("k"), testObject("k", "1", 1000))
		n.settle(t)
		applyPurge(state, true, objectScope("k")) // now each read asks S3
		s3.delete("k")
		s3.hold(true)
		first := make(chan error, 1)
		go func() {
			_, err := n.Open(context.Background(), get("k"))
			first <- err
		}()
		let := s3.nextRequest(t) // a 404
		waiting := make(chan error, 1)
		go func() {
			a, err := n.Open(context.Background(), get("k"))
			if err == nil {
				err = drain(a)
			}
			waiting <- err
		}()
		expectAtRest(t, "a second reader waits with the first", func() bool { return n.AllInfoFetchReaders(get("k").Key) == 2 })
		now := heldObject{testObject("k", "2", 1000), `"2"`, ""}
		s3.put(now)
		applyPurge(state, false, objectScope("k"))
		after := n.background(get("k"), now.Object)
		answer := s3.nextRequest(t)
		s3.hold(false)
		let()
		answer()
		after.end(t, "the reader after the purge")
		<-first
		<-waiting
	})
}

// A purge that does not cover the object does not separate readers.
func TestOtherPurgeDuringFetch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		o := heldObject{pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 2 * mib}, `"1"`, "red"}
		s3.put(o)
		s3.hold(true)
		first := n.background(get("k"), o.Object)
		let := s3.nextRequest(t)
		applyPurge(state, false, objectScope("l"), tagScope("blue"), purge.Scope{Kind: purge.Bucket, Bucket: "other"})
		second := n.background(get("k"), o.Object)
		synctest.Wait()
		s3.hold(false)
		let()
		first.end(t, "the first")
		second.end(t, "the second")
		n.settle(t)
		n.read(t, get("k"), o.Object)
		if asked := s3.requests(); !slices.Equal(asked, []string{"GET k"}) {
			t.Errorf("S3 was asked %v, want one GET", asked)
		}
	})
}

// An answer from before a purge is not stored, even if there are no other readers meanwhile. That
// includes 404s.
func TestPurgedFetchIsNotStored(t *testing.T) {
	for what, req := range map[string]*object.ReadRequest{"info": head("k"), "whole": get("k")} {
		for scope, s := range coveringScopes {
			for kind, etag := range etags {
				runInBubble(t, what+"/"+scope+"/"+kind, func(t *testing.T) {
					n, s3, state := newHeldNode(t)
					old := heldObject{testObject("k", "1", 1000), etag[0], "red"}
					now := heldObject{testObject("k", "2", 1000), etag[1], "red"}
					s3.put(old)
					s3.hold(true)
					first := n.background(req, old.Object)
					let := s3.nextRequest(t)
					s3.put(now)
					applyPurge(state, false, s)
					s3.hold(false)
					let()
					first.end(t, "the reader before the purge")
					n.settle(t)
					s3.requests()
					n.read(t, get("k"), now.Object)
					if asked := s3.requests(); !slices.Equal(asked, []string{"GET k"}) {
						t.Errorf("S3 was asked %v, want one GET", asked)
					}
				})
			}
		}
	}
	runInBubble(t, "404", func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		s3.hold(true)
		none := make(chan error, 1)
		go func() {
			_, err := n.Open(context.Background(), get("k"))
			none <- err
		}()
		let := s3.nextRequest(t)
		now := heldObject{testObject("k", "2", 1000), `"2"`, ""}
		s3.put(now)
		applyPurge(state, false, objectScope("k"))
		s3.hold(false)
		let()
		if err := <-none; err == nil {
			t.Error("got an object that did not exist when S3 was asked")
		}
		synctest.Wait()
		n.read(t, get("k"), now.Object)
	})
}

// A request to S3 may take so long that the purge marks from its time are trimmed, or that the node has
// joined another council. Later readers start a new request.
func TestFetchFromBeforeMergedMarkIsNotJoined(t *testing.T) {
	first, second := [16]byte{1}, [16]byte{2}
	cases := []struct {
		name string
		pass func(*purge.State)
	}{
		{"the purge mark is forgotten", func(s *purge.State) {
			s.Apply(6, &purge.Order{ID: "p", Scopes: []purge.Scope{{Kind: purge.Object, Bucket: bucket, Name: "k"}}})
			s.MergeMarks(7, bucket, 6)
		}},
		{"another council", func(s *purge.State) {
			s.Join(second)
			s.Apply(3, &purge.Order{ID: "p", Scopes: []purge.Scope{{Kind: purge.All}}})
			s.Grant(second, time.Now(), time.Hour)
		}},
	}
	for _, c := range cases {
		runInBubble(t, c.name, func(t *testing.T) {
			state := purge.NewState()
			state.Join(first)
			state.Pass(5)
			state.Grant(first, time.Now(), time.Hour)
			old := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 3000}
			now := pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: 2000}
			asked, answer := make(chan struct{}), make(chan struct{})
			times := 0 // requests to S3
			head := func(context.Context, object.Key) (*object.Info, error) { return infoOf(now, `"2"`), nil }
			n := newSingleNode(t, &fakeOrigin{head: head, get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
				if times++; times > 1 {
					return fetched(now, infoOf(now, `"2"`), f), nil
				}
				close(asked)
				<-answer
				return fetched(old, infoOf(old, `"1"`), f), nil
			}}, func(o *node.Options) { o.Purges = state })
			done := make(chan struct{})
			go func() {
				defer close(done)
				n.read(t, get("k"), now) // its response is disputed, so it asks again
			}()
			<-asked
			c.pass(state)
			ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
			defer cancel()
			a, err := n.Open(ctx, get("k")) // a reader that joined the info fetch would wait
			close(answer)
			<-done
			if err != nil {
				t.Fatal(err)
			}
			if err := check(a, now); err != nil {
				t.Error(err)
			}
			n.read(t, get("k"), now)
		})
	}
}
