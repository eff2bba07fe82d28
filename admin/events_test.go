package admin_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// sample returns a message from testdata. Those of MinIO are recorded, those of S3, SNS and
// EventBridge are from the AWS documentation.
func sample(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "events", name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// eventsURL starts a node and returns its URL for events. Its buckets public and empty both
// show the S3 bucket acme.
func eventsURL(t *testing.T, c admin.Council, change ...func(*admin.Options)) (url string) {
	t.Helper()
	opts := fixture()
	opts.Council, opts.Views = c, object.Views{
		{Name: "public", Bucket: "acme"}, {Name: "empty", Bucket: "acme"}, {Name: "public", Bucket: "far"},
	}
	for _, f := range change {
		f(&opts)
	}
	return listen(t, opts).URL + "/admin/events/s3"
}

func objectsOf(bucket string, names ...string) []purge.Scope {
	scopes := objects(names...)
	for i := range scopes {
		scopes[i].Bucket = bucket
	}
	return scopes
}

// inBothBuckets returns the scopes of each name in both buckets that show acme.
func inBothBuckets(names ...string) (scopes []purge.Scope) {
	for _, n := range names {
		scopes = append(scopes, objectsOf("public", n)[0], objectsOf("empty", n)[0])
	}
	return scopes
}

// record returns an event of the S3 bucket acme; key is form-encoded.
func record(name, key, sequencer string) string {
	return recordOf("acme", name, key, sequencer)
}

func recordOf(bucket, name, key, sequencer string) string {
	return fmt.Sprintf(`{"eventName":%q,"eventTime":"2026-01-01T00:00:00Z","s3":{"bucket":{"name":%q},"object":{"key":%q,"sequencer":%q}}}`,
		name, bucket, key, sequencer)
}

func records(all ...string) string { return `{"Records":[` + strings.Join(all, ",") + `]}` }

func events(t *testing.T, url, body string) admin.Events {
	t.Helper()
	res, answer := post(t, url, body)
	var v admin.Events
	if err := json.Unmarshal([]byte(answer), &v); err != nil || res.StatusCode != 200 {
		t.Fatalf("status %d, %s", res.StatusCode, answer)
	}
	return v
}

// Events of S3, SNS, EventBridge and MinIO purge the object in every bucket that shows it.
func TestEventsOfEverySender(t *testing.T) {
	encoded := inBothBuckets("red flower+ä/Happy Face.jpg", "red+flower+ä/Happy Face.jpg", "red+flower%2B%C3%A4/Happy%20Face.jpg")
	plain := inBothBuckets("red flower+ä/100%25 Happy.jpg", "red flower ä/100% Happy.jpg", "red flower+ä/100% Happy.jpg")
	for name, want := range map[string][]purge.Scope{
		"s3-put": encoded, "sns-put": encoded, "eventbridge-put": plain, "sns-eventbridge-put": plain,
		"minio-put":     inBothBuckets("plain"),
		"minio-odd-key": inBothBuckets("a b+c%2Fd/ä?x=1&y.txt", "a+b+c%2Fd/ä?x=1&y.txt", "a+b%2Bc%252Fd%2F%C3%A4%3Fx%3D1%26y.txt"),
		"minio-tagging": inBothBuckets("plain"), "minio-delete": inBothBuckets("plain"),
	} {
		t.Run(name, func(t *testing.T) {
			c := newCouncil()
			v := events(t, eventsURL(t, c), sample(t, name))
			got := c.last(t)
			if !slices.Equal(got.Scopes, want) || got.Soft || c.waits[0] != 0 {
				t.Errorf("ordered %+v, waited %v", got, c.waits)
			}
			if v.Records != 1 || v.Purged != 1 || !slices.Equal(v.IDs, []string{got.ID}) {
				t.Errorf("%+v", v)
			}
		})
	}
}

// Ceph and versitygw send S3's form with keys that are not encoded.
func TestWebhookPurgesEachReadingOfAKey(t *testing.T) {
	for key, want := range map[string][]string{
		"plain name":    {"plain name"},
		"libstdc++.deb": {"libstdc  .deb", "libstdc++.deb"},
		"t=10%3A00/a":   {"t=10:00/a", "t=10%3A00/a"},
		"a+%41":         {"a A", "a+A", "a+%41"},
		"100%+":         {"100%+"},
	} {
		c := newCouncil()
		v := events(t, eventsURL(t, c), records(record("ObjectCreated:Put", key, "1")))
		if got := c.last(t).Scopes; v.Purged != 1 || !slices.Equal(got, inBothBuckets(want...)) {
			t.Errorf("%s: %+v, scopes %+v", key, v, got)
		}
	}
}

// Test messages and requests for a confirmation purge nothing. The URL of the confirmation is
// logged for the operator, and never fetched.
func TestMessagesWithoutEvents(t *testing.T) {
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the SubscribeURL was fetched")
	}))
	defer target.Close()
	c := newCouncil()
	var log bytes.Buffer
	opts := fixture()
	opts.Council, opts.Log = c, slog.New(slog.NewTextHandler(&log, nil))
	srv := listen(t, opts)
	for _, name := range []string{"s3-test", "sns-test", "sns-confirm"} {
		v := events(t, srv.URL+"/admin/events/s3", strings.Replace(sample(t, name), "SUBSCRIBE_URL", target.URL+"/confirm?Token=1", 1))
		if v.Records != 0 || v.IDs == nil {
			t.Errorf("%s: %+v", name, v)
		}
	}
	srv.Close()
	if got := log.String(); !strings.Contains(got, `level=INFO msg="SNS requests`) ||
		!strings.Contains(got, target.URL+"/confirm?Token=1") {
		t.Errorf("log: %s", got)
	}
	if len(c.orders()) != 0 {
		t.Errorf("ordered %+v", c.orders())
	}
}

