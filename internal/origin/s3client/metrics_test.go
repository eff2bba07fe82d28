package s3client

import (
	"net/http"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestAccessCountsOnlyTheNodesOwnRequests(t *testing.T) {
	type counts struct{ allowed, denied, badCredentials uint64 }
	for code, c := range map[string]struct {
		status int
		want   counts
	}{
		"NoSuchKey":          {404, counts{allowed: 3}},
		"AccessDenied":       {403, counts{denied: 3}},
		"InvalidAccessKeyId": {403, counts{badCredentials: 3}},
		"ExpiredToken":       {400, counts{badCredentials: 3}},
		"InternalError":      {500, counts{}},
	} {
		client := connect(t, s3test.StartPicky(t, c.status, code).URL, withRoom(t))
		expect := func(after string, want counts) {
			if got := (counts{client.count.allowed.Get(), client.count.denied.Get(), client.count.badCredentials.Get()}); got != want {
				t.Errorf("%s, after %s: got %+v, want %+v", code, after, got, want)
			}
		}
		ctx, key := within(t), object.Key{Name: "k"}
		_, _ = client.Permit(ctx, signedWrite(http.MethodGet), Call{})
		_, _ = client.Write(ctx, signedWrite(http.MethodDelete), Call{})
		expect("a client's requests", counts{})
		_, _ = client.Get(ctx, object.Fetch{Key: key}, Call{})
		_, _ = client.Head(ctx, key, Call{})
		_, _ = client.Query(ctx, object.Query{Operation: object.GetObjectTagging, Key: key}, Call{})
		expect("the node's requests", c.want)
		if c.want.badCredentials == 0 {
			client.Check(ctx)
			expect("a check", c.want)
		}
	}
}
