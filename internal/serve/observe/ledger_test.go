package observe_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// ledgerRows is a Ledger that records the kind, bucket and name of each count.
type ledgerRows struct {
	mu   sync.Mutex
	rows []string
}

func (l *ledgerRows) add(kind, bucket, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows = append(l.rows, kind+" "+bucket+":"+name)
}

func (l *ledgerRows) CountRead(bucket, name string, _ object.Source, _ int64) {
	l.add("read", bucket, name)
}
func (l *ledgerRows) CountList(bucket, prefix string, _ int64) { l.add("list", bucket, prefix) }
func (l *ledgerRows) CountOther(bucket, name string, _ int64)  { l.add("other", bucket, name) }

// failingBuckets is a Reader whose reads of some buckets fail.
type failingBuckets struct {
	serve.Reader
	errors map[string]error
}

func (r failingBuckets) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if err := r.errors[req.Key.Bucket]; err != nil {
		return nil, err
	}
	return r.Reader.Open(ctx, req)
}

func TestRefusedRequestsAreNotInTheLedger(t *testing.T) {
	for _, c := range []struct {
		method, target string
		status         int
		want           []string
	}{
		{"GET", "/public/dir/o", 200, []string{"read public:dir/o"}},
		{"GET", "/public/dir/none", 404, []string{"other public:dir/none"}},
		{"GET", "/news/dir/none", 404, []string{"other news:dir/none"}},
		{"GET", "/unlisted/dir/o", 502, []string{"other *:"}},
		{"GET", "/made-up/dir/o", 404, nil},
		{"HEAD", "/made-up/dir/o", 404, nil},
		{"HEAD", "/made-up", 404, nil},
		{"GET", "/made-up/dir/o?partNumber=x", 400, nil},
		{"GET", "/closed/dir/o", 403, nil},
		{"GET", "/asks/dir/o", 401, nil},
		{"GET", "/denied-by-s3/dir/o", 403, nil},
		{"GET", "/news?list-type=2&prefix=dir/", 403, nil},
		{"OPTIONS", "/made-up/dir/o", 200, nil},
	} {
		ledger := new(ledgerRows)
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
			o.Ledger = ledger
			o.Reader = failingBuckets{o.Reader, map[string]error{
				"made-up":      &object.OriginError{Status: 404, Code: "NoSuchBucket"},
				"unlisted":     &object.OriginError{Status: 502},
				"denied-by-s3": &object.OriginError{Status: 403, Code: "AccessDenied"},
			}}
			nobody := auth.NewGuard(false, nil, nil)
			o.Policy.Routes = append(o.Policy.Routes,
				serve.Route{Bucket: "closed", Guard: nobody},
				serve.Route{Bucket: "asks", Guard: nobody, BearerChallenge: true},
				serve.Route{
					Bucket: object.Every, CORS: []serve.CORSRule{{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}}},
					Buckets:   func(context.Context) ([]string, error) { return []string{"news"}, nil },
					HasBucket: func(_ context.Context, name string) (bool, error) { return name == "news", nil },
				})
		})
		f.Node.Hold(gatewaytest.Key("dir/o"), "v", 7)
		got := f.Do(c.method, c.target, "Origin", "https://a.test", "Access-Control-Request-Method", "GET")
		f.Client.CloseIdleConnections()
		f.Server.Close() // an answer is counted after it was sent
		f.Wait()
		if got.Status != c.status || !slices.Equal(ledger.rows, c.want) {
			t.Errorf("%s %s: status %d and %q, want %d and %q", c.method, c.target, got.Status, ledger.rows, c.status, c.want)
		}
	}
}
