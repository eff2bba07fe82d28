package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// purgeRequest is a purge that an operator requests.
type purgeRequest struct {
	order purge.Order
	wait  time.Duration
}

// purgeForm has the fields of a purge request. A missing field is nil, unlike an empty
// one: an empty key is an error and must not purge the whole bucket.
type purgeForm struct {
	bucket, key, prefix, id, wait *string
	keys, tags                    *[]string
	all, soft                     *bool
}

func (h *handler) readPurge(w http.ResponseWriter, r *http.Request) (purgeRequest, error) {
	f, err := readFields(w, r)
	if err != nil {
		return purgeRequest{}, err
	}
	var form purgeForm
	var source *string
	err = errors.Join(
		f.read("bucket", &form.bucket), f.read("key", &form.key), f.read("keys", &form.keys),
		f.read("prefix", &form.prefix), f.read("tags", &form.tags), f.read("all", &form.all),
		f.read("id", &form.id), f.read("soft", &form.soft),
		f.read("wait", &form.wait), f.read("s3_bucket", &source), f.unknown(),
	)
	if err == nil && source != nil {
		err = h.translateKeys(r.Context(), &form, *source)
	}
	if err != nil {
		return purgeRequest{}, err
	}
	return h.parseForm(&form)
}

// translateKeys replaces the form's keys, which are those of a bucket at S3, by the names that clients use.
func (h *handler) translateKeys(ctx context.Context, f *purgeForm, source string) error {
	views := h.Settings().views
	switch {
	case f.bucket == nil || f.keys == nil:
		return errors.New("s3_bucket goes with bucket and keys")
	case !h.Settings().has(*f.bucket):
		return fmt.Errorf("no bucket %q is configured on this node", *f.bucket)
	case !sight(ctx)(*f.bucket): // before all errors that depend on the bucket's settings
		return fmt.Errorf("s3_bucket: the access rules of bucket %s %w", *f.bucket, errMayNotList)
	case !slices.Contains(views.Buckets(*f.bucket), source):
		return fmt.Errorf("the keys are of the S3 bucket %q, which %s does not show", source, *f.bucket)
	}
	view, _ := views.Of(*f.bucket)
	for i, key := range *f.keys {
		name, ok := view.ShownAs(key)
		if !ok {
			return fmt.Errorf("%s shows the objects in %q, and %q is not one of them", *f.bucket, view.Prefix, key)
		}
		(*f.keys)[i] = name
	}
	return nil
}

// readShortPurge reads the scope from the path, and id, soft and wait from the
// query. A request with a body is refused, because its scope would be ignored.
func (h *handler) readShortPurge(r *http.Request) (purgeRequest, error) {
	if err := noBody(r); err != nil {
		return purgeRequest{}, fmt.Errorf("%w; a scope in JSON goes to %s", err, purgePath)
	}
	target := strings.TrimPrefix(r.URL.Path, purgePath+"/")
	if !utf8.ValidString(target) {
		return purgeRequest{}, errors.New("the path is not UTF-8")
	}
	var form purgeForm
	bucket, key, deeper := strings.Cut(target, "/")
	form.bucket = &bucket
	if deeper {
		form.key = &key
	}
	if err := form.readQuery(r.URL.RawQuery); err != nil {
		return purgeRequest{}, err
	}
	return h.parseForm(&form)
}

func (f *purgeForm) readQuery(raw string) error {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return fmt.Errorf("malformed query: %w", err)
	}
	for name, all := range values {
		if len(all) > 1 {
			return fmt.Errorf("%s is given more than once", name)
		}
		value := all[0]
		switch name {
		case "id":
			f.id = &value
		case "wait":
			f.wait = &value
		case "soft":
			soft := value == "true"
			if !soft && value != "false" {
				return fmt.Errorf("soft must be true or false, not %q", value)
			}
			f.soft = &soft
		default:
			return fmt.Errorf("unknown parameter %q: this form takes id, soft and wait", name)
		}
	}
	return nil
}

// parseForm turns a form into an order for the council.
func (h *handler) parseForm(f *purgeForm) (purgeRequest, error) {
	q := purgeRequest{wait: defaultWait}
	scopes, err := h.scopes(f)
	if err != nil {
		return q, err
	}
	q.order = purge.Order{ID: rand.Text(), Scopes: scopes, Soft: f.soft != nil && *f.soft}
	if f.id != nil {
		q.order.ID = *f.id
	}
	if f.wait != nil {
		q.wait, err = parseWait(*f.wait)
	}
	return q, err
}

// scopes returns the scopes of a form. They are of one kind, in one configured bucket.
func (h *handler) scopes(f *purgeForm) ([]purge.Scope, error) {
	given := 0
	for _, isGiven := range []bool{f.key != nil, f.keys != nil, f.prefix != nil, f.tags != nil, f.all != nil} {
		if isGiven {
			given++
		}
	}
	switch {
	case given > 1:
		return nil, errors.New("two scopes: give one of key, keys, prefix, tags and all")
	case f.all != nil && f.bucket != nil:
		return nil, errors.New("two scopes: give bucket or all")
	case f.all != nil && !*f.all:
		return nil, errors.New("all must be true, or left out")
	case f.all != nil:
		return []purge.Scope{{Kind: purge.All}}, nil
	case f.bucket == nil:
		return nil, errors.New("no bucket given")
	case !h.Settings().has(*f.bucket):
		return nil, fmt.Errorf("no bucket %q is configured on this node", *f.bucket)
	}
	return f.within(*f.bucket)
}

// within returns the scopes of the form in its bucket.
func (f *purgeForm) within(bucket string) ([]purge.Scope, error) {
	switch {
	case f.key != nil:
		return namedScopes(purge.Object, "key", bucket, []string{*f.key})
	case f.keys != nil:
		return namedScopes(purge.Object, "keys", bucket, *f.keys)
	case f.prefix != nil:
		return namedScopes(purge.Prefix, "prefix", bucket, []string{*f.prefix})
	case f.tags != nil:
		return namedScopes(purge.Tag, "tags", bucket, *f.tags)
	}
	return []purge.Scope{{Kind: purge.Bucket, Bucket: bucket}}, nil
}

// namedScopes returns a scope for each name.
func namedScopes(kind purge.Kind, field, bucket string, names []string) ([]purge.Scope, error) {
	if len(names) == 0 || len(names) > purge.MaxScopes {
		return nil, fmt.Errorf("%s has %d entries; it must have 1 to %d", field, len(names), purge.MaxScopes)
	}
	longest := object.MaxNameBytes
	if kind == purge.Tag {
		longest = purge.MaxTagBytes
	}
	scopes := make([]purge.Scope, len(names))
	for i, name := range names {
		switch {
		case name == "":
			return nil, fmt.Errorf("an empty name in %s: it would mean the whole bucket", field)
		case len(name) > longest:
			return nil, fmt.Errorf("a name in %s has %d bytes; %d are allowed", field, len(name), longest)
		case kind == purge.Tag && strings.ContainsAny(name, object.TagSeparators):
			return nil, fmt.Errorf("the tag %q has a space or a comma, which separate tags: it would match nothing",
				name)
		}
		scopes[i] = purge.Scope{Kind: kind, Bucket: bucket, Name: name}
	}
	return scopes, nil
}
