package freshness

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/web"
)

// read is one request of a client.
type read struct {
	file     *file
	client   readers.Kind
	node     string
	method   string
	from, to int64  // the range; to is 0 for none
	etag     string // for If-None-Match; "" for none
}

func (x read) String() string {
	return fmt.Sprintf("%s %s %d-%d %s at %s", x.method, x.file.key.Name, x.from, x.to, x.client, x.node)
}

// keepReading sends a client's reads. It remembers ETags, as a browser does.
func (w *world) keepReading(ctx context.Context, r *rand.Rand, client readers.Kind) {
	etags := map[*file]string{}
	for pause.For(ctx, upTo(r, period/4)) == nil {
		x := read{file: pick(r, w.files...), client: client, node: pick(r, nodeIPs...), method: http.MethodGet}
		switch dice := r.IntN(6); {
		case dice == 0:
			x.method = http.MethodHead
		case dice == 1 || x.file.size == largest:
			x.from = pick(r, 0, x.file.size-50)
			x.to = x.from + 50
		case dice == 2:
			x.etag = etags[x.file]
		}
		etags[x.file] = w.read(x)
	}
}

// read sends a request, checks the response, and returns its ETag.
func (w *world) read(x read) (etag string) {
	began, invoked := time.Now(), w.record.Now()
	response, err := w.send(x)
	if err != nil {
		w.fail("%v: got the error %v, want a response", x, err)
		return ""
	}
	defer response.Body.Close()
	status, etag := response.StatusCode, response.Header.Get("ETag")
	v, number, isKnown := x.file.find(etag)
	what := fmt.Sprintf("%v: status %d, X-Cache %q", x, status, response.Header.Get("X-Cache"))
	switch isAbsent := status == http.StatusNotFound; {
	case status >= http.StatusInternalServerError:
		w.count(failed)
		return ""
	case !isKnown || isAbsent != (etag == ""):
		w.fail("%s: got the ETag %q, want a version of the object or a 404", what, etag)
		return ""
	case isAbsent:
		number = 0
	case status == http.StatusNotModified:
		w.count(notModified)
	}
	w.record.Get(history.Get{
		Key: x.file.key, Version: number, IsConfirmed: true, Via: what, Invoked: invoked, Completed: w.record.Now(),
	})
	w.checkAge(what, v, began)
	// An overwrite or an outage may cut the body, but the bytes so far must be right.
	if body, _ := io.ReadAll(response.Body); etag != "" {
		if err := v.content.Check(body, x.from); err != nil {
			w.fail("%s: %v", what, err)
		}
	}
	return etag
}

func (w *world) send(x read) (*http.Response, error) {
	request, err := web.NewRequest(w.t.Context(), x.method, "http://"+x.node+":8080/"+bucket+"/"+x.file.key.Name)
	if err != nil {
		return nil, err
	}
	if x.to > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", x.from, x.to-1))
	}
	if x.etag != "" {
		request.Header.Set("If-None-Match", x.etag)
	}
	x.client.Authorize(request, signer)
	return w.transport.RoundTrip(request)
}

// checkAge checks that S3 still had a version, or lacked the object, at most the TTL before a read began.
func (w *world) checkAge(what string, v version, began time.Time) {
	isAbsent, isCurrent := v.meta.ETag == "", v.replaced.IsZero() || !v.replaced.Before(began)
	switch age := began.Sub(v.replaced); {
	case isCurrent && isAbsent:
		w.count(current404)
	case isCurrent:
		w.count("current objects")
	case age > w.ttl:
		w.fail("%s: got what S3 had replaced %v before, want at most %v. Its header: %v",
			what, age, w.ttl, v.meta.Header)
	case isAbsent:
		w.count(outdated404)
	default:
		w.count(outdatedObject)
	}
}
