package listings

import (
	"encoding/binary"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

var now = time.Unix(1_800_000_000, 0)

func encode(l *object.Listing) []byte { return appendListing(encodeTime(now, now), l) }

func decode(message []byte, now time.Time) (*object.Listing, error) {
	sent, listing, err := cutTime(message, now)
	if err != nil {
		return nil, err
	}
	return decodeListing(listing, sent)
}

func TestEarlierTimeCounts(t *testing.T) {
	for ahead, age := range map[time.Duration]time.Duration{
		0: time.Second, time.Hour: time.Second, -time.Minute: time.Minute + time.Second,
	} {
		clock := now.Add(ahead) // the sender's
		l, err := decode(appendListing(encodeTime(clock.Add(-time.Second), clock), listingOf(0)), now)
		if err != nil || now.Sub(l.Sent) != age {
			t.Errorf("a clock that is %v ahead: %+v, %v", ahead, l, err)
		}
	}
}

func TestMalformedListingsAreRefused(t *testing.T) {
	whole, empty := encode(listingOf(2)), encode(&object.Listing{})
	bad := [][]byte{
		append(encode(listingOf(2)), 0),
		binary.AppendUvarint(empty[:len(empty)-1], 1<<40),
		encode(&object.Listing{Entries: make([]object.ListEntry, 1)}),
		encode(&object.Listing{Entries: []object.ListEntry{{Name: strings.Repeat("k", object.MaxNameBytes+1)}}}),
		append([]byte{1}, whole[1:]...), // a negative age
	}
	for n := range whole {
		bad = append(bad, whole[:n])
	}
	for _, message := range bad {
		if _, err := decode(message, now); err == nil {
			t.Errorf("%.100q is accepted", message)
		}
	}
	for _, length := range []int64{-1, maxMessageBytes + 1} {
		if _, err := readBody(nil, length); err == nil {
			t.Errorf("a body of %d bytes is accepted", length)
		}
	}
}

var (
	fullQuery = object.Query{
		Operation: object.ListObjects, Key: object.Key{Bucket: "b", OriginID: 1 << 63},
		List: object.List{
			Prefix: "p", Delimiter: "/", After: "a", Token: "t", MaxKeys: -1, URLEncoded: true, FetchOwner: true, RestoreStatus: true,
		},
	}
	fullHead = &object.Result{Outcome: object.Hit, Collapsed: true, Length: 7, Info: object.Info{
		Validated: now.Add(-time.Second), Replica: true, PurgeIndex: object.PurgeIndex{Council: [16]byte{3}, Applied: 4},
		Header: []object.Field{{Name: "N", Value: "v"}},
	}}
)

func TestQueriesAndHeadsSurviveEncoding(t *testing.T) {
	list := reflect.ValueOf(fullQuery.List)
	for i := range list.NumField() { // each alone, so that none is forgotten or mistaken for another
		var want object.Query
		reflect.ValueOf(&want.List).Elem().Field(i).Set(list.Field(i))
		if got, only, err := decodeQuery(encodeQuery(&want, false)); err != nil || only || got != want || list.Field(i).IsZero() {
			t.Errorf("%s: %+v, %v", list.Type().Field(i).Name, got, err)
		}
	}
	if got, only, err := decodeQuery(encodeQuery(&fullQuery, true)); err != nil || !only || got != fullQuery {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := decodeHead(encodeHead(fullHead, now), now); err != nil || !reflect.DeepEqual(got, fullHead) {
		t.Errorf("%+v, %v", got, err)
	}
}

// FuzzDecode checks that each accepted message is within its limits, and survives another encoding.
func FuzzDecode(f *testing.F) {
	f.Add(encode(listingOf(3)))
	f.Add(encodeQuery(&fullQuery, true))
	f.Add(encodeHead(fullHead, now))
	f.Fuzz(func(t *testing.T, message []byte) {
		if l, err := decode(message, now); err == nil {
			again, err := decode(encode(l), now)
			if err != nil || !reflect.DeepEqual(again.Entries, l.Entries) ||
				l.Sent.After(now) || len(l.Entries) > len(message)/minEntryBytes {
				t.Errorf("%+v became %+v, %v", l, again, err)
			}
		}
		if q, only, err := decodeQuery(message); err == nil {
			if again, _, err := decodeQuery(encodeQuery(&q, only)); err != nil || again != q || !q.IsList() {
				t.Errorf("%+v became %+v, %v", q, again, err)
			}
		}
		if a, err := decodeHead(message, now); err == nil {
			again, err := decodeHead(encodeHead(a, now), now)
			if err != nil || !reflect.DeepEqual(again, a) || a.Length > maxMessageBytes {
				t.Errorf("%+v became %+v, %v", a, again, err)
			}
		}
	})
}
