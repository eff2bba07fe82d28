package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// surface sends the same requests to nodes of each build. Today's nodes must return every header, JSON field,
// metric and label that the release's nodes return.
func (l *lab) surface(t *testing.T) {
	seen := map[string]seen{}
	for _, b := range l.both() {
		t.Run(b.name, func(t *testing.T) { seen[b.name] = l.observe(t, b) })
	}
	for _, what := range []string{"client", "admin", "metric"} {
		t.Run(what, func(t *testing.T) {
			count := 0
			for item, value := range seen[l.release.name] {
				if item.of != what {
					continue
				}
				count++
				if got, there := seen[l.today.name][item]; !there {
					t.Errorf("%s: gone: %s (%q in the release)", item.answer, item.name, value)
				} else if got != value {
					t.Errorf("%s: %s is %q, in the release %q", item.answer, item.name, got, value)
				}
			}
			t.Logf("%d are compared", count)
		})
	}
	t.Run("documented metrics", l.documentedMetrics)
	t.Run("documented routes", l.documentedRoutes)
}

// seen holds the statuses, headers and fields that a build has returned, by where they appeared.
type seen map[item]string

type item struct{ of, answer, name string }

// volatile are headers that differ from answer to answer.
var volatile = regexp.MustCompile(`^(Date|Age|Cache-Status|X-Request-Id|X-Amz-Request-Id|X-Amz-Id-2|Retry-After)$`)

// client records the status, headers and error of an answer to a client.
func (s seen) client(t *testing.T, q string, response *http.Response) {
	t.Helper()
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Errorf("%s: %v", q, err)
	}
	s[item{"client", q, "status"}] = response.Status
	for name, values := range response.Header {
		value := strings.Join(values, ", ")
		if volatile.MatchString(name) || name == "Content-Length" && response.StatusCode >= 400 { // an error may say more
			value = "present"
		}
		s[item{"client", q, "header " + name}] = value
	}
	if _, code, found := strings.Cut(string(text), "<Code>"); found && response.StatusCode >= 400 {
		s[item{"client", q, "error"}], _, _ = strings.Cut(code, "<")
	}
}

// admin records the status and fields of an answer to an operator.
func (s seen) admin(t *testing.T, q request, response *http.Response) {
	t.Helper()
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Errorf("%v: %v", q, err)
	}
	s[item{"admin", q.String(), "status"}] = response.Status
	s[item{"admin", q.String(), "Content-Type"}] = response.Header.Get("Content-Type")
	if q.method == http.MethodHead || !strings.HasPrefix(response.Header.Get("Content-Type"), "application/json") {
		return
	}
	var document any
	if err := json.Unmarshal(text, &document); err != nil {
		t.Errorf("%v: %v", q, err)
	}
	s.fields(item{"admin", q.String(), "field "}, document)
}

// fields records the kind of each value.
func (s seen) fields(at item, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			s.fields(item{at.of, at.answer, at.name + "." + name}, child)
		}
	case []any:
		for _, child := range value {
			s.fields(item{at.of, at.answer, at.name + "[]"}, child)
		}
	default:
		s[at] = fmt.Sprintf("%T", value)
	}
}

var (
	series = regexp.MustCompile(`^(rookery_[a-z0-9_]+)(?:\{(.*)\})? `)
	label  = regexp.MustCompile(`([a-z_]+)="((?:[^"\\]|\\.)*)"`)
)

// metrics records each metric with the names of its labels.
func (s seen) metrics(t *testing.T, n *node) {
	t.Helper()
	page := web.Do(t, operatorsClient.Do, http.MethodGet, n.operators("/metrics"), web.Bearer(token))
	for line := range strings.Lines(page.Text()) {
		found := series.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		var names []string
		for _, one := range label.FindAllStringSubmatch(found[2], -1) {
			names = append(names, one[1])
		}
		s[item{"metric", found[1], strings.Join(names, ",")}] = ""
	}
}

// observe runs two nodes of a build and sends them all requests.
func (l *lab) observe(t *testing.T, b build) seen {
	s3 := s3test.Start(t)
	for _, o := range objects {
		s3.Put(o, s3test.Meta{VersionID: "v1", Tags: [][2]string{{"colour", "red"}}, Header: http.Header{
			"Content-Type": {"text/plain"}, "Content-Language": {"de"}, "X-Amz-Meta-Colour": {"red"}, "X-Amz-Meta-Cache-Tag": {"red"},
			checksumField: {checksumOf(o)}, "X-Amz-Storage-Class": {"STANDARD_IA"},
		}, Parts: []int64{o.Size / 2, o.Size - o.Size/2}})
	}
	s3.Put(pattern.Object{Bucket: "open", Key: "private", Size: 100}, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}})
	var nodes []*node
	for i := range 2 {
		nodes = append(nodes, newNode(t, i, pairSections(i), surfaceBuckets(t, s3)))
		l.followUpgradeSteps(nodes[i])
		nodes[i].start(b)
	}
	for _, n := range nodes {
		n.serves(2)
	}
	for _, o := range objects { // while a large object is being stored, its cached size depends on timing
		nodes[0].read(o, "MISS")
		testkit.Until(t, o.Key+" is on a disk", func() bool { return nodes[0].stored(o) || nodes[1].stored(o) })
	}
	all := seen{}
	for _, q := range append(clientRequests(t), l.signed(t)) {
		for _, n := range nodes { // the first may have to ask S3
			all.client(t, q.String()+" at "+n.name, q.send(t, n.public(q.path)))
			// A client gets the last byte shortly before the object becomes a hit.
			testkit.Until(t, "no request to S3 is under way", func() bool { return nodes[0].idle() && nodes[1].idle() })
		}
	}
	for _, n := range nodes {
		testkit.Until(t, "a client is limited", func() bool {
			response := request{method: "GET", path: "/limited/small"}.send(t, n.public("/limited/small"))
			response.Body.Close()
			return response.StatusCode == http.StatusTooManyRequests
		})
	}
	for _, q := range adminRequests {
		all.admin(t, q, q.send(t, nodes[0].operators(q.path)))
	}
	for _, n := range nodes {
		all.metrics(t, n)
	}
	all.admin(t, drain, drain.send(t, nodes[0].operators(drain.path)))
	return all
}
