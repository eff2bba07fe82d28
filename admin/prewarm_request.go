package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"rookery/internal/lib/savedtext"
	"rookery/internal/object"
	"rookery/internal/prewarm"
)

var errMayNotList = errors.New("do not allow your token to list it")

// prewarmRequest is a task that an operator requests.
type prewarmRequest struct {
	order prewarm.Order
	keys  *prewarm.KeyList // nil if the request has none
	// firstKeys are the names that are checked for mistakes; none if the keys are those of a bucket at S3.
	firstKeys []string
}

// allOperators is the prewarm.Order.Token of operators' own tokens. Their number has no limit, so they share it.
const allOperators = "(operators)"

// checkedKeys is how many keys of a request are checked for mistakes.
const checkedKeys = 1000

func (q *prewarmRequest) drop() {
	if q.keys != nil {
		q.keys.Drop()
	}
}

// readPrewarm reads a request. Its keys go to a file one by one, because there may be millions.
func (h *handler) readPrewarm(w http.ResponseWriter, r *http.Request) (prewarmRequest, error) {
	q := prewarmRequest{order: prewarm.Order{ID: rand.Text(), Created: h.Now().UTC(), Limits: prewarm.DefaultLimits}}
	if v := viewerOf(r.Context()); v != nil {
		q.order.Token = cmp.Or(tokenOf(r.Context()), allOperators)
	}
	if r.ContentLength > prewarm.MaxListBytes {
		return q, &http.MaxBytesError{Limit: prewarm.MaxListBytes}
	}
	body := &boundedValues{
		Reader: savedtext.Reader(http.MaxBytesReader(w, r.Body, prewarm.MaxListBytes)), left: maxBodyBytes,
	}
	readKeys := func(dec *json.Decoder) error { return h.readKeys(dec, body, &q) }
	f, err := parseObject(json.NewDecoder(body), map[string]func(*json.Decoder) error{"keys": readKeys})
	if err != nil {
		return q, err
	}
	delete(f, "keys")
	for name, value := range f {
		if err := checkText(value); err != nil {
			return q, fmt.Errorf("%q: %w", name, err)
		}
	}
	return q, h.parsePrewarm(r.Context(), f, &q)
}

func (h *handler) parsePrewarm(ctx context.Context, f fields, q *prewarmRequest) error {
	o := &q.order
	var prefix, manifest, source *string
	err := errors.Join(
		f.read("bucket", &o.Bucket), f.read("prefix", &prefix),
		f.read("manifest", &manifest), f.read("s3_bucket", &source),
		f.read("check", &o.OnlyCheck), f.read("all_zones", &o.AllZones),
	)
	err = errors.Join(err,
		f.read("requests_per_second", &o.Requests), f.read("bytes_per_second", &o.Limits.Bytes),
		f.read("concurrency", &o.Concurrency), readFilter(f, o, manifest != nil || q.keys != nil), f.unknown(),
	)
	sources := 0
	for _, given := range []bool{prefix != nil, manifest != nil, q.keys != nil} {
		if given {
			sources++
		}
	}
	switch {
	case err != nil:
		return err
	case !h.Settings().has(o.Bucket):
		return fmt.Errorf("no bucket %q is configured on this node", o.Bucket)
	case !sight(ctx)(o.Bucket): // before all errors that depend on the bucket's settings
		return fmt.Errorf("the access rules of bucket %s %w", o.Bucket, errMayNotList)
	case sources > 1:
		return errors.New("give one of prefix, keys and manifest")
	case prefix != nil:
		if o.Prefix = *prefix; o.Prefix == "" || len(o.Prefix) > object.MaxNameBytes {
			return fmt.Errorf("the prefix has %d bytes: it needs 1 to %d, and without it the whole bucket is read",
				len(o.Prefix), object.MaxNameBytes)
		}
	case manifest != nil:
		if err := h.setManifest(ctx, o, *manifest); err != nil {
			return err
		}
	}
	if source != nil {
		if err := h.setSource(q, *source); err != nil {
			return err
		}
	}
	return o.Check()
}

