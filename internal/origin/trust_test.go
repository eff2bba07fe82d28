package origin

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
)

// conditionStore has the private object "k" in the bucket "bkt", and answers a probe.
type conditionStore struct {
	server    string
	errorCode string // MinIO's header in the refusal of a HEAD
	unsigned  int    // the status of an unsigned conditional GET
	signed    [2]int // the statuses of the probe's signed GETs
	dates     [2]int // their Last-Modified in seconds; 0 for none

	turn atomic.Int32 // counts the probe's signed GETs
}

func (s *conditionStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isSigned, isConditional := r.Header.Get("Authorization") != "", r.Header.Get("If-None-Match") == `"1"`
	w.Header().Set("Server", s.server)
	switch {
	case r.URL.Path != "/bkt/k":
		fmt.Fprint(w, "<ListBucketResult><Name>bkt</Name><IsTruncated>false</IsTruncated>"+
			"<Contents><Key>k</Key><Size>1</Size></Contents></ListBucketResult>")
	case isSigned && isConditional:
		turn := s.turn.Add(1) - 1
		if s.dates[turn] != 0 {
			w.Header().Set("Last-Modified", time.Unix(int64(s.dates[turn]), 0).UTC().Format(http.TimeFormat))
		}
		w.WriteHeader(s.signed[turn])
	case isSigned:
		w.Header().Set("ETag", `"1"`)
		fmt.Fprint(w, "x")
	case isConditional:
		w.WriteHeader(s.unsigned)
	default:
		if r.Method == http.MethodHead && s.errorCode != "" {
			w.Header().Set("X-Minio-Error-Code", s.errorCode)
		}
		w.WriteHeader(http.StatusForbidden)
	}
}

func TestOnlyAMinIOThatChecksRightsFirstPassesTheProbe(t *testing.T) {
	const passes, unknown = s3client.RightsFirstAtMinIO, s3client.OrderUnknown
	for name, c := range map[string]struct {
		change func(*conditionStore)
		want   s3client.Order
	}{
		"a current MinIO":                   {func(*conditionStore) {}, passes},
		"a MinIO behind nginx":              {func(s *conditionStore) { s.server, s.errorCode = "nginx", "AccessDenied" }, passes},
		"an old MinIO":                      {func(s *conditionStore) { s.unsigned = 304 }, s3client.UnsignedGets304},
		"another store":                     {func(s *conditionStore) { s.server = "SeaweedFS" }, unknown},
		"a proxy that wants a password":     {func(s *conditionStore) { s.unsigned = 401 }, unknown},
		"an object that has changed":        {func(s *conditionStore) { s.signed[0] = 200 }, unknown},
		"an object that the node is denied": {func(s *conditionStore) { s.signed[0] = 403 }, unknown},
		"an object that is deleted midway":  {func(s *conditionStore) { s.signed[1] = 404 }, unknown},
		"an object that is uploaded again":  {func(s *conditionStore) { s.dates[1] = 2 }, unknown},
		"a 304 without a date":              {func(s *conditionStore) { s.dates = [2]int{} }, unknown},
		"an outage":                         {func(s *conditionStore) { s.unsigned = 503 }, s3client.OrderUntested},
	} {
		store := &conditionStore{server: "MinIO", unsigned: 403, signed: [2]int{304, 304}, dates: [2]int{1, 1}}
		c.change(store)
		server := httptest.NewServer(store)
		t.Cleanup(server.Close)
		o, err := Open(t.Context(), Protection{probeEvery: time.Hour}, Options{
			Name: "bkt", Bucket: "bkt", Endpoint: server.URL, PathStyle: true, AccessKey: "key", SecretKey: "secret",
		})
		testkit.Must(t, err)
		t.Cleanup(o.Close)
		if got := o.CheckOrder(t.Context()); got != c.want {
			t.Errorf("%s: got the order %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyAWSAndTheSettingMakeA304ARight(t *testing.T) {
	for endpoint, want := range map[string]bool{
		"https://s3.eu-west-1.amazonaws.com": true, "https://s3.eu-west-1.elb.amazonaws.com": false, "https://s3.example.test": false,
	} {
		o, err := Open(t.Context(), Protection{}, Options{Name: "bkt", Bucket: "bkt", Endpoint: endpoint, Anonymous: true})
		testkit.Must(t, err)
		o.Close() // no health probe may leave the machine
		if got := o.Trusts304(nil); got != want || o.Trusts304(new(false)) || !o.Trusts304(new(true)) {
			t.Errorf("%s: got trust %t without a setting, want %t, and otherwise the setting", endpoint, got, want)
		}
	}
}
