package access

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// TestRealSessions sends each random request with a token, and again with that token's session. Both must pass the
// checks of TestRealRights, get the same status and error code, and leave the same state.
func TestRealSessions(t *testing.T) {
	for _, program := range []string{"versitygw", "minio"} {
		t.Run(program, func(t *testing.T) {
			w := worldWithSessions(t, program)
			g := generator{rand.New(rand.NewPCG(*seed, 0))}
			all := slices.DeleteFunc(clients(), func(c client) bool { return !c.hasToken })
			statuses := map[int]int{}
			for _, c := range all {
				for _, r := range usualRequests(c) {
					statuses[w.compareWithSession(c, r, "", g)]++
				}
			}
			for i := range *cases / 3 {
				c := all[i%len(all)]
				r, name := g.request(c, g.oneOf(methods))
				if r.host == "" && !strings.Contains(r.query, "%zz") { // a malformed query cannot be signed
					statuses[w.compareWithSession(c, r, name, g)]++
				}
			}
			t.Logf("seed %d; pairs by status: %v; allowed: %v", *seed, statuses, w.counts)
			for _, action := range actions {
				if w.counts[action] == 0 {
					t.Errorf("no request did %q", action)
				}
			}
		})
	}
}

// usualRequests returns each action in the client's folder and in another, with the token in the header and in the query.
// Few random requests are allowed.
func usualRequests(c client) (all []*request) {
	for _, folder := range []string{"mine/", "theirs/"} {
		for _, call := range []string{"GET ?prefix=%s", "GET /%sa", "HEAD /%sa", "PUT /%snew", "DELETE /%sa", "COPY /%sa"} {
			method, target, _ := strings.Cut(fmt.Sprintf(call, folder), " ")
			inHeader := asRoot(method, "/plain"+target)
			if inHeader.key = ""; method == "COPY" {
				inHeader.header.Set("X-Amz-Copy-Source", inHeader.path)
				inHeader.method, inHeader.path = "PUT", "/plain/mine/new"
			}
			inQuery := *inHeader
			inQuery.query, inQuery.header = inQuery.query+"&token="+c.token(), inQuery.header.Clone()
			inHeader.header.Set("Authorization", "Bearer "+c.token())
			all = append(all, inHeader, &inQuery)
		}
	}
	return all
}

// compareWithSession sends a request that has the client's token, and its twin with a session from any node. It returns
// the status.
func (w *world) compareWithSession(c client, r *request, name string, g generator) int {
	session, err := sigtest.Session(w.t.Context(), w.nodes[g.IntN(len(w.nodes))].Client, c.token())
	testkit.Must(w.t, err)
	twin := *r
	twin.session, twin.header = &session, r.header.Clone()
	twin.header.Del("Authorization")
	twin.query, twin.presigned = strings.CutSuffix(r.query, "&token="+c.token())
	node := w.nodes[g.IntN(len(w.nodes))]
	want, wantState := w.try(c, r, name, node)
	got, gotState := w.try(c, &twin, name, node)
	isAnswered := got.Status != 0 && want.Status != 0 // with a body, a refusal may close the connection first
	isSame := got.Status == want.Status && slices.Equal(elements(got.Text(), "Code"), elements(want.Text(), "Code"))
	if isAnswered && !isSame || !maps.Equal(gotState, wantState) {
		w.t.Errorf("%s\nwith the token:   %d %.200q %v\nwith the session: %d %.200q %v",
			&twin, want.Status, want.Text(), wantState, got.Status, got.Text(), gotState)
	}
	return want.Status
}

// An SDK renews its session during a long upload.
func TestRealUploadSpansSessions(t *testing.T) {
	w, c := worldWithSessions(t, "minio"), client{actions, true}
	send := func(node int, method, query, body string) web.Response {
		session, err := sigtest.Session(t.Context(), w.nodes[node].Client, c.token())
		testkit.Must(t, err)
		r := asRoot(method, "/plain/mine/new?"+query).with(body)
		r.session = &session
		return r.must(t, w.nodes[node].Client)
	}
	id := "uploadId=" + elements(send(0, "POST", "uploads", "").Text(), "UploadId")[0]
	etag := send(1, "PUT", "partNumber=1&"+id, "a part").Header.Get("ETag")
	send(2, "POST", id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>")
	if got := send(0, "GET", "", "").Text(); got != "a part" {
		t.Errorf("the object is %q", got)
	}
}

func worldWithSessions(t *testing.T, program string) *world {
	auth := strings.Replace(authSection(), "jwt: {algorithm: HS256, secret: "+secret+",", "sessions: true, jwt: {", 1)
	return newWorldWith(t, program, auth, fmt.Sprintf(
		"jwt: {enabled: true, algorithm: HS256, secret: %[1]s, audience: rookery}\n"+
			"sessions: {keys: [{id: k1, secret: sessions-%[1]s}]}\n", secret))
}