func TestEventKinds(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	for name, purges := range map[string]bool{
		"ObjectCreated:Put": true, "ObjectCreated:Post": true, "ObjectCreated:Copy": true, "ObjectCreated:CompleteMultipartUpload": true,
		"ObjectRemoved:Delete": true, "ObjectRemoved:DeleteMarkerCreated": true, "s3:ObjectRemoved:Delete": true,
		"LifecycleExpiration:Delete": true, "LifecycleExpiration:DeleteMarkerCreated": true,
		"ObjectRestore:Post": true, "ObjectRestore:Completed": true, "ObjectRestore:Delete": true,
		"ObjectTagging:Put": true, "ObjectTagging:Delete": true, "ObjectAcl:Put": true,
		"LifecycleTransition": true, "IntelligentTiering": true, "ReducedRedundancyLostObject": true,
		"Replication:OperationMissedThreshold": true, "s3:ObjectAccessed:Get": false, "ObjectCreatedX:Put": true,
		"s3:MultipartUpload:UploadPart": false, "MultipartUpload:Abort": false,
	} {
		before := len(c.orders())
		v := events(t, url, records(record(name, "k", "")))
		if purged := len(c.orders()) > before; purged != purges || (v.Purged == 1) != purges || (v.Ignored == 1) == purges {
			t.Errorf("%s: purged %t, %+v", name, purged, v)
		}
	}
	before := len(c.orders())
	if v := events(t, url, records(recordOf("nosuch", "ObjectCreated:Put", "k", "1"))); v.Ignored != 1 || len(c.orders()) != before {
		t.Errorf("event of a bucket that is not configured: %+v", v)
	}
	if v := events(t, url, records(recordOf("far", "ObjectCreated:Put", "k", "1"))); v.Purged != 1 ||
		!slices.Equal(c.last(t).Scopes, objects("k")) {
		t.Errorf("event of a replica's bucket: %+v", v)
	}
	if v := events(t, url, records()); v.Records != 0 {
		t.Errorf("no records: %+v", v)
	}
}

// An event is dropped only if the same bytes were received before and their purge was kept. A
// lower sequencer than in the last event does not matter.
func TestOnlyDuplicateEventsAreDropped(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	first := record("ObjectCreated:Put", "k", "0055AED6DCD90281E5")
	steps := []struct {
		body       string
		purged, ds int
	}{
		{records(first), 1, 0},
		{records(first), 0, 1},
		{records(record("ObjectCreated:Put", "k", "0055AED6DCD90281E4")), 1, 0}, // older
		{records(record("ObjectCreated:Put", "k", "0055AED6DCD90281E6")), 1, 0},
		{records(record("ObjectRemoved:Delete", "k", "0055AED6DCD90281E5")), 1, 0},
		{records(strings.Replace(first, "00:00:00Z", "00:00:01Z", 1)), 1, 0},
		{records(record("ObjectCreated:Put", "l", "0055AED6DCD90281E5")), 1, 0},
		{records(recordOf("far", "ObjectCreated:Put", "k", "0055AED6DCD90281E5")), 1, 0},
		{records(record("ObjectCreated:Put", "m", "1"), record("ObjectCreated:Put", "m", "1"), first), 1, 2},
		// Without a sequencer, two different events can have the same bytes.
		{records(record("ObjectCreated:Put", "k", "")), 1, 0},
		{records(record("ObjectCreated:Put", "k", ""), record("ObjectCreated:Put", "k", "")), 2, 0},
	}
	for i, s := range steps {
		before := len(c.orders())
		v := events(t, url, s.body)
		if v.Purged != s.purged || v.Duplicates != s.ds || (len(c.orders()) > before) != (s.purged > 0) {
			t.Errorf("step %d: %+v, %d orders", i, v, len(c.orders())-before)
		}
	}
	if got := c.last(t).Scopes; !slices.Equal(got, inBothBuckets("k")) {
		t.Errorf("two events of one object in one batch: got the scopes %+v", got)
	}
}

