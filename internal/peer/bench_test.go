package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"rookery/internal/object"
)

// BenchmarkRoundTrip reads over an open connection, with both sides in one process. The
// owner's bytes are in memory or, for sendfile, in a file.
func BenchmarkRoundTrip(b *testing.B) {
	for _, size := range []struct {
		name  string
		bytes int64
	}{{"4KiB", 4 << 10}, {"64KiB", 64 << 10}, {"1MiB", 1 << 20}} {
		b.Run(size.name, func(b *testing.B) {
			o := testObject(size.bytes)
			info, data := infoOf(o), o.Bytes(0, size.bytes)
			file, err := newStoredObject(o)
			if err != nil {
				b.Fatal(err)
			}
			client, _ := startPair(b, func(context.Context, *object.ReadRequest) (*object.Result, error) {
				return &object.Result{
					Info: info, Length: size.bytes, Source: object.SourceHot, Outcome: object.Hit,
					Body: &storedBody{SectionReader: io.NewSectionReader(bytes.NewReader(data), 0, size.bytes), of: file},
				}, nil
			})
			req := &object.ReadRequest{Key: keyOf(o)}
			ctx, cancel := context.WithCancel(b.Context())
			defer cancel()
			buf := make([]byte, 128<<10) // as the gateway's
			b.SetBytes(size.bytes)
			b.ReportAllocs()
			defer reportCPU(b)()
			for b.Loop() {
				a, err := client.Open(ctx, "owner", req)
				if err != nil {
					b.Fatal(err)
				}
				if n, err := drain(a.Body, buf); n != size.bytes || err != nil {
					b.Fatal(n, err)
				}
				a.Body.Close()
			}
		})
	}
}

// BenchmarkRevalidatedRead reads 4 KiB from an owner that waits with the request's context.
func BenchmarkRevalidatedRead(b *testing.B) {
	o := testObject(4 << 10)
	client, _ := startPair(b, afterWait(fromMemory(o)))
	req := &object.ReadRequest{Key: keyOf(o), Lent: new(object.Result)}
	b.ReportAllocs()
	defer reportCPU(b)()
	for b.Loop() {
		a, err := client.Open(b.Context(), "owner", req)
		if err != nil {
			b.Fatal(err)
		}
		a.Body.Close()
	}
}

// drain reads a body to its end in steps of len(buf).
func drain(body io.Reader, buf []byte) (int64, error) {
	for total := int64(0); ; {
		n, err := body.Read(buf)
		total += int64(n)
		if errors.Is(err, io.EOF) {
			return total, nil
		}
		if err != nil {
			return total, err
		}
	}
}
