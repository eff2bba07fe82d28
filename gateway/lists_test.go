package gateway_test

import (
	"context"
	"slices"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

func fieldsOf(pairs ...string) (fields []object.Field) {
	for pair := range slices.Chunk(pairs, 2) {
		fields = append(fields, object.Field{Name: pair[0], Value: pair[1]})
	}
	return fields
}

// adding is a handler that varies on a name, unless that is empty, and adds fields to every response.
func adding(vary string, extra []object.Field) serve.Middleware {
	return func(next serve.Handler) serve.Handler {
		return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
			if vary != "" {
				x.Vary(vary)
			}
			x.ExtraHeader = append(x.ExtraHeader, extra...)
			return next.Serve(ctx, x)
		})
	}
}

// Some caches read only one line of a field, so the lines of S3, of CORS and of handlers become one.
func TestListFieldsHaveOneLine(t *testing.T) {
	for name, c := range map[string]struct {
		atS3, extra     []object.Field
		vary            string // of a handler
		cors            bool
		field           string
		object, missing string // the field's value in the response with an object, and in a 404
	}{
		"CORS and a handler": {
			vary: "X-Pass", cors: true, field: "Vary", object: gatewaytest.CORSVary + ", X-Pass", missing: gatewaytest.CORSVary + ", X-Pass",
		},
		"S3 and CORS": {
			atS3: fieldsOf("Vary", "Accept-Encoding"), cors: true, field: "Vary",
			object: "Accept-Encoding, " + gatewaytest.CORSVary, missing: gatewaytest.CORSVary,
		},
		"S3 twice":         {atS3: fieldsOf("Vary", "Accept", "Vary", "Cookie,accept"), field: "Vary", object: "Accept, Cookie"},
		"S3 and a handler": {atS3: fieldsOf("Vary", "accept"), vary: "Accept", field: "Vary", object: "accept", missing: "Accept"},
		"a star":           {atS3: fieldsOf("Vary", "*"), vary: "Accept", field: "Vary", object: "*", missing: "Accept"},
		"an extra Vary": {
			extra: fieldsOf("vary", "Cookie"), vary: "Accept", field: "Vary", object: "Accept, Cookie", missing: "Accept, Cookie",
		},
		"two Cache-Control": {
			atS3: fieldsOf("Cache-Control", "private", "Cache-Control", "no-cache"), field: "Cache-Control", object: "private, no-cache",
		},
		"an extra Cache-Control": {
			atS3: fieldsOf("Cache-Control", "max-age=5"), extra: fieldsOf("Cache-Control", "no-transform"),
			field: "Cache-Control", object: "max-age=5, no-transform", missing: "no-transform",
		},
		"two CDN-Cache-Control": {
			atS3:  fieldsOf("Cdn-Cache-Control", "", "Cdn-Cache-Control", "no-store", "Cdn-Cache-Control", "max-age=5"),
			field: "Cdn-Cache-Control", object: "no-store, max-age=5",
		},
		"one encoding twice": {
			atS3: fieldsOf("Content-Encoding", "gzip", "Content-Encoding", "gzip"), field: "Content-Encoding", object: "gzip, gzip",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
				o.Policy.Routes = []serve.Route{{Bucket: "public", Middleware: []serve.Middleware{adding(c.vary, c.extra)}}}
				if c.cors {
					o.Policy.Routes[0].CORS = []serve.CORSRule{{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}}}
				}
			})
			o := f.Node.Hold(gatewaytest.Key("o"), "v1", 10)
			o.Result.Info.Header, o.Result.Prepared = c.atS3, new(object.Prepared)
			check := func(got gatewaytest.Response, status int, want string) {
				t.Helper()
				if lines := got.Header.Values(c.field); got.Status != status || len(lines) > 1 || got.Header.Get(c.field) != want {
					t.Errorf("%d with %s: %q, want %d with %q", got.Status, c.field, lines, status, want)
				}
			}
			for _, method := range []string{"GET", "GET", "HEAD"} { // the second has the prepared lines
				check(f.Do(method, "/public/o"), 200, c.object)
				check(f.Do(method, "/public/o", "Range", "bytes=1-2"), 206, c.object)
				check(f.Do(method, "/public/none"), 404, c.missing)
			}
			if c.field == "Vary" || c.field == "Cache-Control" {
				check(f.Do("GET", "/public/o", "If-None-Match", `"v1"`), 304, c.object)
			}
		})
	}
}
