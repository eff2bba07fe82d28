package access

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const (
	mib       = 1 << 20
	memoryCap = 768 * mib
	atOnce    = 8
)

// TestRealLimits sends the largest accepted and the first refused body of each kind, eight at once, to a node with
// cache.memory 64MiB whose data the kernel limits to 768 MiB.
func TestRealLimits(t *testing.T) {
	store := startStore(t, "minio", "bkt")
	capped := filepath.Join(t.TempDir(), "capped")
	if err := os.WriteFile(capped,
		fmt.Appendf(nil, "#!/bin/sh\nulimit -d %d && exec \"$ROOKERY_ACCESS\" \"$@\"\n", memoryCap>>10), 0o700); err != nil {
		t.Fatal(err)
	}
	node := startNodes(t, nodes.Options{Program: capped, Nodes: 1, Buckets: fmt.Sprintf(`
  - {name: own, writes: true, uploads: {max_size: 32MiB}, %[1]s, %[2]s}
  - {name: bkt, writes: true, uploads: {max_size: 32MiB}, %[1]s, auth: {enabled: true, s3: {enabled: true, hosts: %[3]s}}}
`, s3Section(store, "bkt"), authSection(), s3Name)})[0]
	run := func(name, address string, r *request, want int) {
		began := time.Now()
		var all sync.WaitGroup
		for range atOnce {
			all.Go(func() {
				if got := sendInTurn(r, address); got.Status != want {
					t.Errorf("%s: %d %.300s, want %d", name, got.Status, got.Text(), want)
				}
			})
		}
		all.Wait()
		peak, err := nodes.PeakBytes(node.Pid())
		if err != nil {
			t.Fatalf("%s: the node has ended: %v", name, err)
		}
		t.Logf("%-52s %d in %5.2f s, peak %3d MiB", name, want, time.Since(began).Seconds(), peak/mib)
	}
	for _, k := range append(kindsOf("own", ""), append(kindsOf("bkt", s3Name), formKinds()...)...) {
		k.refused.header.Set("Expect", "100-continue") // or the client could miss an early refusal
		run(k.name+", largest", node.Client, k.accepted, k.statuses[0])
		run(k.name+", too large", node.Client, k.refused, k.statuses[1])
	}
	asRoot("PUT", "/bkt/endless.txt.gz").with(packed(t, 'k', 1<<30+1)).must(t, store)
	run("a list for prewarming that unpacks to over 1 GiB", node.Admin,
		asOperator("POST", "/admin/cache/prewarm", `{"bucket": "own", "manifest": "endless.txt.gz"}`), http.StatusAccepted)
	patiently.Until(t, "the tasks have failed", func() bool {
		type task struct{ State string }
		var all struct{ Tasks []task }
		testkit.Must(t, json.Unmarshal(asOperator("GET", "/admin/cache/prewarm/tasks", "").must(t, node.Admin).Body, &all))
		return slices.Equal(all.Tasks, slices.Repeat([]task{{"failed"}}, atOnce))
	})
	run("a small upload afterwards", node.Client, asRoot("PUT", "/own/k").with("text"), http.StatusOK)
}

// sendInTurn repeats a request that gets SlowDown, as SDKs do. Large bodies wait for memory, and on a busy machine
// the wait ends before each has had its turn.
func sendInTurn(r *request, address string) web.Response {
	for tries := 1; ; tries++ {
		if got := r.send(address); tries == atOnce || !strings.Contains(got.Text(), "<Code>SlowDown</Code>") {
			return got
		}
	}
}

// kind is a limit, with one request just within it and one just beyond it.
type kind struct {
	name              string
	accepted, refused *request
	statuses          [2]int
}

// kindsOf returns the limits of requests to a bucket that are signed for a host.
func kindsOf(bucket, host string) []kind {
	of := func(method, target, body string) *request {
		r := asRoot(method, "/"+bucket+target).with(body).withMD5()
		r.host = host
		return r
	}
	deletes := func(inner string) *request { return of("POST", "?delete", "<Delete>"+inner+"</Delete>") }
	const one = "<Object><Key>k</Key></Object>"
	padding := strings.Repeat(" ", 8*mib-len("<Delete>"+one+"</Delete>"))
	long := "<Object><Key>" + strings.Repeat(strings.Repeat("&quot;", 127)+"/", 7) + strings.Repeat("&quot;", 128) + "</Key></Object>"
	chunked := of("PUT", "/k", strings.Repeat("x", 32*mib))
	chunked.chunked, chunked.header["X-Amz-Decoded-Content-Length"] = true, []string{fmt.Sprint(32 * mib)}
	longer := *chunked
	longer.body, longer.header = chunked.body+"x", chunked.header.Clone()
	return []kind{
		{bucket + ": bytes of DeleteObjects", deletes(one + padding), deletes(one + padding + " "), [2]int{200, 400}},
		{bucket + ": names of DeleteObjects", deletes(strings.Repeat(long, 1000)), deletes(strings.Repeat(one, 1001)), [2]int{200, 400}},
		{bucket + ": depth of DeleteObjects", deletes(one), deletes("<Object><Key><a/></Key></Object>"), [2]int{200, 400}},
		{bucket + ": an upload", of("PUT", "/k", chunked.body), of("PUT", "/k", longer.body), [2]int{200, 413}},
		{bucket + ": an upload without Content-Length", chunked, &longer, [2]int{200, 400}},
	}
}

func formKinds() []kind {
	const button = "\r\n--b\r\nContent-Disposition: form-data; name=\"submit\"\r\n\r\nUpload"
	file := strings.Repeat("x", 8*mib-len(button+formEnd))
	fill := 20<<10 - len(formHead(""))
	return []kind{
		{"a form with a field after its file", form("", file+button), form("", file+"x"+button), [2]int{204, 400}},
		{"the fields of a form", form(strings.Repeat("x", fill), "x"), form(strings.Repeat("x", fill+1), "x"), [2]int{204, 400}},
	}
}

const formEnd = "\r\n--b--\r\n"

// form returns a signed form with a field that S3 ignores.
func form(ignored, rest string) *request {
	return &request{
		method: "POST", path: "/own", body: formHead(ignored) + rest + formEnd,
		header: http.Header{"Content-Type": {"multipart/form-data; boundary=b"}},
	}
}

// formHead returns everything before the file's first byte.
func formHead(ignored string) (head string) {
	signer := sigtest.Signer{AccessKey: rootKey, Secret: secret, At: time.Now()}
	fields := []string{
		"key", "form", "x-amz-algorithm", sigtest.Algorithm, "x-amz-credential", signer.Credential(), "x-amz-date", signer.Date(),
	}
	conditions := `{"bucket": "own"}`
	for i := 0; i < len(fields); i += 2 {
		conditions += fmt.Sprintf(", {%q: %q}", fields[i], fields[i+1])
	}
	policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "2100-01-01T00:00:00Z", "conditions": [` + conditions + `]}`))
	fields = append(fields, "policy", policy, "x-amz-signature", signer.SignText(policy), "x-ignore-this", ignored)
	for i := 0; i < len(fields); i += 2 {
		head += fmt.Sprintf("--b\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n", fields[i], fields[i+1])
	}
	return head + "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n"
}

// packed returns a gzip file that expands to at least size copies of one byte. It repeats a gzip member, which is
// faster than compressing everything.
func packed(t *testing.T, b byte, size int) string {
	var member bytes.Buffer
	z := gzip.NewWriter(&member)
	if _, err := z.Write(bytes.Repeat([]byte{b}, mib)); err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	return strings.Repeat(member.String(), size/mib+1)
}
