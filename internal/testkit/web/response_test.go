package web

import (
	"net/http"
	"testing"
)

// recorder notes the worst failure of a check, in place of a test.
type recorder struct {
	testing.TB
	result string
}

func (r *recorder) Errorf(string, ...any) { r.result = "fails" }
func (r *recorder) FailNow()              { r.result = "ends" }

func TestChecks(t *testing.T) {
	got := Response{Status: http.StatusOK, Header: Fields("Vary", "A", "Vary", "B"), Body: []byte("one two")}
	for i, c := range []struct {
		check func(Response) Response
		want  string
	}{
		{func(r Response) Response { return r.StatusIs(200).RequireStatus(200).BodyIs("one two") }, "passes"},
		{func(r Response) Response { return r.BodyContains("two", "one").RequireInBody("two") }, "passes"},
		{func(r Response) Response { return r.HeaderIs("Vary", "A, B", "Age", "").FirstHeaderIs("Vary", "A") }, "passes"},
		{func(r Response) Response { return r.StatusIs(206) }, "fails"},
		{func(r Response) Response { return r.BodyIs("one") }, "fails"},
		{func(r Response) Response { return r.BodyContains("one", "three") }, "fails"},
		{func(r Response) Response { return r.HeaderIs("Age", "", "Vary", "A") }, "fails"},
		{func(r Response) Response { return r.FirstHeaderIs("Vary", "A, B") }, "fails"},
		{func(r Response) Response { return r.RequireStatus(206) }, "ends"},
		{func(r Response) Response { return r.RequireInBody("three") }, "ends"},
	} {
		test := &recorder{TB: t, result: "passes"}
		if c.check(got.In(test)); test.result != c.want {
			t.Errorf("case %d: got that the test %s, want that it %s", i, test.result, c.want)
		}
	}
}
