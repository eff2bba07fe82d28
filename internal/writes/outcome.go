package writes

import (
	"bytes"
	"encoding/xml"
	"errors"
	"net/http"
	"slices"

	"rookery/internal/object"
)

// isRefused reports whether S3 has changed nothing: it has refused the request, or has not received all of it. Stores
// answer 501 and 505 before they look at the signature.
func isRefused(err error) bool {
	if errors.Is(err, object.ErrUpload) || errors.Is(err, object.ErrNotBegun) {
		return true
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status < 500 || refused.Unsent || refused.Status == http.StatusNotImplemented ||
		refused.Status == http.StatusHTTPVersionNotSupported)
}

// isSlowDown reports whether S3 has throttled the request. It does not go on with such a request, though some stores
// have done a part of it by then.
func isSlowDown(err error) bool {
	failed, ok := errors.AsType[*object.OriginError](err)
	return ok && failed.Status == http.StatusServiceUnavailable && failed.Code == "SlowDown" &&
		!errors.Is(err, object.ErrAfter200)
}

// changedBy returns the names of the objects that a write has changed, according to S3's response. S3 answers
// DeleteObjects with a 200 even if the client may delete nothing, and lists the refusals in it.
func changedBy(req *object.Write, written *object.Written) []string {
	if written.Status == http.StatusNotModified {
		return nil
	}
	var result struct {
		XMLName xml.Name                     `xml:"DeleteResult"`
		Errors  []struct{ Key, Code string } `xml:"Error"`
	}
	mayHaveErrors := bytes.Contains(written.Document, []byte("Error")) // much cheaper than parsing
	if req.Key.Name != "" || !mayHaveErrors || xml.Unmarshal(written.Document, &result) != nil {
		return req.Changes
	}
	refusals, all := map[string]int{}, 0 // a name is there once for each of its versions
	for _, e := range result.Errors {
		if e.Code != "InternalError" {
			refusals[e.Key]++
			all++
		}
	}
	if all >= len(req.Changes) { // also if the store spells the names in another way
		return nil
	}
	return slices.DeleteFunc(slices.Clone(req.Changes), func(name string) bool {
		refusals[name]--
		return refusals[name] >= 0
	})
}
