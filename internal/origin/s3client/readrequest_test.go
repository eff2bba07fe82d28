package s3client

import (
	"bufio"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// recordHeads returns a dial function whose server sends the lines of each request to heads, sorted and without the
// random invocation id.
func recordHeads(heads chan<- []string) dial {
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			var head []string
			for in := bufio.NewScanner(server); in.Scan(); {
				if line := strings.TrimSpace(in.Text()); line != "" {
					name, _, _ := strings.Cut(line, ":")
					head = append(head, map[bool]string{true: name, false: line}[name == invocation])
					continue
				}
				heads <- slices.Sorted(slices.Values(head))
				head = nil
				_, _ = io.WriteString(server, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			}
		}()
		return client, nil
	}
}

func randomRead(random *rand.Rand) *read {
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	name := make([]byte, random.IntN(20))
	for i := range name {
		name[i] = byte(random.UintN(256))
	}
	r := &read{method: one(http.MethodGet, http.MethodHead)}
	r.Key = object.Key{Name: one("k", "/a b+c%2F/ü//../x", "~-_.:?#", strings.Repeat("ü", 512)) + string(name)}
	r.Key.Version, r.Key.Part = one("", "", "", "", "a+b", "a b/ü&=~*"), random.IntN(8)/7
	r.IfMatch, r.IfNoneMatch = one("", "", `"etag"`, `"etag"`, `"a   b"`, "\"a\tb\" "), one("", "", `W/"etag"`, `"etag"`, `"ü"`)
	r.From, r.To = 5, 9*random.Int64N(2)
	r.Range = object.Range{Kind: object.RangeKind(random.IntN(3)), First: 1, Last: 7}
	return r
}

// sendBySDKSigner sends a read with net/http and the SDK's signer.
func sendBySDKSigner(t *testing.T, d *direct, r *read, encoding string) {
	t.Helper()
	at, query := d.at.Load(), url.Values{}
	q := at.request.WithContext(t.Context())
	q.Method, q.URL, q.Header = r.method, at.urlOf(r.Key.Name), d.signed.Clone()
	q.Host = strings.TrimSuffix(q.URL.Host, ":80") // the signer would do so, but some reads are not signed
	setIf(query, "partNumber", strconv.Itoa(r.part()), r.part() != 0)
	setIf(query, "versionId", r.Key.Version, true)
	q.URL.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	setIf(q.Header, "If-Match", r.IfMatch, true)
	setIf(q.Header, "If-None-Match", r.IfNoneMatch, true)
	setIf(q.Header, "Range", r.ranged(), true)
	setIf(q.Header, checksumMode, enabled, r.IsWhole())
	testkit.Must(t, d.sign(t.Context(), q, d.signed.Get(payloadHash), at.region))
	maps.Copy(q.Header, d.plain)
	q.Header[invocation], q.Header[acceptEncoding] = []string{"id"}, []string{encoding}
	res, err := d.http.Do(q)
	testkit.Must(t, err)
	res.Body.Close()
}

// A read is sent exactly as net/http and the SDK's signer send it, with and without a proxy.
func TestReadsAreSentAsByTheSDK(t *testing.T) {
	random, heads := rand.New(rand.NewPCG(1, 2)), make(chan []string, 1)
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	for range 100 {
		var now time.Time
		o := Options{
			Name: "b", Bucket: "bucket", Region: one("us-east-1", "eu-west-1"), PathStyle: random.IntN(2) == 0,
			Endpoint:      one("http://s3.test", "http://[::1]:9000", "http://s3.test/a%20b", "http://s3.test:80", "http://s3.test:443"),
			RequesterPays: random.IntN(3) == 0, Dial: recordHeads(heads), Now: func() time.Time { return now },
		}
		if o.Anonymous = random.IntN(4) == 0; !o.Anonymous {
			o.AccessKey, o.SecretKey = "AK", one("one", "two")
			o.SessionToken = one("", "", "a/token+=", strings.Repeat("t", 9000), "a  b")
		}
		c, err := New(t.Context(), o)
		testkit.Must(t, err)
		if c.http.Proxy = nil; random.IntN(4) == 0 {
			c.http.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test"})
		}
		d := c.objects.(*direct)
		for range 40 {
			now = time.Unix(1_800_000_000+random.Int64N(3)*50_000+random.Int64N(2), 0).In(time.FixedZone("", 7200))
			r, encoding := randomRead(random), one("gzip", "identity")
			r.init(t.Context(), c, getKind, r.Key.Name, Call{})
			res, err := d.sendOnce(r, d.at.Load(), encoding)
			testkit.Must(t, err)
			res.Body.Close()
			r.answered(nil)
			got := <-heads
			sendBySDKSigner(t, d, r, encoding)
			if want := <-heads; !slices.Equal(got, want) {
				t.Fatalf("got\n%.300q, want\n%.300q", got, want)
			}
		}
		c.Close()
	}
}

func TestALineBreakInAValueIsNotSent(t *testing.T) {
	heads := make(chan []string, 2)
	for _, c := range []struct{ etag, token string }{{"\"a\"\r\nX: y", ""}, {"", "token\nX: y"}} {
		client := connect(t, "http://s3.test", func(o *Options) { o.Dial, o.SessionToken = recordHeads(heads), c.token })
		_, err := client.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}, IfMatch: c.etag}, Call{})
		if err == nil || len(heads) > 0 {
			t.Errorf("%q: got %v and %d requests, want an error and no request", c, err, len(heads))
		}
	}
}
