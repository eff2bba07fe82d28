package graphql

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// request has the parameters of one operation (GraphQL over HTTP, "Request Parameters").
type request struct {
	Query         string         `json:"query"`
	OperationName string         `json:"operationName"`
	Variables     map[string]any `json:"variables"`
	Extensions    map[string]any `json:"extensions"` // only its type is checked
}

var (
	errMethod = &s3api.Error{
		Status: http.StatusMethodNotAllowed, Code: "MethodNotAllowed", Message: "Use GET or POST.",
		Header: []object.Field{{Name: "Allow", Value: "GET, POST"}},
	}
	errMediaType = &s3api.Error{
		Status: http.StatusUnsupportedMediaType, Code: "UnsupportedMediaType",
		Message: "The body must be application/json in UTF-8.",
	}
	errBodyTooLarge = &s3api.Error{
		Status: http.StatusRequestEntityTooLarge, Code: "EntityTooLarge", Message: "A request has at most 64 KiB.",
	}
	errBatch = badRequest("Batches are not supported: send one operation for each request.")
)

// unsignedOperation is the reason in the audit log for a signature that does not cover the operation.
const unsignedOperation = "unsigned_operation"

func badRequest(message string) *s3api.Error {
	return &s3api.Error{Status: http.StatusBadRequest, Code: "InvalidRequest", Message: message}
}

// readRequest reads the operation from the query of a GET or the body of a POST.
//
// A signature must cover the operation. A presigned URL is refused even then: it is made to be passed on, and its
// holder would get lists, and URLs that outlast it.
func readRequest(x *serve.Exchange, who *auth.Identity) (*request, error) {
	if auth.IsLink(x.Request.Target, who) {
		return nil, x.Access().Deny(&auth.Denied{Reason: unsignedOperation, Who: who})
	}
	if x.Request.Method == http.MethodGet {
		return parseQuery(x.Target.Query)
	}
	body, err := readBody(&x.Request)
	if err != nil {
		return nil, err
	}
	x.KeepAlive = true
	if who.SignsQuery() {
		if sum := sha256.Sum256(body); x.Request.List("X-Amz-Content-Sha256") != hex.EncodeToString(sum[:]) {
			return nil, x.Access().Deny(&auth.Denied{Reason: unsignedOperation, Who: who})
		}
	}
	return parseBody(bytes.TrimPrefix(body, []byte("\ufeff"))) // as an editor may have saved it (RFC 8259 §8.1)
}

func readBody(r *serve.Request) ([]byte, error) {
	mediaType, parameters, err := mime.ParseMediaType(r.List("Content-Type"))
	charset := parameters["charset"]
	switch {
	case err != nil, mediaType != jsonType, charset != "" && !strings.EqualFold(charset, "utf-8"):
		return nil, errMediaType
	case r.BodyBytes > maxBodyBytes:
		return nil, errBodyTooLarge
	case r.BodyBytes == 0:
		return nil, nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1))
	switch {
	case err != nil:
		return nil, badRequest("The body is incomplete.")
	case len(body) > maxBodyBytes:
		return nil, errBodyTooLarge
	}
	return body, nil
}

func parseBody(body []byte) (*request, error) {
	r := new(request)
	switch {
	case strings.HasPrefix(strings.TrimSpace(string(body)), "["):
		return nil, errBatch
	case !utf8.Valid(body), json.Unmarshal(body, r) != nil:
		return nil, badRequest("The body must be a JSON object with query, operationName, variables and extensions.")
	}
	return r, r.check()
}

func parseQuery(query string) (*request, error) {
	if len(query) > maxBodyBytes {
		return nil, errBodyTooLarge
	}
	r := new(request)
	for p := range s3api.Parameters(query) {
		value, ok := p.Value()
		switch p.Name {
		case "query":
			r.Query = value
		case "operationName":
			r.OperationName = value
		case "variables":
			ok = ok && (value == "" || json.Unmarshal([]byte(value), &r.Variables) == nil)
		case "extensions":
			ok = ok && (value == "" || json.Unmarshal([]byte(value), &r.Extensions) == nil)
		default:
			continue
		}
		if !ok {
			return nil, badRequest("The parameter " + p.Name + " is malformed.")
		}
	}
	return r, r.check()
}

// maxVariableBytes is the length of the longest continuation token.
const maxVariableBytes = 8 << 10

// check refuses a request without a query. It also bounds the variables, which the library repeats in its errors.
func (r *request) check() error {
	if r.Query == "" {
		return badRequest("The parameter query is missing.")
	}
	r.Extensions = nil
	for name, value := range r.Variables {
		switch value := value.(type) {
		case []any, map[string]any: // no argument takes one, so its content does not matter
			r.Variables[name] = map[string]any{}
		case string:
			if len(value) > maxVariableBytes {
				return badRequest("A variable has at most 8 KiB.")
			}
		}
	}
	return nil
}
