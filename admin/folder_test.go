package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/auth"
)

// ownFolder is readers whose token may list the folder own/ of every bucket too.
type ownFolder struct{ readers }

func (o ownFolder) Allowed(ctx context.Context, token string, r auth.Request) bool {
	return o.readers.Allowed(ctx, token, r) || r.Action == auth.List && strings.HasPrefix(r.Name, "own/")
}

func TestFolderRefusesBeforeItAsksS3(t *testing.T) {
	o := fixture()
	o.Buckets = []string{"public", "secret"}
	o.Operators = func() admin.Operators { return ownFolder{} }
	received := make(chan admin.FolderQuery, 1)
	o.Folder = func(_ context.Context, q admin.FolderQuery) (admin.Folder, error) {
		received <- q
		if q.Prefix == "broken/" {
			return admin.Folder{}, errors.New("no answer")
		}
		return admin.Folder{}, nil
	}
	srv := listen(t, o)
	for _, c := range []struct {
		token, query string
		status       int
		received     admin.FolderQuery
	}{
		{"ann", "bucket=public", 200, admin.FolderQuery{Bucket: "public", Limit: 100}},
		{
			"ann", "bucket=secret&prefix=own/a%2Bb/&page=p&limit=1000", 200,
			admin.FolderQuery{Bucket: "secret", Prefix: "own/a+b/", Page: "p", Limit: 1000},
		},
		{token, "bucket=secret", 200, admin.FolderQuery{Bucket: "secret", Limit: 100}},
		{token, "bucket=public&prefix=broken/", 502, admin.FolderQuery{Bucket: "public", Prefix: "broken/", Limit: 100}},
		{token: "ann", query: "bucket=secret", status: 403},
		{token: "ann", query: "bucket=secret&prefix=own", status: 403},
		{token: "ann", query: "bucket=secret&prefix=own/&prefix=", status: 400},
		{token: "bob", query: "bucket=public", status: 401},
		{token: token, query: "", status: 400},
		{token: token, query: "bucket=unknown", status: 400},
		{token: token, query: "bucket=public&limit=1001", status: 400},
		{token: token, query: "bucket=public&prefix=%ff", status: 400},
		{token: token, query: "bucket=public&prefix=" + strings.Repeat("a", 1025), status: 400},
		{token: token, query: "bucket=public&page=" + strings.Repeat("a", 4097), status: 400},
	} {
		res, body := request(t, "GET", srv.URL+"/admin/objects?"+c.query, "Bearer "+c.token)
		var got admin.FolderQuery
		if len(received) > 0 {
			got = <-received
		}
		if res.StatusCode != c.status || got != c.received ||
			c.status == 200 && compact(t, body) != `{"folders":[],"objects":[],"next":""}` {
			t.Errorf("%s, %.60s: %d %s; S3 was asked for %+v", c.token, c.query, res.StatusCode, body, got)
		}
	}
}
