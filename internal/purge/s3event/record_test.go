package s3event

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

func ofS3(kind, fields string) string {
	return fmt.Sprintf(`{"eventName":%q,"s3":{"bucket":{"name":"acme"},"object":{%s}}}`, kind, fields)
}

func ofBridge(kind, fields, more string) string {
	return fmt.Sprintf(`{"detail-type":%q,"detail":{"bucket":{"name":"acme"},"object":{%s}%s}}`, kind, fields, more)
}

func newBatch() *Batch {
	return NewSource(nil, nil).NewBatch(Buckets{Views: object.Views{{Name: "public", Bucket: "acme"}}}, "")
}

func purgesOf(t *testing.T, record string) []Purge {
	t.Helper()
	b := newBatch()
	if err := b.Add([]json.RawMessage{[]byte(record)}); err != nil {
		t.Fatalf("%s: %v", record, err)
	}
	return b.Purges
}

func TestEachReadingOfAKeyIsPurgedAndOnlyOneIsAnEvent(t *testing.T) {
	for record, want := range map[string][]string{
		ofS3("ObjectCreated:Put", `"key":"a"`):           {"a"},
		ofS3("ObjectCreated:Put", `"key":"a+b"`):         {"a b", "a+b"},
		ofS3("ObjectCreated:Put", `"key":"a+%41"`):       {"a A", "a+A", "a+%41"},
		ofS3("ObjectCreated:Put", `"key":"100%"`):        {"100%"},
		ofS3("ObjectCreated:Put", `"key":"%ff"`):         {"%ff"},
		ofBridge("Object Created", `"key":"a+b"`, ""):    {"a+b", "a b"},
		ofBridge("Object Created", `"key":"%C3%A4"`, ""): {"%C3%A4", "ä"},
	} {
		var got []string
		for i, p := range purgesOf(t, record) {
			got = append(got, p.Key.Name)
			if (p.Details.Cause == purge.Quiet) != (i > 0) {
				t.Errorf("%s: %+v", record, p)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", record, got, want)
		}
	}
}

func TestARecordOfATenantPurgesBothNamesOfItsBucket(t *testing.T) {
	views := object.Views{{Name: "plain", Bucket: "data"}, {Name: "ours", Bucket: "acme:data"}, {Name: "theirs", Bucket: "other:data"}}
	for arn, want := range map[string][]string{
		`"arn:aws:s3::acme:data"`:           {"ours", "plain"},
		`"arn:aws:s3:default:acme:data"`:    {"ours", "plain"},
		`"arn:aws:s3::unknown:data"`:        {"plain"},
		`"arn:aws:s3:::data"`:               {"plain"},
		`"arn:aws:s3:::data/key:acme:data"`: {"plain"},
		`"arn:aws:s3::acme:another"`:        {"plain"},
		`"acme:data"`:                       {"plain"},
		`{}`:                                {"plain"},
	} {
		b := NewSource(nil, nil).NewBatch(Buckets{Views: views}, "")
		record := `{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":"data","arn":` + arn + `},"object":{"key":"k","sequencer":"1"}}}`
		err := b.Add([]json.RawMessage{[]byte(record), []byte(record)})
		var got []string
		for _, p := range b.Purges {
			got = append(got, p.Key.Bucket)
		}
		if err != nil || !slices.Equal(got, want) || b.Purged != 1 || b.Duplicates != 1 {
			t.Errorf("%s twice: got purges in %q, %d duplicates and %v, want purges in %q and one duplicate", arn, got, b.Duplicates, err, want)
		}
	}
}

func TestOnlyTheSendersBucketsGetDetails(t *testing.T) {
	near, far := object.View{Name: "near", Bucket: "acme"}, object.View{Name: "far", Bucket: "acme"}
	buckets := Buckets{Views: object.Views{near, far}, Places: object.StoreViews{
		{View: near, Store: object.StoreOf("http://near", ""), Origin: 1}, {View: far, Store: object.AWS, Origin: 2},
	}}
	quiet, resets := purge.Details{Cause: purge.Quiet}, purge.Details{Cause: purge.Quiet, Resets: true}
	for endpoint, want := range map[string][]purge.Details{
		"":             {resets, resets},
		"no such":      {resets, resets},
		"http://NEAR/": {{Cause: purge.Created, ETag: "e", Origin: 1}, quiet},
		"aws":          {quiet, {Cause: purge.Created, ETag: "e", Origin: 2}},
	} {
		b := NewSource(nil, nil).NewBatch(buckets, endpoint)
		err := b.Add([]json.RawMessage{[]byte(ofS3("ObjectCreated:Put", `"key":"k","eTag":"e"`))})
		if o := Orders(b.Purges)[0]; err != nil || !slices.Equal(o.Details, want) || !strings.HasPrefix(o.ID, purge.WithholdingID) {
			t.Errorf("%q: %+v, %v", endpoint, o, err)
		}
	}
}

func TestDetailsOfRecords(t *testing.T) {
	const k, marker = `"key":"k"`, `,"deletion-type":"Delete Marker Created"`
	created := purge.Details{Cause: purge.Created, HasSize: true, Size: 5, ETag: "e", Sequencer: "0A", Version: "v"}
	for record, want := range map[string]purge.Details{
		ofS3("ObjectCreated:Copy", k+`,"size":5,"eTag":"e","sequencer":"0A","versionId":"v"`):      created,
		ofBridge("Object Created", k+`,"size":5,"etag":"e","sequencer":"0A","version-id":"v"`, ""): created,

		ofS3("ObjectCreated:Put", k+`,"size":{},"eTag":[],"versionId":null`):  {Cause: purge.Created},
		ofS3("s3:ObjectCreated:PutTagging", k+`,"size":5`):                    {},
		ofS3("ObjectRemoved:Delete", k):                                       {Cause: purge.Removed},
		ofS3("ObjectRemoved:Delete", k+`,"versionId":"v"`):                    {Version: "v"},
		ofS3("LifecycleExpiration:DeleteMarkerCreated", k+`,"versionId":"v"`): {Cause: purge.Removed, Version: "v"},
		ofBridge("Object Deleted", k+`,"version-id":"v"`, marker):             {Cause: purge.Removed, Version: "v"},
		ofBridge("Object Deleted", k+`,"version-id":"v"`, ""):                 {Version: "v"},

		`{"eventTime":"2026-01-02T03:04:05Z",` + ofS3("LifecycleTransition", k)[1:]: {Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)},
	} {
		if got := Orders(purgesOf(t, record)); len(got) != 1 || !slices.Equal(got[0].Details, []purge.Details{want}) {
			t.Errorf("%s: got %+v, want %+v", record, got, want)
		}
	}
}

