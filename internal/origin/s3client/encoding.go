package s3client

import (
	"net/http"
	"strings"
	"sync/atomic"

	"rookery/internal/object"
)

const acceptEncoding = "Accept-Encoding"

// These are the values that the node sends in Accept-Encoding.
const acceptGzip, acceptPlain = "gzip", "identity"

// front records how a front end, such as a proxy in front of S3, treats Accept-Encoding. S3 itself ignores that header,
// and returns objects as they were stored. Front ends differ. Proxies compress uncompressed objects if the request
// accepts gzip. Google decompresses objects stored as gzip if the request does not accept gzip. R2 does both. front is
// safe for concurrent use.
type front struct {
	// prefersPlain makes requests ask for "identity" instead of gzip. It is set if the latest comparison of both
	// encodings (see choose) found the stored bytes in the response to "identity".
	prefersPlain atomic.Bool
	// Some response headers suggest that a proxy has changed the body, and the node then repeats the request with the
	// other Accept-Encoding. These two flags record that such a hint was a false alarm, so that the node ignores the
	// hint afterwards. variesAnyway says that an object arrived unchanged despite Vary: Accept-Encoding. isVagueAnyway
	// says that a response lacked a length or a strong ETag with either Accept-Encoding.
	variesAnyway, isVagueAnyway atomic.Bool
}

func (f *front) encoding() string {
	if f.prefersPlain.Load() {
		return acceptPlain
	}
	return acceptGzip
}

// mayHaveChanged reports whether a front end may have compressed or decompressed the stored object.
func (f *front) mayHaveChanged(res *response, acceptsGzip bool) bool {
	switch {
	case res.StatusCode != http.StatusOK:
		return false
	case !acceptsGzip:
		if !isVague(res) {
			f.isVagueAnyway.Store(false)
		}
		return looksUnpacked(res) && !f.isVagueAnyway.Load()
	}
	return looksPacked(res) && (isVague(res) || !f.variesAnyway.Load())
}

// isVague reports whether a response lacks a length or a strong ETag, which suggests that a proxy in front of S3 has
// changed the body.
func isVague(res *response) bool {
	etag := res.Header.Get("Etag")
	return res.ContentLength < 0 || !object.StrongETag(etag) || strings.HasSuffix(etag, `-gzip"`)
}

// looksUnpacked reports whether a front end may have decompressed the response.
func looksUnpacked(res *response) bool {
	return res.Header.Get("Content-Encoding") == "" && isVague(res)
}

// looksPacked reports whether a front end may have compressed the response. Such a front end leaves at least one sign:
// it omits the length, changes the ETag as RFC 9110 §8.8.3.3 requires, or sends Vary: Accept-Encoding.
func looksPacked(res *response) bool {
	encoding := res.Header.Get("Content-Encoding")
	if encoding == "" || encoding == "identity" || res.Header.Get("X-Goog-Stored-Content-Encoding") != "" {
		return false
	}
	return isVague(res) || strings.Contains(strings.ToLower(res.Header.Joined("Vary")), "accept-encoding")
}

// retryWithOtherEncoding repeats a request with the opposite Accept-Encoding (gzip instead of identity, or the
// reverse), and returns the response that has the object's bytes as they are stored. Later requests use the encoding
// that has worked.
func (d *direct) retryWithOtherEncoding(r *read, at *target, first *response, acceptedGzip bool) (*response, error) {
	other := acceptGzip
	if acceptedGzip {
		other = acceptPlain
	}
	first.Body.Close()
	d.countRepeated(r)
	second, err := d.sendOnce(r, at, other)
	if err != nil || second.StatusCode >= http.StatusMultipleChoices {
		return second, err
	}
	plain, packed := first, second
	if acceptedGzip {
		plain, packed = second, first
	}
	if d.front.choose(plain, packed) == second {
		return second, nil
	}
	second.Body.Close()
	d.countRepeated(r)
	if acceptedGzip {
		return d.sendOnce(r, at, acceptGzip)
	}
	return d.sendOnce(r, at, acceptPlain)
}

// choose compares two responses for the same object, and returns the response that has the bytes as they are stored.
// plain answers a request that did not accept gzip, and packed answers a request that accepted gzip.
func (f *front) choose(plain, packed *response) *response {
	hasLostLength := plain.ContentLength < 0 && packed.ContentLength >= 0
	isUnpacked := looksUnpacked(plain) && (hasLostLength || !isVague(packed))
	f.prefersPlain.Store(!isUnpacked)
	if isUnpacked {
		f.variesAnyway.Store(looksPacked(packed))
		return packed
	}
	if looksUnpacked(plain) {
		f.isVagueAnyway.Store(true)
	}
	return plain
}
