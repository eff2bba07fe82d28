package watermark

import (
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
)

// site is an https server with a logo, and a clock for its clients.
type site struct {
	*httptest.Server
	logo     atomic.Pointer[string]
	requests atomic.Int64
	now      time.Time
}

func newSite(t *testing.T) *site {
	s := &site{now: time.Now()}
	s.logo.Store(new("first"))
	plain := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		switch r.URL.Path {
		case "/logo":
			_, _ = w.Write([]byte(*s.logo.Load()))
		case "/large":
			_, _ = w.Write(make([]byte, maxImageBytes+1))
		case "/moved":
			http.Redirect(w, r, "/logo", http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/plain":
			http.Redirect(w, r, plain.URL, http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(plain.Close)
	t.Cleanup(s.Close)
	return s
}

func (s *site) newWeb() *Web {
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return NewWeb(WebOptions{Roots: roots, Now: func() time.Time { return s.now }})
}

func TestImagesAreKeptBriefly(t *testing.T) {
	s := newSite(t)
	web, key := s.newWeb(), webKey{url: s.URL + "/logo"}
	first := web.get(t.Context(), key)
	s.logo.Store(new("second"))
	if again := web.get(t.Context(), key); first.err != nil || string(again.data) != "first" || s.requests.Load() != 1 {
		t.Fatalf("%+v, then %+v, after %d requests", first, again, s.requests.Load())
	}
	newer := s.newWeb().get(t.Context(), key) // another node
	if data, err := web.read(t.Context(), key.url, newer.version); string(data) != "second" || err != nil {
		t.Errorf("the other node's version: %q, %v", data, err)
	}
	s.now = s.now.Add(keepImage + time.Second)
	if got := web.get(t.Context(), key); got.version != newer.version || got.version == first.version {
		t.Errorf("after a minute: %+v", got)
	}
	if data, err := web.read(t.Context(), key.url, first.version); !errors.Is(err, errChanged) {
		t.Errorf("a version that is gone: %q, %v", data, err)
	}
}

func TestFetchesAreGuarded(t *testing.T) {
	s := newSite(t)
	web := s.newWeb()
	for address, want := range map[string]string{
		s.URL + "/missing?token=hidden": "status 404", s.URL + "/large": "larger", s.URL + "/loop": "redirects",
		s.URL + "/plain": "leaves https", strings.Replace(s.URL, "https", "http", 1): "no https",
		strings.Replace(s.URL, "127.0.0.1", "0.0.0.0", 1): "refuse to connect", // it would reach the same server
	} {
		_, err := Images{Web: web}.Read(t.Context(), &Mark{Source: address, Version: "1"})
		refusal, ok := errors.AsType[*object.DeriveError](err)
		if !ok || refusal.Status != 503 || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v, want a 503 with %q", address, err, want)
		}
	}
	before := s.requests.Load()
	if web.get(t.Context(), webKey{url: s.URL + "/large"}); s.requests.Load() != before {
		t.Error("a failure was not remembered")
	}
	if file := web.get(t.Context(), webKey{url: s.URL + "/moved"}); string(file.data) != "first" {
		t.Errorf("a redirect: %+v", file)
	}
}
