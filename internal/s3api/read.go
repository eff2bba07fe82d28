package s3api

import (
	"strconv"
	"strings"

	"rookery/internal/object"
)

// readForObject parses the query of a read that the node answers. Unknown parameters are ignored, even malformed
// ones, since links to objects and pages collect all kinds of them.
func (o *Operation) readForObject(r *Request) {
	for p := range Parameters(r.Query) {
		switch err := o.readOne(p); {
		case err != nil:
			o.fail(err)
		case !IsOfRead(p.Name):
			o.HasUnknown = true
		}
	}
}

// readOne stores a parameter of GetObject. It changes nothing for an invalid parameter or another one.
func (o *Operation) readOne(p Parameter) *Error {
	switch field := overrideField(p.Name); {
	case p.Name == "versionId":
		version, _ := p.Value()
		if o.Version != "" || !isVersionID(version) {
			return errInvalidVersionID
		}
		o.Version = version
	case p.Name == "partNumber":
		text, _ := p.Value()
		part, ok := parsePart(text)
		if o.Part != 0 || !ok {
			return errInvalidPart
		}
		o.Part = part
	case field != "":
		value, ok := p.Value()
		if !ok || hasControl(value) {
			return errInvalidOverride
		}
		o.Overrides = append(o.Overrides, object.Field{Name: field, Value: value})
	}
	return nil
}

// IsOfRead reports whether S3 takes a GET with this parameter for GetObject.
func IsOfRead(name string) bool {
	return name == "" || name == "versionId" || name == "partNumber" || name == "x-id" ||
		IsAmz(name) || overrideField(name) != ""
}

// ParsePage returns the read of an object for a browser. A page's query belongs to the page, so only valid parameters
// of GetObject have an effect, and nothing in it is a fault.
func ParsePage(name, query string) Operation {
	o := ReadOf(name)
	for p := range Parameters(query) {
		_ = o.readOne(p)
	}
	return o
}

// IsAPIQuery reports whether a query has the form that S3 clients use, unlike "?location=berlin": a sub-resource
// without a value, the id of an upload, or a parameter of a list.
func IsAPIQuery(kind Kind, query string) bool {
	for p := range Parameters(query) {
		if isResource(p.Name) && (p.isFlag() || p.Name == "uploadId") || kind == ListObjects && isOfList(p.Name) {
			return true
		}
	}
	return false
}

// parsePart parses a part number: 1 to 10,000 (S3 API reference, "GetObject").
func parsePart(s string) (int, bool) {
	n, ok := SmallNumber(s)
	return n, ok && n >= 1 && n <= object.MaxPart
}

// SmallNumber parses 0 to 2,147,483,647, digits only; "" is 0.
func SmallNumber(s string) (int, bool) {
	if s == "" {
		return 0, true
	}
	n, err := strconv.ParseUint(s, 10, 31) // takes no sign
	return int(n), err == nil
}

// overrideField returns the header field that a response-* parameter replaces (S3 API reference,
// "GetObject"); "" for other parameters.
func overrideField(name string) string {
	switch name {
	case "response-cache-control":
		return "Cache-Control"
	case "response-content-disposition":
		return "Content-Disposition"
	case "response-content-encoding":
		return "Content-Encoding"
	case "response-content-language":
		return "Content-Language"
	case "response-content-type":
		return "Content-Type"
	case "response-expires":
		return "Expires"
	}
	return ""
}

// hasControl reports whether a value has characters that are not allowed in a header.
func hasControl(value string) bool {
	return strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// isVersionID accepts printable ASCII. S3's version ids are opaque, URL-ready and at most 1,024
// bytes long (S3 User Guide, "Retaining multiple versions of objects with S3 Versioning"); other S3
// servers use base64 and UUIDs. None has a ".." segment, which SeaweedFS would follow to another object.
func isVersionID(s string) bool {
	if s == "" || len(s) > object.MaxNameBytes || object.HasParent(s) {
		return false
	}
	for i := range len(s) {
		if s[i] <= ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}
