package inprocess

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
)

const (
	customerKeyField = "X-Amz-Server-Side-Encryption-Customer-Key"
	customerKey      = "TheKeyOfTheCustomer"
)

// TestCustomerKeysLeaveNoTrace uses a store that needs the key only from clients, so that the node could cache the object.
func TestCustomerKeysLeaveNoTrace(t *testing.T) {
	t.Parallel()
	const text = "the plain text"
	f := newForwarding(t, forwardingOptions{keys: keysOfS3, nodeTLS: true, storeTLS: true}, func(w http.ResponseWriter, r *http.Request) {
		switch key := r.Header.Get(customerKeyField) + r.URL.Query().Get(customerKeyField); {
		case r.Header.Get("X-Amz-Meta-Fails") != "":
			refuseWith(w, 500, "InternalError", "<ArgumentValue>"+key+"</ArgumentValue>")
		case key != customerKey && !strings.Contains(r.Header.Get("Authorization"), "AKNODE"):
			refuseWith(w, 403, "AccessDenied", "")
		default:
			serveText(w, r, text)
		}
	})
	alice := sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret}
	link := alice.PresignURL("GET", "https://"+realS3Name+"/b/k?"+customerKeyField+"="+customerKey, time.Hour).RawQuery
	f.expect(200, "", "PUT", "", customerKeyField, customerKey)
	const rounds = 4 // the node fetches other objects itself at the third identical read
	for range rounds {
		f.expect(200, text, "GET", "", customerKeyField, customerKey)
		f.expect(206, text[4:9], "GET", "", customerKeyField, customerKey, "Range", "bytes=4-8")
		f.expect(200, "", "HEAD", "", customerKeyField, customerKey)
		f.expect(200, text, "GET", link)
	}
	if got, want := len(f.takeRequests()), 1+4*rounds; got != want {
		t.Errorf("the store got %d requests, want the client's %d", got, want)
	}
	f.expect(403, "", "GET", "")
	f.expect(403, "", "GET", "", customerKeyField, "another")
	f.expect(502, "", "GET", "", customerKeyField, customerKey, "X-Amz-Meta-Fails", "1")
	f.expect(502, "", "PUT", "", customerKeyField, customerKey, "X-Amz-Meta-Fails", "1")
	for _, r := range f.takeRequests() {
		if strings.Contains(r.Header.Get("Authorization"), "AKNODE") {
			t.Errorf("the node has sent its own %s, want none", r.Method)
		}
	}
	f.CloseAll()
	stored := fmt.Sprint(jsonLines(f.Logs[0]))
	testkit.Must(t, filepath.WalkDir(f.Dirs[0], func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		start, err := io.ReadAll(io.LimitReader(file, 4*mib)) // the rest is preallocated
		stored += string(start)
		return err
	}))
	if strings.Contains(stored, text) || strings.Contains(stored, customerKey) {
		t.Error("the log or the disk has the key or the text, want neither")
	}
}

func TestCustomerKeysNeedTLSAndKeysOfS3(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]forwardingOptions{
		"a client without TLS": {keys: keysOfS3, storeTLS: true},
		"a store without TLS":  {keys: keysOfS3, nodeTLS: true},
		"keys of the node":     {keys: keysOfNode, nodeTLS: true, storeTLS: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newForwarding(t, o, func(w http.ResponseWriter, r *http.Request) { serveText(w, r, "text") })
			for _, method := range []string{"GET", "HEAD", "PUT"} {
				f.expect(501, "", method, "", customerKeyField, customerKey)
			}
			if o.keys == keysOfS3 {
				f.expect(501, "", "GET", strings.ToLower(customerKeyField)+"="+customerKey)
				f.expect(501, "", "PUT", "", "X-Amz-Copy-Source", "b/l",
					"X-Amz-Copy-Source-Server-Side-Encryption-Customer-Key", customerKey)
			}
			if got := len(f.takeRequests()); got != 0 {
				t.Errorf("the store got %d requests, want none", got)
			}
		})
	}
}

