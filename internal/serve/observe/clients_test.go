package observe_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/observe"
)

// missCounter is a ledger of clients that counts only the misses.
type missCounter struct{ misses int }

func (*missCounter) CountRead(string, string, object.Source, int64) {}
func (*missCounter) CountList(string, string, int64)                {}
func (*missCounter) CountOther(string, string, int64)               {}
func (c *missCounter) CountMiss(string, string, bool, int64)        { c.misses++ }

func TestAnOutageGivesAClientNoShareOfTheBill(t *testing.T) {
	refusal := func(status int) serve.Event {
		return serve.Event{Status: status, ReadFailed: true, Refusal: &object.OriginError{Status: status}}
	}
	for name, c := range map[string]struct {
		event serve.Event
		want  int
	}{
		"a miss":                      {serve.Event{Status: 200, Cached: true, Outcome: object.Miss}, 1},
		"a missing object":            {refusal(404), 1},
		"a failure":                   {refusal(503), 0},
		"a stale copy":                {serve.Event{Status: 200, Cached: true, Outcome: object.Stale}, 0},
		"a stale copy after S3 check": {serve.Event{Status: 200, Cached: true, Outcome: object.Stale, AskedPermission: true}, 1},
	} {
		var ledger missCounter
		observe.Clients(&ledger, &serve.Route{Bucket: "b"}).Done(&c.event)
		if ledger.misses != c.want {
			t.Errorf("%s: got %d misses, want %d", name, ledger.misses, c.want)
		}
	}
}