// An event whose purge failed is not a duplicate when the sender retries.
func TestRetryOfFailedEvents(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	c.err = errors.New("disk full")
	body := records(record("ObjectCreated:Put", "k", "1"))
	res, answer := post(t, url, body)
	checkFailure(t, res, answer, 503, "unavailable", "disk full")
	if res.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	c.err = nil
	if v := events(t, url, body); v.Purged != 1 {
		t.Errorf("%+v", v)
	}
	if v := events(t, url, body); v.Duplicates != 1 {
		t.Errorf("%+v", v)
	}
	res, answer = post(t, eventsURL(t, nil), body)
	checkFailure(t, res, answer, 503, "unavailable", "no council")
}

// Operators also send events from files. Editors on Windows save these with a byte order mark, or in
// UTF-16.
func TestEventsOfWindowsEditors(t *testing.T) {
	text := records(record("ObjectCreated:Put", "k", "1"))
	wide := []byte("\xff\xfe")
	for _, letter := range []byte(text) {
		wide = append(wide, letter, 0)
	}
	for name, body := range map[string]string{"a byte order mark": "\ufeff" + text, "UTF-16": string(wide)} {
		c := newCouncil()
		if v := events(t, eventsURL(t, c), body); v.Purged != 1 || !slices.Equal(c.last(t).Scopes, inBothBuckets("k")) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestMalformedEvents(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	for body, message := range map[string]string{
		``: "malformed JSON", `[]`: "malformed JSON", `{"Records":`: "malformed JSON", `{}`: "no Records", `{"Records":null}`: "no Records",
		`{"Records":[]}{}`: "malformed JSON", `{"Records":{}}`: "malformed JSON", "{\"Records\":[],\"x\":\"\xff\"}": "not UTF-8",
		`{"Type":"Notification","Message":"hello"}`: "the Message of SNS", `{"Type":"Notification"}`: "the Message of SNS",
		`{"Type":"Notification","Message":"{\"Type\":\"Notification\"}"}`: "no Records", `{"Event":"s3:OtherEvent"}`: "no Records",

		records(`7`):  "record 0: malformed JSON",
		records(`{}`): "record 0: no eventName",
		records(`{"eventName":"ObjectCreated:Put"}`):                         "no name of a bucket",
		records(record("ObjectCreated:Put", "", "1")):                        "no key of an object",
		records(record("ObjectCreated:Put", strings.Repeat("k", 1025), "1")): "at most 1024 bytes",

		records(slices.Repeat([]string{record("ObjectCreated:Put", "k", "1")}, 1001)...):     "1001 records",
		records(`{"eventName":"ObjectCreated:Put","s3":{"object":{"key":"a"}}}`):             "no name of a bucket",
		records(`{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":"a"},"object":7}}`): "record 0: malformed JSON",
	} {
		res, answer := post(t, url, body)
		if res.StatusCode != 400 {
			t.Errorf("%.80s: status %d, %s", body, res.StatusCode, answer)
			continue
		}
		checkFailure(t, res, answer, 400, "bad_request", message)
	}
	if len(c.orders()) != 0 {
		t.Errorf("ordered %+v", c.orders())
	}
	res, answer := post(t, url, records(record("ObjectCreated:Put", "a", "1"), `{}`, record("ObjectCreated:Put", "b", "1")))
	checkFailure(t, res, answer, 400, "bad_request", "record 1: no eventName; the other records were processed")
	if got := c.last(t).Scopes; !slices.Equal(got, inBothBuckets("a", "b")) {
		t.Errorf("with one malformed record: got the scopes %+v", got)
	}
	res, answer = post(t, url, strings.Repeat(" ", 9<<20))
	checkFailure(t, res, answer, 413, "too_large", "too large")
}

func TestEventsAcceptBasicAuth(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	basic := func(userinfo string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(userinfo)) }
	for _, good := range []string{"Bearer " + token, basic("sns:" + token), basic(":" + token), "basic " + basic("x:" + token)[6:]} {
		if res, body := send(t, url, records(), good); res.StatusCode != 200 {
			t.Errorf("%s: status %d, %s", good, res.StatusCode, body)
		}
	}
	for _, bad := range []string{"", basic("sns:x"), basic(token), basic(token + ":"), basic("a:b:" + token), "Basic !", "Bearer x"} {
		res, body := send(t, url, records(record("ObjectCreated:Put", "k", "1")), bad)
		checkFailure(t, res, body, 401, "unauthorized", "token")
		// SNS answers the first challenge, which must have a realm.
		if got := res.Header.Values("WWW-Authenticate"); len(got) != 2 ||
			got[0] != `Basic realm="rookery admin"` || !strings.HasPrefix(got[1], "Bearer ") {
			t.Errorf("%s: challenge %q", bad, got)
		}
	}
	if len(c.orders()) != 0 {
		t.Errorf("ordered %+v", c.orders())
	}
}

func TestEventsAreCounted(t *testing.T) {
	set := metrics.NewSet()
	url := eventsURL(t, newCouncil(), func(o *admin.Options) { o.Metrics = set })
	a := record("ObjectCreated:Put", "a", "1")
	events(t, url, records(a, a, record("s3:ObjectAccessed:Get", "a", "1"), record("ObjectCreated:Put", "b", "1")))
	post(t, url, records(`{}`))
	var text bytes.Buffer
	set.WritePrometheus(&text)
	for _, want := range []string{`{outcome="purged"} 2`, `{outcome="duplicate"} 1`, `{outcome="ignored"} 1`, `{outcome="malformed"} 1`} {
		if !strings.Contains(text.String(), "rookery_s3_events_total"+want) {
			t.Errorf("no %s in\n%s", want, text.String())
		}
	}
}

// batchOf returns n records of different objects, numbered from from.
func batchOf(from, n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = record("ObjectCreated:Put", fmt.Sprintf("photos/%08d.jpg", from+i), fmt.Sprintf("%016X", from+i))
	}
	return records(all...)
}