func TestLinksWithVersion2GoToS3Uncached(t *testing.T) {
	t.Parallel()
	var version atomic.Int64
	keys := keysOfS3 + `, hooks: {request: [{when: "content_type == 'text/html'", deny: true}]}`
	f := newForwarding(t, forwardingOptions{keys: keys}, func(w http.ResponseWriter, r *http.Request) {
		if key := r.URL.Query().Get("AWSAccessKeyId"); key != "" && key != aliceKey {
			refuseWith(w, 403, "InvalidAccessKeyId", "")
			return
		}
		if r.Method == http.MethodPut {
			version.Add(1)
		}
		serveText(w, r, fmt.Sprint("version ", version.Load()))
	})
	link := linkV2("GET")
	f.expect(200, "version 0", "GET", link)
	f.expect(200, "version 0", "GET", "") // this one fills the cache
	f.takeRequests()
	f.expect(200, "version 0", "GET", link)
	f.expect(200, "version 0", "GET", link+"&utm_source=mail")
	f.expect(206, "sion", "GET", link, "Range", "bytes=3-6")
	f.expect(400, "", "GET", link+"&retention")
	f.expect(400, "", "GET", strings.Replace(link, aliceKey, "", 1))
	f.expect(403, "", "PUT", linkV2("PUT")+"&content-type=text%2Fhtml")
	var ranges []string
	for _, r := range f.takeRequests() {
		if r.URL.RawQuery == link {
			ranges = append(ranges, r.Header.Get("Range"))
		} else if !strings.Contains(r.URL.RawQuery, "PROBE") {
			t.Errorf("the store got %s %s, want only the link", r.Method, r.URL)
		}
	}
	if got, want := strings.Join(ranges, ","), ",,bytes=3-6"; got != want {
		t.Errorf("the store got the ranges %q, want %q", got, want)
	}
	f.expect(403, "", "GET", strings.Replace(link, aliceKey, "OTHER", 1))

	alice := sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret}
	remembered := alice.PresignURL("GET", "http://"+realS3Name+"/b/k", time.Hour).RawQuery
	f.expect(200, "version 0", "GET", remembered)
	f.expect(200, "", "PUT", linkV2("PUT"))
	f.expect(200, "version 1", "GET", remembered) // only a purge ends its permission this soon
}

// TestLinksWithVersion2AreNeverAnonymous uses stores that ignore such a signature.
func TestLinksWithVersion2AreNeverAnonymous(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]http.HandlerFunc{
		"the node's address may read": func(w http.ResponseWriter, r *http.Request) { serveText(w, r, "text") },
		"it may only write":           func(w http.ResponseWriter, _ *http.Request) { refuseWith(w, 403, "AccessDenied", "") },
		"there is no object":          func(w http.ResponseWriter, _ *http.Request) { refuseWith(w, 404, "NoSuchKey", "") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newForwarding(t, forwardingOptions{keys: keysOfS3}, read)
			for _, method := range []string{"GET", "HEAD", "PUT", "DELETE"} {
				f.expect(400, "", method, linkV2(method))
			}
			for _, r := range f.takeRequests() {
				if strings.Contains(r.URL.RawQuery, aliceKey) {
					t.Errorf("the store got the client's %s, want only probes", r.Method)
				}
			}
		})
	}
}

func TestLinksKeepTheParametersThatTheBucketReads(t *testing.T) {
	t.Parallel()
	for feature, parameters := range map[string][]string{
		"images: {enabled: true}": {"w=100", "info"},
		"video: {enabled: true}":  {"hls", "poster=1"},
		`transforms: {shout: {url: "http://127.0.0.1:1/", version: "1"}}`: {"transform=shout"},
		`hooks: {request: [{when: "'preview' in query", deny: true}]}`:    {"preview=1"},
	} {
		t.Run(parameters[0], func(t *testing.T) {
			o := forwardingOptions{keys: keysOfNode + ", " + feature}
			f := newForwarding(t, o, func(w http.ResponseWriter, r *http.Request) { serveText(w, r, "text") })
			f.expect(200, "text", "GET", linkV2("GET")+"&utm_source=mail")
			f.expect(200, "", "PUT", linkV2("PUT")+"&Cache-Control=no-cache")
			for _, parameter := range append(parameters, "retention", "If-Match=a") {
				f.expect(400, "", "GET", linkV2("GET")+"&"+parameter)
			}
		})
	}
}

