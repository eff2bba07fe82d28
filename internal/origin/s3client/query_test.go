package s3client

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/web"
)

func TestAStoreThatSendsTheObjectLacksAttributes(t *testing.T) {
	for name, c := range map[string]struct {
		etag, body string
		want       int // 0 for another result
	}{
		"a text":            {`"e"`, "text", http.StatusNotImplemented},
		"other XML":         {`"e"`, "<a/>", http.StatusNotImplemented},
		"an empty object":   {`"e"`, "", http.StatusNotImplemented},
		"a large object":    {`"e"`, strings.Repeat("x", object.MaxDocumentBytes+1), http.StatusNotImplemented},
		"the attributes":    {`"e"`, "<GetObjectAttributesResponse/>", 0},
		"a broken document": {"", "<GetObjectAttributesResponse>", 0},
	} {
		store := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", c.etag)
			fmt.Fprint(w, c.body)
		}))
		q := object.Query{Operation: object.GetObjectAttributes, Key: object.Key{Name: "k"}}
		_, err := connect(t, store.URL, nil).Query(within(t), q, Call{})
		got := 0
		if refused := asOriginError(err); refused != nil {
			got = refused.Status
		}
		if got != c.want {
			t.Errorf("%s: got %v, want the status %d", name, err, c.want)
		}
	}
}
