package hub

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/serve"
)

// The limits of paths-info.
const (
	maxFormBytes = 128 << 10
	// maxPaths applies if the paths do not fit into one object's name, and each needs a request to the Hub.
	maxPaths = 100
	// maxAnswerBytes bounds the memory of a request. An entry has less than 2 KiB.
	maxAnswerBytes = 1 << 20
	// smallAnswerBytes is the size up to which an answer holds only its own memory, and not that of the largest one.
	smallAnswerBytes = 16 << 10
)

// pathsInfo answers a POST with the entries of some paths.
func (q *request) pathsInfo(ctx context.Context, in *inner) error {
	form, err := readForm(q.x)
	if err != nil {
		return err
	}
	if err := badRoute(q.sent.SetParameters(form)); err != nil {
		return err
	}
	if err := q.resolve(ctx, in); err != nil {
		return err
	}
	names, err := split(q.atCommit())
	if err != nil {
		return err
	}
	var lists []string
	list := boundedBuffer{ctx: ctx, limits: q.x.Limits()}
	for _, name := range names {
		list.text = list.text[:0]
		if _, err := in.read(ctx, name, &list); err != nil {
			return cmp.Or(list.err, err)
		}
		if entries := elementsOf(list.text); entries != "" {
			lists = append(lists, entries)
		}
	}
	q.respond(jsonType, "["+strings.Join(lists, ",")+"]", object.Field{Name: commitField, Value: q.commit})
	return nil
}

// elementsOf returns the text between the brackets of a valid JSON array.
func elementsOf(array []byte) string {
	array = bytes.TrimPrefix(bytes.TrimSpace(array), []byte("["))
	return string(bytes.TrimSpace(bytes.TrimSuffix(array, []byte("]"))))
}

// split returns the name itself if it is short enough, and otherwise one for each of its paths.
func split(name hubname.Name) ([]hubname.Name, error) {
	if len(name.String()) <= object.MaxNameBytes {
		return []hubname.Name{name}, nil
	}
	form := name.Parameters()
	paths := form["paths"]
	if len(paths) > maxPaths {
		return nil, badRequest(http.StatusBadRequest, fmt.Sprintf("paths-info takes at most %d paths", maxPaths))
	}
	names := make([]hubname.Name, len(paths))
	for i, path := range paths {
		form.Set("paths", path)
		names[i], names[i].Query = name, form.Encode()
	}
	return names, nil
}

// readForm reads the parameters in the request's body: a form from Python, or JSON from JavaScript.
func readForm(x *serve.Exchange) (url.Values, error) {
	r := &x.Request
	var body []byte
	var err error
	if r.BodyBytes != 0 && r.BodyBytes <= maxFormBytes {
		body, err = io.ReadAll(io.LimitReader(r.Body, maxFormBytes+1))
	}
	switch {
	case r.BodyBytes > maxFormBytes || len(body) > maxFormBytes:
		return nil, badRequest(http.StatusRequestEntityTooLarge, "the body of paths-info has at most 128 KiB")
	case err != nil:
		return nil, badRequest(http.StatusBadRequest, "the body is incomplete")
	}
	x.KeepAlive = true
	var form url.Values
	if mediaType, _, _ := mime.ParseMediaType(r.First("Content-Type")); mediaType == "application/json" {
		form, err = formOfJSON(body)
	} else {
		form, err = url.ParseQuery(string(body))
	}
	if err != nil {
		return nil, badRequest(http.StatusBadRequest, "the body is neither a form nor JSON with paths and expand")
	}
	return form, nil
}

func formOfJSON(body []byte) (url.Values, error) {
	var given struct {
		Paths  oneOrMore
		Expand bool
	}
	err := json.Unmarshal(bytes.TrimPrefix(body, []byte("\ufeff")), &given)
	return url.Values{"paths": given.Paths, "expand": {strconv.FormatBool(given.Expand)}}, err
}

// oneOrMore is a list of texts in JSON, or a single one.
type oneOrMore []string

// UnmarshalJSON implements json.Unmarshaler.
func (o *oneOrMore) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return json.Unmarshal(text, (*[]string)(o))
}

// boundedBuffer gets the parts of an answer, and holds memory for them and for two copies.
type boundedBuffer struct {
	ctx    context.Context
	limits *serve.Limits
	text   []byte // of the last part
	total  int64  // bytes of all parts
	err    error  // for the client
}

func (b *boundedBuffer) Write(p []byte) (int, error) {
	switch b.total += int64(len(p)); {
	case b.total > maxAnswerBytes:
		b.err = badRequest(http.StatusBadRequest, "the answer would be larger than 1 MiB: ask for fewer paths")
	case b.total > smallAnswerBytes: // requests that grow in many steps could all wait for each other
		b.err = b.limits.Hold(b.ctx, 3*maxAnswerBytes)
	default:
		b.err = b.limits.Hold(b.ctx, 3*b.total)
	}
	if b.err != nil {
		return 0, b.err
	}
	b.text = append(b.text, p...)
	return len(p), nil
}