// TestForwardedResponsesStream has the store wait until the client has the first bytes.
func TestForwardedResponsesStream(t *testing.T) {
	t.Parallel()
	const first = "  first"
	rest := strings.Repeat("0123456789", 700_000)
	for name, o := range map[string]forwardingOptions{
		"auth.s3": {keys: keysOfS3}, "TLS": {keys: keysOfS3, nodeTLS: true}, "HTTP/2": {keys: keysOfS3, nodeTLS: true, http2: true},
		"passthrough": {keys: keysOfNode + ", passthrough: all"},
	} {
		t.Run(name, func(t *testing.T) {
			endings := make(chan string)
			f := newForwarding(t, o, func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				if r.Header.Get("X-Amz-Meta-Length") == "known" {
					w.Header().Set("Content-Length", strconv.Itoa(len(first+rest)))
				}
				_, _ = io.WriteString(w, first)
				w.(http.Flusher).Flush()
				switch <-endings {
				case "complete":
					_, _ = io.WriteString(w, rest)
				case "broken":
					panic(http.ErrAbortHandler)
				case "the client leaves":
					<-r.Context().Done()
				}
			})
			t.Cleanup(func() { close(endings) })
			for _, request := range [][3]string{{"POST", "select=&select-type=2", "<Select/>"}, {"GET", "torrent=", ""}} {
				for _, length := range []string{"known", "unknown"} {
					for _, ending := range []string{"complete", "broken", "the client leaves"} {
						res := f.open(request[0], request[1], request[2], "X-Amz-Meta-Length", length)
						start := make([]byte, len(first))
						if _, err := io.ReadFull(res.Body, start); err != nil || string(start) != first {
							t.Fatalf("%s: got %d %q, %v; want %q", request[0], res.StatusCode, start, err, first)
						}
						if endings <- ending; ending != "the client leaves" {
							got, err := io.ReadAll(res.Body)
							if isComplete := ending == "complete"; (err == nil) != isComplete || isComplete && string(got) != rest {
								t.Errorf("%s, %s length: got %d bytes and %v, want a %s body", request[0], length, len(got), err, ending)
							}
						}
						res.Body.Close()
					}
				}
			}
		})
	}
}

// TestForwardedResponsesHaveALengthInHTTP10 uses the protocol that nginx speaks to its backends by default.
func TestForwardedResponsesHaveALengthInHTTP10(t *testing.T) {
	t.Parallel()
	f := newForwarding(t, forwardingOptions{keys: keysOfS3}, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, "rows")
		w.(http.Flusher).Flush()
		if r.Header.Get("X-Amz-Meta-Ending") == "broken" {
			panic(http.ErrAbortHandler)
		}
	})
	for method, query := range map[string]string{"POST": "select=&select-type=2", "GET": "torrent="} {
		for ending, status := range map[string]int{"complete": http.StatusOK, "broken": http.StatusBadGateway} {
			r := httptest.NewRequestWithContext(t.Context(), method, "http://"+realS3Name+"/b/k?"+query, nil)
			r.Header.Set("X-Amz-Meta-Ending", ending)
			sigtest.Signer{AccessKey: aliceKey, Secret: aliceSecret}.Sign(r)
			conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", f.Address(0))
			testkit.Must(t, err)
			t.Cleanup(func() { conn.Close() })
			fmt.Fprintf(conn, "%s %s HTTP/1.0\r\nHost: %s\r\nContent-Length: 0\r\n", method, r.URL.RequestURI(), r.Host)
			testkit.Must(t, r.Header.Write(conn))
			fmt.Fprint(conn, "\r\n")
			res, err := http.ReadResponse(bufio.NewReader(conn), r)
			testkit.Must(t, err)
			if res.Body.Close(); res.StatusCode != status || res.ContentLength < 0 {
				t.Errorf("%s, %s: got %d with the length %d, want %d with a length", method, ending, res.StatusCode, res.ContentLength, status)
			}
		}
	}
}

// TestCheckedResponsesDoNotStream hides names, so the node must see whether a response is a list.
func TestCheckedResponsesDoNotStream(t *testing.T) {
	t.Parallel()
	documents := map[string]string{
		"acl": "<AccessControlPolicy/>", "torrent": "<ListBucketResult></ListBucketResult>", "retention": strings.Repeat("a", 5*mib),
	}
	keys := keysOfS3 + `, hooks: {request: [{match: "secret/*", deny: true, hide: true}]}`
	f := newForwarding(t, forwardingOptions{keys: keys}, func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush() // so that it has no length
		_, _ = io.WriteString(w, documents[strings.TrimSuffix(r.URL.RawQuery, "=")])
	})
	f.expect(200, documents["acl"], "GET", "acl=")
	f.expect(501, "", "GET", "torrent=")
	f.expect(502, "", "GET", "retention=")
}
