package s3client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/object"
)

// isLeftOut reports whether a header field is left out of Info.Header. That is true of fields that Info stores
// separately, fields that describe the server or a single response, and hop-by-hop fields (RFC 9110 §7.6.1). All other
// fields are kept, because the cache may derive an object's tags from them. The gateway passes only known fields to
// clients.
func isLeftOut(name string) bool {
	switch name {
	case "Content-Length", "Content-Range", "Accept-Ranges", "Etag", "Last-Modified", "Age",
		"Date", "Server", "Via", "Alt-Svc", "Set-Cookie", "Strict-Transport-Security", "X-Amz-Request-Id", "X-Amz-Id-2",
		"Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Proxy-Authentication-Info",
		"Te", "Trailer", "Transfer-Encoding", "Upgrade":
		return true
	}
	return strings.HasPrefix(name, "Access-Control-")
}

// newInfo creates an object's info (its size and headers) from a 200 response. It sorts the headers by name, because
// net/http does not preserve the order in which the origin sent different fields.
func newInfo(res *response, sent time.Time) *object.Info {
	info := &object.Info{
		Size:         res.ContentLength,
		ETag:         res.Header.Get("Etag"),
		LastModified: lastModified(res.Header),
		Validated:    sent,
	}
	if info.Strong() {
		info.Version = object.VersionOf(info.ETag, info.Size)
	} else {
		info.Version = object.OnlyVersion()
	}
	fields := make([]object.Field, 0, 16) // on the stack, so that the Info gets a slice of the exact size
	if date := res.Header.Get("Date"); res.Header.Get("Expires") != "" && date != "" && !hasControl(date) {
		fields = append(fields, object.Field{Name: "Date", Value: date}) // Expires is relative to Date
	}
	hopByHop := []string{res.Header.Joined("Connection")}
	for _, f := range res.Header {
		if isLeftOut(f.Name) || httpguts.HeaderValuesContainsToken(hopByHop, f.Name) {
			continue
		}
		if value, keep := valueOf(f.Name, f.Value); keep {
			fields = append(fields, object.Field{Name: f.Name, Value: value})
		}
	}
	fields, info.Validated = applyAge(fields, res.Header, sent)
	info.Header = append(info.Header, fields...)
	slices.SortStableFunc(info.Header, func(a, b object.Field) int { return strings.Compare(a.Name, b.Name) })
	return info
}

// checkInfoSize returns an error if the origin's headers are too large to be stored or sent to another node.
func checkInfoSize(info *object.Info) error {
	if _, err := info.Append(make([]byte, 0, 512)); err != nil {
		return fmt.Errorf("%w: %w", object.ErrBroken, err)
	}
	return nil
}

// applyAge accounts for the Age header of a response that has come from another cache. It appends the Age to fields. It
// also returns the time from which freshness is measured: the time of the request minus the Age (RFC 9111 §4.2.3).
// applyAge uses only the first value of Age, and ignores an invalid value (§5.1).
func applyAge(fields []object.Field, h header, sent time.Time) ([]object.Field, time.Time) {
	first, _, _ := strings.Cut(h.Get("Age"), ",")
	age, ok := object.DeltaSeconds(strings.TrimSpace(first))
	if !ok || age == 0 {
		return fields, sent
	}
	return append(fields, object.Field{Name: "Age", Value: strconv.Itoa(int(age / time.Second))}), sent.Add(-age)
}

// renewedFields are the fields of a 304 that replace the cached entry's fields. These fields either control freshness,
// or can change at S3 without a new Last-Modified. The other fields of a 304 describe only that response.
var renewedFields = []string{
	"Cache-Control", "Cdn-Cache-Control", "Date", "Expires", "Vary",
	"X-Amz-Tagging-Count", "X-Amz-Replication-Status", "X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date",
	"X-Amz-Object-Lock-Legal-Hold", "X-Amz-Restore", "X-Amz-Expiration", "X-Amz-Storage-Class",
}

// notModified converts a 304 response into an *object.NotModified, which carries the header fields that the 304
// updates.
func notModified(h header, sent time.Time) error {
	e := &object.NotModified{
		ETag: h.Get("Etag"), LastModified: lastModified(h), VersionID: h.Get(object.VersionIDField),
	}
	for _, name := range renewedFields {
		for _, f := range h {
			if f.Name != name {
				continue
			}
			if v, keep := valueOf(name, f.Value); keep {
				e.Header = append(e.Header, object.Field{Name: name, Value: v})
			}
		}
	}
	e.Header, e.Validated = applyAge(e.Header, h, sent)
	return e
}

// valueOf returns a header value in the form in which an Info stores it, or false if the value must be dropped.
func valueOf(name, v string) (string, bool) {
	if name == "Vary" {
		if v = withoutCORS(v); v == "" {
			return "", false
		}
	}
	return v, !hasControl(v)
}

// withoutCORS removes the CORS request headers from a Vary value. These headers cannot affect a cached object: the
// node's requests to S3 have no Origin, and the gateway applies its own CORS rules to clients.
func withoutCORS(vary string) string {
	var kept []string
	for name := range strings.SplitSeq(vary, ",") {
		switch name = strings.TrimSpace(name); http.CanonicalHeaderKey(name) {
		case "", "Origin", "Access-Control-Request-Headers", "Access-Control-Request-Method":
			continue
		}
		kept = append(kept, name)
	}
	return strings.Join(kept, ", ")
}

// hasControl reports whether v contains a character that is not allowed in a field value (RFC 9110
// §5.5) and could end the line when the header is written again.
func hasControl(v string) bool {
	return strings.ContainsFunc(v, func(r rune) bool {
		isControl := r < ' ' || r == 0x7f
		return isControl && r != '\t'
	})
}

var errNoDate = errors.New("no date")

// parseDate parses an HTTP date. It falls back to http.ParseTime, which also accepts slightly malformed dates.
func parseDate(text string) (time.Time, error) {
	if text == "" { // the parsers would allocate an error for each layout
		return time.Time{}, errNoDate
	}
	if at, ok := object.ParseDate(text); ok {
		return at, nil
	}
	return http.ParseTime(text)
}

// lastModified returns the time in the Last-Modified header, or the zero time if the header is missing or invalid.
func lastModified(h header) time.Time {
	t, err := parseDate(h.Get("Last-Modified"))
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}
