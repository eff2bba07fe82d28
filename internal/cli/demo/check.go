package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"rookery/internal/cli/s3demo"
	"rookery/internal/lib/pattern"
)

// reader reads samples through one node's gateway.
type reader struct {
	node   string
	base   string // http://host:port
	client *http.Client
}

// exchange is one request for a sample and its expected answer: a status, and the bytes
// [from, to).
type exchange struct {
	method   string
	header   http.Header
	status   int
	from, to int64
}

// result is the result of reading one sample through one node.
type result struct {
	cache   string // X-Cache of the whole read
	source  string // of its bytes, from Cache-Status
	took    time.Duration
	problem error
}

// check reads every sample through every node (whole, HEAD, ranges, conditions), compares each
// byte, and prints a table. Then it checks that the private bucket requires the right token, that
// the savings are true, and that the photo can be resized. It also shows a piece of advice.
func check(ctx context.Context, o Options, token string) error {
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "object\tsize\tnode\tcache\tsource\twhole read\tHEAD, ranges, conditions\t")
	failed := 0
	before, err := readSavings(ctx, o)
	if err != nil {
		return err
	}
	sent := &tally{Transport: &http.Transport{DisableCompression: true}}
	client := &http.Client{Transport: sent}
	defer client.CloseIdleConnections()
	for _, s := range s3demo.Samples() {
		for i := range o.Nodes {
			r := reader{nodeName(i), fmt.Sprintf("http://127.0.0.1:%d", o.Port+i), client}
			got := r.check(ctx, s)
			outcome := "right"
			if got.problem != nil {
				outcome = "WRONG: " + got.problem.Error()
				failed++
			}
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%.1f ms\t%s\t\n",
				s.Key, size(s.Size), r.node, got.cache, got.source,
				float64(got.took.Microseconds())/1000, outcome)
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for i := range o.Nodes {
		r := reader{nodeName(i), fmt.Sprintf("http://127.0.0.1:%d", o.Port+i), client}
		outcome := "objects are readable with their user's token only"
		if err := r.checkPrivate(ctx, token); err != nil {
			outcome = "WRONG: " + err.Error()
			failed++
		}
		fmt.Fprintf(o.Out, "the private bucket through %s: %s\n", r.node, outcome)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := checkSavings(ctx, o, before, sent); err != nil {
		fmt.Fprintf(o.Out, "WRONG: %v\n", err)
		failed++
	}
	advice, err := adviceText(ctx, o)
	fmt.Fprint(o.Out, advice)
	if err := errors.Join(err, checkImages(ctx, o)); err != nil {
		fmt.Fprintf(o.Out, "WRONG: %v\n", err)
		failed++
	}
	if failed > 0 {
		fmt.Fprintf(o.Out, "%d reads failed\n", failed)
		return errCheck
	}
	fmt.Fprintf(o.Out, "all %d objects are correct through all %d nodes\n", len(s3demo.Samples()), o.Nodes)
	return nil
}

func (r reader) check(ctx context.Context, s pattern.Object) result {
	var out result
	begun := time.Now()
	whole, err := r.read(ctx, s, exchange{http.MethodGet, nil, http.StatusOK, 0, s.Size})
	out.took = time.Since(begun)
	if err != nil {
		out.problem = fmt.Errorf("whole: %w", err)
		return out
	}
	out.cache, out.source = whole.Get("X-Cache"), source(whole.Get("Cache-Status"))
	out.problem = errors.Join(r.checkHead(ctx, s, whole), r.checkRanges(ctx, s), r.checkConditions(ctx, s, whole))
	return out
}

func (r reader) checkHead(ctx context.Context, s pattern.Object, whole http.Header) error {
	head, err := r.read(ctx, s, exchange{http.MethodHead, nil, http.StatusOK, 0, s.Size})
	if err != nil {
		return fmt.Errorf("HEAD: %w", err)
	}
	for _, name := range []string{"Content-Length", "Content-Type", "Etag", "Last-Modified", "Accept-Ranges"} {
		if head.Get(name) != whole.Get(name) {
			return fmt.Errorf("HEAD: %s is %q, GET's is %q", name, head.Get(name), whole.Get(name))
		}
	}
	return nil
}

func (r reader) checkRanges(ctx context.Context, s pattern.Object) error {
	type span struct {
		header   string
		from, to int64
	}
	spans := []span{
		{"bytes=0-0", 0, 1},
		{fmt.Sprintf("bytes=%d-", s.Size-1), s.Size - 1, s.Size},
		{"bytes=-100", max(0, s.Size-100), s.Size},
		{fmt.Sprintf("bytes=%d-%d", s.Size/2, s.Size+10), s.Size / 2, s.Size},
		{fmt.Sprintf("bytes=%d-%d", s.Size/3, s.Size/3+99_999), s.Size / 3, min(s.Size, s.Size/3+100_000)},
	}
	if s.Size == 0 {
		spans = nil
	}
	for _, sp := range spans {
		want := exchange{http.MethodGet, http.Header{"Range": {sp.header}}, http.StatusPartialContent, sp.from, sp.to}
		if _, err := r.read(ctx, s, want); err != nil {
			return fmt.Errorf("%s: %w", sp.header, err)
		}
	}
	past := http.Header{"Range": {fmt.Sprintf("bytes=%d-", s.Size)}}
	_, err := r.read(ctx, s, exchange{http.MethodGet, past, http.StatusRequestedRangeNotSatisfiable, 0, 0})
	if err != nil {
		return fmt.Errorf("a range past the end: %w", err)
	}
	return nil
}

func (r reader) checkConditions(ctx context.Context, s pattern.Object, whole http.Header) error {
	etag, modified := whole.Get("Etag"), whole.Get("Last-Modified")
	for _, c := range []struct {
		name, value string
		status      int
		to          int64
	}{
		{"If-None-Match", etag, http.StatusNotModified, 0},
		{"If-None-Match", `"another"`, http.StatusOK, s.Size},
		{"If-Match", etag, http.StatusOK, s.Size},
		{"If-Match", `"another"`, http.StatusPreconditionFailed, 0},
		{"If-Modified-Since", modified, http.StatusNotModified, 0},
	} {
		if s.Size > 8<<20 && c.to > 0 {
			continue // the whole object has been compared already
		}
		_, err := r.read(ctx, s, exchange{http.MethodGet, http.Header{c.name: {c.value}}, c.status, 0, c.to})
		if err != nil {
			return fmt.Errorf("%s: %s: %w", c.name, c.value, err)
		}
	}
	return nil
}

// checkPrivate reads the private bucket with and without the token.
func (r reader) checkPrivate(ctx context.Context, token string) error {
	own, others := s3demo.Diary(s3demo.Own), s3demo.Diary(s3demo.Others)
	bearer := func(token string) http.Header { return http.Header{"Authorization": {"Bearer " + token}} }
	for _, c := range []struct {
		what   string
		object pattern.Object
		header http.Header
		status int
	}{
		{"without a token", own, nil, http.StatusForbidden},
		{"with a malformed token", own, bearer("hello"), http.StatusForbidden},
		{"with a forged token", own, bearer(forged(token)), http.StatusForbidden},
		{"with the token", own, bearer(token), http.StatusOK},
		{"another user's object, with the token", others, bearer(token), http.StatusForbidden},
		{"without a token, once it is cached", own, nil, http.StatusForbidden},
	} {
		want := exchange{http.MethodGet, c.header, c.status, 0, c.object.Size}
		header, err := r.readAt(ctx, "/private/"+c.object.Key, c.object, want)
		if err != nil {
			return fmt.Errorf("%s: %w", c.what, err)
		}
		if c.status == http.StatusForbidden && header.Get("Cache-Status") != "" {
			return fmt.Errorf("%s: the refusal has a Cache-Status", c.what)
		}
	}
	return nil
}

// read sends one request for a sample of the public bucket.
func (r reader) read(ctx context.Context, s pattern.Object, want exchange) (http.Header, error) {
	return r.readAt(ctx, path(s.Key), s, want)
}

// readAt sends one request and compares the answer, byte for byte, with the expected one. It
// returns the answer's header.
func (r reader) readAt(ctx context.Context, target string, s pattern.Object, want exchange) (http.Header, error) {
	u, err := url.Parse(r.base + target)
	if err != nil {
		return nil, err
	}
	request := (&http.Request{Method: want.method, URL: u, Host: u.Host, Header: want.header}).WithContext(ctx)
	response, err := r.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != want.status {
		return nil, fmt.Errorf("status %d, want %d", response.StatusCode, want.status)
	}
	if want.status != http.StatusOK && want.status != http.StatusPartialContent {
		_, err := io.Copy(io.Discard, response.Body)
		return response.Header, err
	}
	if response.ContentLength != want.to-want.from {
		return nil, fmt.Errorf("content length %d, want %d", response.ContentLength, want.to-want.from)
	}
	if want.method == http.MethodHead {
		return response.Header, nil
	}
	_, err = s.CheckReader(response.Body, want.from, want.to)
	return response.Header, err
}

// source returns the source of the bytes from a Cache-Status header.
func source(status string) string {
	for part := range strings.SplitSeq(status, ";") {
		if detail, ok := strings.CutPrefix(strings.TrimSpace(part), "detail="); ok {
			return detail
		}
	}
	return "origin"
}
