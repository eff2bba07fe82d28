package gateway_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/testkit/gatewaytest"
)

// holdParts adds an object with three parts of 4000, 4000 and 2000 bytes, and the infos of its parts.
func holdParts(f *gatewaytest.Gateway, version string) *gatewaytest.Object {
	whole := f.Node.Hold(gatewaytest.Key("m"), version, 10_000)
	for i, contentRange := range []string{"bytes 0-3999/10000", "bytes 4000-7999/10000", "bytes 8000-9999/10000"} {
		k := gatewaytest.Key("m")
		k.Part = i + 1
		part := f.Node.Hold(k, version, []int64{4000, 4000, 2000}[i])
		part.Result.Info.Header = append(part.Result.Info.Header, object.Field{Name: "Content-Range", Value: contentRange},
			object.Field{Name: "X-Amz-Mp-Parts-Count", Value: "3"})
	}
	return whole
}

func TestPartsOfAnUpload(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	whole := holdParts(f, "v1")
	for _, c := range []struct {
		part, contentRange, length string
		from                       int64
	}{{"1", "bytes 0-3999/10000", "4000", 0}, {"3", "bytes 8000-9999/10000", "2000", 8000}} {
		got := f.Do("GET", "/public/m?partNumber="+c.part)
		h := got.Header
		if got.Status != 206 || h.Get("Content-Range") != c.contentRange || h.Get("Content-Length") != c.length ||
			h.Get("X-Amz-Mp-Parts-Count") != "3" || h.Get("Etag") != `"v1"` {
			t.Errorf("part %s: %d %v", c.part, got.Status, h)
		}
		if err := whole.Pattern.Check(got.Body, c.from); err != nil {
			t.Error(err)
		}
		head := f.Do("HEAD", "/public/m?partNumber="+c.part)
		sameHeaders(t, h, head.Header)
		if head.Status != 206 {
			t.Errorf("HEAD: %d", head.Status)
		}
	}
	f.Node.Forget()
	if got := f.Do("GET", "/public/m?partNumber=2", "If-None-Match", `"v1"`); got.Status != 304 ||
		opensOf(f.Node.ReadRequests()) != "hh" { // the infos of the part and of the object
		t.Errorf("%d after %q", got.Status, opensOf(f.Node.ReadRequests()))
	}
	if got := f.Do("GET", "/public/m?partNumber=2", "If-Match", `"v2"`); got.Status != 412 {
		t.Error(got.Status)
	}
	if got := f.Do("GET", "/public/m?partNumber=2", "Range", "bytes=0-1"); got.Status != 400 ||
		!strings.Contains(string(got.Body), "<Code>InvalidRequest</Code>") {
		t.Errorf("with a Range: %d %s", got.Status, got.Body)
	}
}