// A thousand events in one request are one entry of the council's log.
func TestABatchIsOneLogEntry(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c, func(o *admin.Options) { o.Views = object.Views{{Name: "public", Bucket: "acme"}} })
	v := events(t, url, batchOf(0, 1000))
	if v.Purged != 1000 || len(v.IDs) != 1 || len(c.batches) != 1 || len(c.orders()) != 1 || len(c.orders()[0].Scopes) != 1000 {
		t.Errorf("%d purged, %d ids, %d entries", v.Purged, len(v.IDs), len(c.batches))
	}

	two := newCouncil()
	v = events(t, eventsURL(t, two), batchOf(0, 1000)) // two buckets show acme
	if v.Purged != 1000 || len(v.IDs) != 2 || len(two.batches) != 1 || len(two.orders()) != 2 {
		t.Errorf("%d purged, %d ids, %d entries of %d orders", v.Purged, len(v.IDs), len(two.batches), len(two.orders()))
	}
}

// The bound on waiting purges must not refuse a message for ever.
func TestMessageWithMorePurgesThanMayWait(t *testing.T) {
	url := eventsURL(t, newCouncil(), func(o *admin.Options) {
		for i := range 7 {
			o.Views = append(o.Views, object.View{Name: fmt.Sprint("twin-", i), Bucket: "acme"})
		}
	})
	if v := events(t, url, strings.ReplaceAll(batchOf(0, 1000), "photos/", "my+photos%2F")); len(v.IDs) != 3*(2+7) {
		t.Errorf("%+v", v)
	}
}

// Batches of several senders are all purged. Those that wait at the same time share a log entry.
func TestManyEventsAtOnce(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c, func(o *admin.Options) { o.Views = object.Views{{Name: "public", Bucket: "acme"}} })
	const senders, batches = 4, 5
	var group sync.WaitGroup
	for s := range senders {
		group.Go(func() {
			for b := range batches {
				if res, body := post(t, url, batchOf((s*batches+b)*1000, 1000)); res.StatusCode != 200 {
					t.Errorf("status %d, %.200s", res.StatusCode, body)
				}
			}
		})
	}
	group.Wait()
	purged := 0
	for _, o := range c.orders() {
		purged += len(o.Scopes)
	}
	if purged != senders*batches*1000 || len(c.batches) > senders*batches {
		t.Errorf("%d events purged in %d entries", purged, len(c.batches))
	}
}
