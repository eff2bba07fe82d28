package s3client

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
)

// ours lists the header fields that are left out of Info.Header: fields that Info stores separately, fields that
// describe the server or a single response, and hop-by-hop fields (RFC 9110 §7.6.1). All other fields are kept, because
// the cache may derive an object's tags from them. The gateway passes only known fields to clients.
var ours = map[string]bool{
	"Content-Length": true, "Content-Range": true, "Accept-Ranges": true, "Etag": true, "Last-Modified": true,
	"Date": true, "Server": true, "Via": true, "Alt-Svc": true, "Set-Cookie": true,
	"Strict-Transport-Security": true, "X-Amz-Request-Id": true, "X-Amz-Id-2": true,
	"Connection": true, "Keep-Alive": true, "Proxy-Connection": true, "Proxy-Authenticate": true,
	"Proxy-Authentication-Info": true, "Te": true, "Trailer": true, "Transfer-Encoding": true, "Upgrade": true,
}

// newInfo creates an object's info (its size and headers) from a 200 response. It sorts the headers by name, because
// net/http does not preserve the order in which the origin sent different fields.
func newInfo(res *http.Response, sent time.Time) *object.Info {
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
	named := connectionNames(res.Header)
	if date := res.Header.Get("Date"); res.Header.Get("Expires") != "" && date != "" && !hasControl(date) {
		info.Header = append(info.Header, object.Field{Name: "Date", Value: date}) // Expires is relative to Date
	}
	for name, values := range res.Header {
		if name == "Age" || ours[name] || strings.HasPrefix(name, "Access-Control-") || slices.Contains(named, name) {
			continue
		}
		for _, v := range values {
			if v, keep := valueOf(name, v); keep {
				info.Header = append(info.Header, object.Field{Name: name, Value: v})
			}
		}
	}
	info.Header, info.Validated = aged(info.Header, res.Header, sent)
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

// aged accounts for the Age header of a response that has come from another cache. It appends the Age to fields. It
// also returns the time from which freshness is measured: the time of the request minus the Age (RFC 9111 §4.2.3). aged
// uses only the first value of Age, and ignores an invalid value (§5.1).
func aged(fields []object.Field, h http.Header, sent time.Time) ([]object.Field, time.Time) {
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
func notModified(h http.Header, sent time.Time) error {
	e := &object.NotModified{ETag: h.Get("Etag"), LastModified: lastModified(h)}
	for _, name := range renewedFields {
		for _, v := range h[name] {
			if v, keep := valueOf(name, v); keep {
				e.Header = append(e.Header, object.Field{Name: name, Value: v})
			}
		}
	}
	e.Header, e.Validated = aged(e.Header, h, sent)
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

// connectionNames returns the field names that the Connection header lists. These fields are hop-by-hop.
func connectionNames(h http.Header) []string {
	var names []string
	for _, v := range h.Values("Connection") {
		for name := range strings.SplitSeq(v, ",") {
			names = append(names, http.CanonicalHeaderKey(strings.TrimSpace(name)))
		}
	}
	return names
}

// hasControl reports whether v contains a character that is not allowed in a field value (RFC 9110
// §5.5) and could end the line when the header is written again.
func hasControl(v string) bool {
	return strings.ContainsFunc(v, func(r rune) bool {
		isControl := r < ' ' || r == 0x7f
		return isControl && r != '\t'
	})
}

// parseDate parses an HTTP date. It falls back to http.ParseTime, which also accepts slightly malformed dates.
func parseDate(text string) (time.Time, error) {
	if at, ok := object.ParseDate(text); ok {
		return at, nil
	}
	return http.ParseTime(text)
}

// lastModified returns the time in the Last-Modified header, or the zero time if the header is missing or invalid.
func lastModified(h http.Header) time.Time {
	t, err := parseDate(h.Get("Last-Modified"))
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}