// The part's info and the object's bytes must be of the same version.
func TestAPartOfAnotherVersion(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	holdParts(f, "old")
	whole := f.Node.Hold(gatewaytest.Key("m"), "new", 10_000)
	revalidations := 0
	f.Node.Before = func(_ int, req *object.ReadRequest) {
		if req.CacheControl == nil || !req.CacheControl.NoCache {
			return
		}
		if revalidations++; revalidations == 1 { // the part's info is requested again
			whole = holdParts(f, "new")
		}
	}
	got := f.Do("GET", "/public/m?partNumber=2")
	if err := whole.Pattern.Check(got.Body, 4000); err != nil || got.Status != 206 || revalidations != 2 {
		t.Errorf("%d after %d revalidations: %v", got.Status, revalidations, err)
	}
	f.Node.Before = nil
	f.Node.Hold(gatewaytest.Key("m"), "newest", 10_000)
	if got := f.Do("GET", "/public/m?partNumber=2"); got.Status != 503 || !bytes.Contains(got.Body, []byte("changing")) {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}

// Ceph answers a read of a part with the ETag of the part's bytes.
func TestAPartWithAnETagOfItsOwn(t *testing.T) {
	nothing := func(*object.Info) {}
	for name, c := range map[string]struct {
		part, whole string             // the ETags
		change      func(*object.Info) // the object's
		ifMatch     string
		status      int
	}{
		"its own":                  {"own", "all-3", nothing, "*", 206},
		"If-Match of the part":     {"own", "all-3", nothing, `"own"`, 206},
		"If-Match of the object":   {"own", "all-3", nothing, `"all-3"`, 206},
		"If-Match of neither":      {"own", "all-3", nothing, `"other"`, 412},
		"another upload's":         {"old-3", "all-3", nothing, "*", 503},
		"an object without parts":  {"own", "all", nothing, "*", 503},
		"another size":             {"own", "all-3", func(i *object.Info) { i.Size++ }, "*", 503},
		"another date":             {"own", "all-3", func(i *object.Info) { i.LastModified = gatewaytest.Validated }, "*", 503},
		"the object's, other date": {"all-3", "all-3", func(i *object.Info) { i.LastModified = time.Time{} }, "*", 206},
		"another version id": {"own", "all-3", func(i *object.Info) {
			i.Header = []object.Field{{Name: "X-Amz-Version-Id", Value: "2"}}
		}, "*", 503},
	} {
		f := gatewaytest.Start(t, nil)
		holdParts(f, c.part)
		whole := f.Node.Hold(gatewaytest.Key("m"), c.whole, 10_000)
		c.change(&whole.Result.Info)
		for _, method := range []string{"GET", "HEAD"} {
			got := f.Do(method, "/public/m?partNumber=2", "If-Match", c.ifMatch)
			if got.Status != c.status {
				t.Errorf("%s, %s: %d, want %d", method, name, got.Status, c.status)
			}
			if err := whole.Pattern.Check(got.Body, 4000); got.Status == 206 &&
				(err != nil || got.Header.Get("Etag") != `"`+c.part+`"` || got.Header.Get("Content-Length") != "4000") {
				t.Errorf("%s, %s: %v: %v", method, name, got.Header, err)
			}
		}
	}
}

func TestResponseOverrides(t *testing.T) {
	const query = "?response-content-type=text%2Fplain%3B+charset%3Dutf-8&response-content-disposition=attachment&response-expires=0"
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(true, []auth.Scheme{gatewaytest.NameScheme{}}, nil)
	})
	h := f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	h.Result.Info.Header = []object.Field{
		{Name: "Content-Type", Value: "text/html"}, {Name: "Expires", Value: "x"}, {Name: "Expires", Value: "y"},
	}
	want := http.Header{"Content-Type": {"text/plain; charset=utf-8"}, "Content-Disposition": {"attachment"}, "Expires": {"0"}}
	for _, c := range []struct {
		method string
		header []string
		status int
	}{{"GET", nil, 200}, {"HEAD", nil, 200}, {"GET", []string{"Range", "bytes=0-3"}, 206}} {
		got := f.Do(c.method, "/public/o"+query, append(c.header, "X-Name", "ann")...)
		for name, values := range want {
			if strings.Join(got.Header.Values(name), "|") != values[0] || got.Status != c.status {
				t.Errorf("%s: %d, %s %q", c.method, got.Status, name, got.Header.Values(name))
			}
		}
	}
	if got := f.Do("GET", "/public/o"+query, "If-None-Match", "*", "X-Name", "ann"); got.Status != 304 || got.Header.Get("Expires") != "x" {
		t.Errorf("%d %v", got.Status, got.Header)
	}
	if got := f.Do("GET", "/public/o", "X-Name", "ann"); got.Header.Get("Content-Type") != "text/html" {
		t.Error("an override affected another request")
	}
	if got := f.Do("GET", "/public/o"+query); got.Status != 400 || !strings.Contains(string(got.Body), "<Code>InvalidRequest</Code>") {
		t.Errorf("anonymous: %d %s", got.Status, got.Body)
	}
}
