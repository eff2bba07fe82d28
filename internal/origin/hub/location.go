package hub

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin/s3client"
)

// A file's download URL is cached until its signature expires, but at least for minLocationTime and at most for
// maxLocationTime. The minimum allows for URLs without an expiry and for a wrong clock. If the CDN refuses a cached URL
// sooner, the URL is replaced at that point.
const (
	minLocationTime = 10 * time.Minute
	maxLocationTime = 24 * time.Hour
)

// Memos stores short texts that all nodes of a cluster can read.
type Memos interface {
	Memo(ctx context.Context, key object.Key) string
	PutMemo(ctx context.Context, key object.Key, text string) error
}

// fileVersion identifies one version of a file. It is the key under which the file's location is cached.
type fileVersion struct{ name, etag string }

// location says where the bytes of a file are. It is cached, because each 8 MiB range of the file would otherwise cost
// a request to the Hub. Immutable.
type location struct {
	url               string // the download URL, which is a secret if it is signed
	etag, contentType string
	size              int64
	expires           time.Time
}

func (at *location) entry() cache.Entry[*location] {
	return cache.Entry[*location]{Value: at, Until: at.expires}
}

// expiryOf returns the time until which a signed URL may be used. CloudFront's URLs give their expiry in the parameter
// Expires, and S3's URLs in X-Amz-Expires.
func expiryOf(signed string, now time.Time) time.Time {
	var left time.Duration
	if u, err := url.Parse(signed); err == nil {
		seconds, _ := strconv.ParseInt(u.Query().Get("X-Amz-Expires"), 10, 32) // 0 if the URL lacks the parameter
		left = time.Duration(seconds) * time.Second
		if date, err := strconv.ParseFloat(u.Query().Get("Expires"), 64); err == nil {
			left = time.Unix(int64(date), 0).Sub(now)
		}
	}
	// Round(0) drops the monotonic clock reading, because the time is shared with other nodes.
	return now.Add(min(max(left, minLocationTime), maxLocationTime)).Round(0)
}

// remembered returns the file's location, from the cache if possible. The parameter beyond is a time: a cached location
// is used only if it expires later. Concurrent calls for the parts of a file share one request to the Hub.
func (c *call) remembered(ctx context.Context, etag string, beyond time.Time) (*location, error) {
	load := func(ctx context.Context) (cache.Entry[*location], error) {
		ctx, cancel := context.WithTimeout(ctx, c.hub.o.Timeout)
		defer cancel()
		if at := c.shared(ctx, etag); at != nil && at.expires.After(beyond) {
			return at.entry(), nil
		}
		at, err := c.locate(ctx)
		if err != nil {
			return cache.Entry[*location]{}, err
		}
		return at.entry(), nil
	}
	at, err := c.hub.locations.Load(ctx, fileVersion{c.fetch.Key.Name, etag}, beyond, load)
	if _, isRefusal := errors.AsType[*hubname.Refusal](err); err == nil || isRefusal || !IsForCDN(c.fetch) {
		return at, err
	}
	if _, isResponse := errors.AsType[*object.OriginError](err); !isResponse {
		err = &object.OriginError{Status: http.StatusBadGateway, Message: err.Error()}
	}
	return nil, fmt.Errorf("%w: %w", s3client.ErrNoAddress, err)
}

// locationMemo is the format in which a location is shared with other nodes. It has the ETag, the size, the expiry, the
// content type and the URL.
const locationMemo = "%q %d %d %q %q"

// locationKey returns the key under which nodes share the file's location (see Memos). A purge of the file also removes
// the shared location.
func (c *call) locationKey() object.Key {
	key := c.fetch.Key
	key.Version = "location"
	return key
}

// share publishes a file's location for the nodes that own the other extents (ranges) of the file, so that a download
// can continue while the Hub is down.
func (c *call) share(ctx context.Context, at *location) {
	if c.hub.o.Memos == nil || at.size <= object.ExtentBytes {
		return
	}
	text := fmt.Sprintf(locationMemo, at.etag, at.size, at.expires.UnixNano(), at.contentType, at.url)
	if err := c.hub.o.Memos.PutMemo(ctx, c.locationKey(), text); err != nil {
		c.hub.o.Log.Debug("cannot share a file's location", "key", c.fetch.Key.String(), "err", err)
	}
}

// shared returns the file's location if a node of the cluster has published it with share, and nil otherwise.
func (c *call) shared(ctx context.Context, etag string) *location {
	if c.hub.o.Memos == nil || !hubname.IsSHA256(etag) {
		return nil
	}
	var at location
	var expires int64
	text := c.hub.o.Memos.Memo(ctx, c.locationKey())
	_, err := fmt.Sscanf(text, locationMemo, &at.etag, &at.size, &expires, &at.contentType, &at.url)
	if err != nil || at.etag != etag {
		return nil
	}
	at.expires = time.Unix(0, expires)
	return &at
}
