package neighbours

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// client is one set of rights.
type client struct {
	name string
	// prepare adds the client's credentials or headers to a request.
	prepare func(w *world, r *http.Request) error
	// signsForAWS is for S3 clients, which get no compression and no rewrites.
	signsForAWS bool
	// inQuery says that the credentials are in the query, so that the links in a response may have them too.
	inQuery bool
	// isHeader is for a client without credentials that sends one header.
	isHeader bool
	// also is the client whose header this one sends beside its credentials; nil for none.
	also *client
}

func (c client) withoutCredentials() client {
	switch {
	case c.isHeader:
		return c
	case c.also != nil:
		return *c.also
	}
	return anonymous
}

// and returns the client that also sends the header of another.
func (c client) and(other client) client {
	first := c.prepare
	c.name, c.also = c.name+" with "+other.name, &other
	c.prepare = func(w *world, r *http.Request) error { return errors.Join(first(w, r), other.prepare(w, r)) }
	return c
}

var anonymous = client{name: "no credentials", prepare: func(*world, *http.Request) error { return nil }}

func sending(name, value string) client {
	return client{name: name + ": " + value, isHeader: true, prepare: func(_ *world, r *http.Request) error {
		r.Header.Set(name, value)
		return nil
	}}
}

// token returns a token with a subject, which is also its role. It expires in 2100, so it is the same in each run.
func token(subject string) string {
	return web.Token(secret, web.Claims{"exp": 4102444800, "aud": "rookery", "sub": subject, "role": subject})
}

func bearer(subject string) client {
	c := sending("Authorization", "Bearer "+token(subject))
	c.name, c.isHeader = "the token of "+subject, false
	return c
}

func cookie(subject string) client {
	c := sending("Cookie", "session="+token(subject))
	c.name, c.isHeader = "the cookie of "+subject, false
	return c
}

// certified is a client whose certificate a proxy forwards.
func certified(name string) client {
	return client{name: "the certificate of " + name, prepare: func(w *world, r *http.Request) error {
		r.Header.Set("Client-Cert", w.certificates[name])
		return nil
	}}
}

func signer(accessKey string) sigtest.Signer {
	return sigtest.Signer{AccessKey: accessKey, Secret: secret, Region: region}
}

func signedBy(accessKey string) client {
	return client{name: "signed by " + accessKey, signsForAWS: true, prepare: func(_ *world, r *http.Request) error {
		signer(accessKey).Sign(r)
		return nil
	}}
}

func presignedBy(accessKey string) client {
	return client{name: "presigned by " + accessKey, signsForAWS: true, inQuery: true, prepare: func(w *world, r *http.Request) error {
		s := signer(accessKey)
		s.At = w.started
		s.Presign(r, time.Hour)
		return nil
	}}
}

// signedURLs has a signed URL for each object and query.
var signedURLs = client{name: "signed URLs", inQuery: true, prepare: func(w *world, r *http.Request) (err error) {
	bucket, name, _ := strings.Cut(r.URL.Path[1:], "/")
	if name == "" {
		return nil
	}
	key := auth.SignedURLKey{ID: "web", Secret: []byte("url-" + secret)}
	r.URL.RawQuery, err = key.Sign(&auth.URLToSign{Bucket: bucket, Name: name, Query: r.URL.RawQuery, Expires: w.started.Add(time.Hour)})
	return err
}}

// preferences are the headers that any client may send, each with its values. "" leaves the header out.
var preferences = [][]string{
	{"Accept", "", "image/webp"},
	{"Accept-Encoding", "", "br", "gzip"},
	{"Origin", "", "https://app.test", "https://shop.test", "https://other.test"},
}