func readFilter(f fields, o *prewarm.Order, hasList bool) error {
	filter := new(prewarm.Filter)
	err := errors.Join(f.read("include", &filter.Include), f.read("exclude", &filter.Exclude), filter.Check())
	if len(filter.Include)+len(filter.Exclude) == 0 {
		return err
	}
	if hasList {
		return errors.New("include and exclude go without keys and manifest")
	}
	o.Filter = filter
	return err
}

// setSource translates the keys of a request, which are those of a bucket at S3.
func (h *handler) setSource(q *prewarmRequest, source string) error {
	views := h.Settings().views
	if !slices.Contains(views.Buckets(q.order.Bucket), source) {
		return fmt.Errorf("the keys are of the S3 bucket %q, which %s does not show", source, q.order.Bucket)
	}
	if q.keys == nil {
		return nil
	}
	q.firstKeys = nil
	view, _ := views.Of(q.order.Bucket)
	return q.keys.ShownBy(&view)
}

// setManifest accepts the name of an object in the same bucket, or s3://bucket/name with S3's name of a configured
// bucket.
func (h *handler) setManifest(ctx context.Context, o *prewarm.Order, manifest string) error {
	o.Manifest, o.ManifestBucket = manifest, o.Bucket
	views := h.Settings().views
	of, _ := views.Of(o.Bucket)
	o.S3Buckets, o.S3Prefix = views.Buckets(o.Bucket), of.Prefix
	if location, ok := strings.CutPrefix(manifest, "s3://"); ok {
		bucket, key, _ := strings.Cut(location, "/")
		sees := sight(ctx)
		shown := slices.DeleteFunc(views.Shown(bucket, key), func(k object.Key) bool {
			return views.Hides(k.Bucket) || !sees(k.Bucket)
		})
		if len(shown) == 0 {
			return fmt.Errorf("the manifest is in the S3 bucket %q, "+
				"and no configured bucket that you may list shows it", bucket)
		}
		o.Manifest, o.ManifestBucket = shown[0].Name, shown[0].Bucket
	}
	in, _ := views.Of(o.ManifestBucket)
	o.ManifestPrefix = in.Prefix
	if o.Manifest == "" || len(o.Manifest) > object.MaxNameBytes {
		return fmt.Errorf("the manifest's name has %d bytes, and names have 1 to %d",
			len(o.Manifest), object.MaxNameBytes)
	}
	return nil
}

// readKeys reads an array of names.
func (h *handler) readKeys(dec *json.Decoder, body *boundedValues, q *prewarmRequest) (err error) {
	if start, err := dec.Token(); err != nil || start != json.Delim('[') {
		return errors.New(`"keys" must be an array of names`)
	}
	if q.keys, err = h.Prewarm.NewList(q.order.ID); err != nil {
		return err
	}
	for dec.More() {
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return malformed(err)
		}
		body.left = maxBodyBytes
		var name *string
		err := checkText(value)
		if err == nil {
			err = json.Unmarshal(value, &name)
		}
		switch {
		case err != nil:
			return fmt.Errorf("key %d: %w", q.keys.Objects()+1, err)
		case name == nil:
			return fmt.Errorf("key %d is null", q.keys.Objects()+1)
		}
		if err := q.keys.Add(*name); err != nil {
			return err
		}
		if len(q.firstKeys) < checkedKeys {
			q.firstKeys = append(q.firstKeys, *name)
		}
	}
	if _, err := dec.Token(); err != nil { // the closing bracket
		return malformed(err)
	}
	if q.keys.Objects() == 0 {
		return errors.New(`"keys" has no names`)
	}
	return nil
}

// checkText refuses a JSON value in which encoding/json would replace characters.
func checkText(value []byte) error {
	switch {
	case !utf8.Valid(value):
		return errors.New("not UTF-8")
	case halfPair(value):
		return errors.New("half of a surrogate pair (\\ud800 to \\udfff): it encodes no character")
	}
	return nil
}

// boundedValues is a body in which each value has at most maxBodyBytes, because a decoder has a whole value in
// memory.
type boundedValues struct {
	io.Reader
	left int // how much may be read until the next value
}

// Read implements io.Reader.
func (b *boundedValues) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, &http.MaxBytesError{Limit: maxBodyBytes}
	}
	n, err := b.Reader.Read(p)
	b.left -= n
	return n, err
}
