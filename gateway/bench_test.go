package gateway_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"rookery/internal/auth/limit"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// hotNode answers every read with the same bytes from memory, like the hot set.
type hotNode struct {
	serve.Reader // Query is not called
	info         object.Info
	body         []byte
}

func (n *hotNode) Open(context.Context, *object.ReadRequest) (*object.Result, error) {
	body := &hotBody{}
	body.Reset(n.body)
	return &object.Result{
		Info: n.info, Body: body, Length: int64(len(n.body)), Source: object.SourceHot, Outcome: object.Hit, TTL: time.Minute,
	}, nil
}

type hotBody struct{ bytes.Reader }

func (*hotBody) Close() error { return nil }

func benchmarkSizes(b *testing.B, run func(b *testing.B, core *gatewaytest.Core)) {
	for _, size := range []int{4 << 10, 64 << 10, 1 << 20} {
		b.Run(strconv.Itoa(size>>10)+"K", func(b *testing.B) {
			node := &hotNode{body: make([]byte, size), info: object.Info{
				Size: int64(size), ETag: `"d41d8cd98f00b204e9800998ecf8427e"`, LastModified: gatewaytest.Modified, Validated: time.Now(),
				Header: []object.Field{
					{Name: "Content-Type", Value: "image/png"},
					{Name: "Cache-Control", Value: "max-age=60"},
					{Name: "X-Amz-Version-Id", Value: "1"},
				},
			}}
			core, err := gatewaytest.NewCore(gatewaytest.Options{
				Reader: node, Policy: serve.Policy{Routes: []serve.Route{{Bucket: "public", PathPrefix: "/public"}}},
			})
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(size))
			b.ReportAllocs()
			run(b, core)
		})
	}
}

// BenchmarkHitCore is a hit through the core without an engine.
func BenchmarkHitCore(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, core *gatewaytest.Core) {
		r := serve.Request{Method: "GET", Target: "/public/a/b/c.png", Host: "localhost", Header: http.Header{}}
		for b.Loop() {
			if err := core.Serve(b.Context(), &r).Send(b.Context(), io.Discard); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkHitHTTP is a hit over loopback: client, net/http and core in one.
func BenchmarkHitHTTP(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, core *gatewaytest.Core) {
		server := httptest.NewServer(core.Handler())
		defer server.Close()
		transport := &http.Transport{DisableCompression: true}
		defer transport.CloseIdleConnections()
		r := requestWith(b.Context(), b, server.URL+"/public/a/b/c.png")
		for b.Loop() {
			res, err := transport.RoundTrip(r)
			if err != nil {
				b.Fatal(err)
			}
			if _, err := io.Copy(io.Discard, res.Body); err != nil {
				b.Fatal(err)
			}
			res.Body.Close()
		}
	})
}

// nullWriter is a net/http response without a connection.
type nullWriter struct{ header http.Header }

func (n *nullWriter) Header() http.Header            { return n.header }
func (*nullWriter) Write(p []byte) (int, error)      { return len(p), nil }
func (*nullWriter) WriteHeader(int)                  {}
func (*nullWriter) SetWriteDeadline(time.Time) error { return nil }

// BenchmarkHitEngine is a hit through the core and its net/http engine, without the cost of net/http
// itself.
func BenchmarkHitEngine(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, core *gatewaytest.Core) {
		handler := core.Handler()
		r := httptest.NewRequest(http.MethodGet, "/public/a/b/c.png", nil)
		w := &nullWriter{header: http.Header{}}
		for b.Loop() {
			clear(w.header)
			handler.ServeHTTP(w, r)
		}
	})
}

// BenchmarkHitLimited is a hit of 4 KiB through the core, without limits and with all limits that apply to
// an anonymous client.
func BenchmarkHitLimited(b *testing.B) {
	most := limit.Rate{Requests: 1_000_000_000, Bytes: 1 << 50}
	all := limit.Rates{Total: most, PerAddress: most, PerSubject: most}
	for name, rates := range map[string]limit.Rates{"off": {}, "on": all} {
		b.Run(name, func(b *testing.B) {
			node := &hotNode{
				body: make([]byte, 4<<10), info: object.Info{Size: 4 << 10, ETag: `"e"`, LastModified: gatewaytest.Modified, Validated: time.Now()},
			}
			core, err := gatewaytest.NewCore(gatewaytest.Options{Reader: node, Policy: serve.Policy{
				Rates: rates, Routes: []serve.Route{{Bucket: "public", PathPrefix: "/public", Rates: rates}},
			}})
			if err != nil {
				b.Fatal(err)
			}
			r := serve.Request{
				Method: "GET", Target: "/public/a/b/c.png", Host: "localhost", Header: http.Header{}, Remote: "192.0.2.1:5000",
			}
			b.ReportAllocs()
			for b.Loop() {
				if err := core.Serve(b.Context(), &r).Send(b.Context(), io.Discard); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