// No message gives an order that the council would refuse, which would hold up the other messages of its batch.
func FuzzMessage(f *testing.F) {
	f.Add(`{"Records":[` + ofS3("ObjectCreated:Put", `"key":"a+%41%00","size":5`) + `,{}]}`)
	f.Add(fmt.Sprintf(`{"Type":"Notification","Message":%q}`, ofBridge("Object Deleted", `"key":"%ff"`, "")))
	f.Fuzz(func(t *testing.T, body string) {
		records, _ := Records([]byte(body), slog.New(slog.DiscardHandler))
		b := newBatch()
		if err := b.Add(records); err == nil && b.Purged+b.Duplicates+b.Ignored != len(records) {
			t.Errorf("%d records, but %+v", len(records), b)
		}
		for _, o := range Orders(b.Purges) {
			if err := o.Check(); err != nil || len(o.Details) != len(o.Scopes) {
				t.Errorf("%+v: %v", o, err)
			}
		}
	})
}

func TestOnlyTheEventOfAPurgedWriteIsDone(t *testing.T) {
	withResponse := func(kind, key, elements string) string {
		return `{"responseElements":` + elements + "," + ofS3(kind, `"key":"`+key+`"`)[1:]
	}
	const own = `{"x-amz-request-id":"own"}`
	for record, want := range map[string]bool{
		withResponse("ObjectCreated:Put", "a", own):                            true,
		withResponse("s3:ObjectRemoved:Delete", "a", own):                      true,
		ofBridge("Object Created", `"key":"a"`, `,"request-id":"own"`):         true,
		withResponse("ObjectCreated:Put", "b", own):                            false,
		withResponse("ObjectCreated:Put", "a", `{"x-amz-request-id":"other"}`): false,
		withResponse("ObjectRestore:Completed", "a", own):                      false,
		withResponse("ObjectCreated:Put", "a", `"own"`):                        false,
		ofS3("ObjectCreated:Put", `"key":"a"`):                                 false,
	} {
		b := newBatch()
		b.buckets.HasPurged = func(request string, key object.Key) bool { return request == "own" && key.Name == "a" }
		if err := b.Add([]json.RawMessage{[]byte(record)}); err != nil || b.Purges[0].isDone != want {
			t.Errorf("%s: got %+v and the error %v, want isDone = %t", record, b.Purges, err, want)
		}
	}
}
