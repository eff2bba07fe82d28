package web

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// Option changes a request. The method Sign of a sigtest.Signer is one. A signature must follow the options that
// change what it covers.
type Option = func(*http.Request)

// All applies options in their order. Without any, it changes nothing.
func All(options ...Option) Option {
	return func(r *http.Request) {
		for _, change := range options {
			change(r)
		}
	}
}

// Header sets header fields, given as name, value, name, value.
func Header(fields ...string) Option {
	return func(r *http.Request) {
		for i := 0; i < len(fields); i += 2 {
			r.Header.Set(fields[i], fields[i+1])
		}
	}
}

// AddHeader is Header, but adds a line to a field that the request has already.
func AddHeader(fields ...string) Option {
	return func(r *http.Request) {
		for i := 0; i < len(fields); i += 2 {
			r.Header.Add(fields[i], fields[i+1])
		}
	}
}

// Fields returns a header with one line for each name and value.
func Fields(fields ...string) http.Header {
	r := &http.Request{Header: http.Header{}}
	AddHeader(fields...)(r)
	return r.Header
}

// Host sets the Host field. The request still goes to the address of its URL.
func Host(name string) Option { return func(r *http.Request) { r.Host = name } }

// Body sets the body and its length.
func Body[T string | []byte](content T) Option {
	return func(r *http.Request) {
		open := func() io.ReadCloser {
			if len(content) == 0 {
				return http.NoBody
			}
			if text, isText := any(content).(string); isText { // a large text must not be copied for each request
				return io.NopCloser(strings.NewReader(text))
			}
			return io.NopCloser(bytes.NewReader([]byte(content)))
		}
		r.Body, r.ContentLength = open(), int64(len(content))
		r.GetBody = func() (io.ReadCloser, error) { return open(), nil }
	}
}

// Bearer sends a token in the Authorization field.
func Bearer(token string) Option { return Header("Authorization", "Bearer "+token) }

// Claims are the claims of a JWT.
type Claims = map[string]any

// Token returns a JWT that is signed with HS256. It panics if JSON cannot encode the claims.
func Token(secret string, claims Claims) string {
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims(claims)).SignedString([]byte(secret))
	if err != nil {
		panic(err)
	}
	return text
}
