package variants_test

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

func TestTheETagIsTwentyBytesOfTheVariantsHash(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		r := o.get(variant(700), object.Miss)
		sum := sha256.Sum256(r.body)
		expect(t, "the ETag", r.Info.ETag, fmt.Sprintf(`"%x"`, sum[:20]))
	})
}

func TestAVariantHasItsSourcesFieldsExceptThoseThatDescribeBytes(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		kept := []string{"X-Amz-Meta-A", "Content-Disposition", "Content-Language", "X-Amz-Version-Id"}
		dropped := []string{
			"Content-Encoding", "Content-Md5", "Content-Digest", "Repr-Digest", "Digest", "X-Amz-Checksum-Crc32", "X-Amz-Mp-Parts-Count",
			"X-Goog-Hash", "X-Goog-Stored-Content-Length", "X-Goog-Stored-Content-Encoding",
		}
		for _, name := range append(kept, dropped...) {
			o.info.Header = append(o.info.Header, field(name, "x"))
		}
		info := o.get(variant(100), object.Miss).Info
		for _, name := range kept {
			expect(t, name, info.Get(name), "x")
		}
		for _, name := range dropped {
			expect(t, name, info.Get(name), "")
		}
		expect(t, "Last-Modified", info.LastModified, o.info.LastModified)
	})
}

func TestTheDeriverDecidesTheTypeAndTheEncoding(t *testing.T) {
	type rule struct {
		made                object.Derived
		mediaType, encoding string
	}
	forRules(t, map[string]rule{
		"its values replace the source's":       {object.Derived{ContentType: "image/webp", ContentEncoding: "br"}, "image/webp", "br"},
		"without values only the type is taken": {object.Derived{}, "image/png", ""},
	}, func(t *testing.T, o *owner, r rule) {
		o.put("1", 5000, field("Content-Type", "image/png"), field("Content-Encoding", "gzip"))
		o.gives(r.made)
		for _, req := range []*object.ReadRequest{variant(0), withControl(variant(0), noCache)} { // made, and renewed
			got := o.read(req)
			testkit.Must(t, got.err)
			expect(t, "Content-Type", got.Info.Get("Content-Type"), r.mediaType)
			expect(t, "Content-Encoding", got.Info.Get("Content-Encoding"), r.encoding)
		}
	})
}

func TestAVariantExpiresWithItsSource(t *testing.T) {
	withOwner(t, func(t *testing.T, o *owner) {
		o.put("1", 5000, field("Cache-Control", "max-age=100"))
		o.onRead = func(res *object.Result) { res.Info.Validated = o.Now().Add(-40 * time.Second) }
		expect(t, "the TTL", o.get(variant(100), object.Miss).TTL, time.Minute)
	})
}

// The ETag stays the same, so only the purge can end the variant.
func TestAPurgeOfTheSourceEndsItsVariants(t *testing.T) {
	forRules(t, map[string]purge.Scope{
		"by its name":   sourceOnly,
		"by its tag":    {Kind: purge.Tag, Bucket: sourceKey.Bucket, Name: "red"},
		"by its prefix": {Kind: purge.Prefix, Bucket: sourceKey.Bucket, Name: "dir/"},
		"by its bucket": {Kind: purge.Bucket, Bucket: sourceKey.Bucket},
	}, func(t *testing.T, o *owner, scope purge.Scope) {
		o.put("1", 5000, field(tagHeader, "red"))
		o.get(variant(100), object.Miss)
		o.source.Version = "2"
		o.purge(scope)
		o.get(variant(100), object.Miss)
	})
}

func TestOnlyTheSameVersionOfTheSourceRenewsAVariant(t *testing.T) {
	type rule struct {
		etag   string
		change func(*owner)
		want   object.Outcome
	}
	forRules(t, map[string]rule{
		"the same version renews it":        {`"1"`, func(*owner) {}, object.Revalidated},
		"another ETag replaces it":          {`"1"`, func(o *owner) { o.put("2", 5000) }, object.Miss},
		"another Last-Modified replaces it": {`"1"`, func(o *owner) { o.info.LastModified = time.Unix(2e8, 0).UTC() }, object.Miss},
		"an equal weak ETag proves nothing": {`W/"1"`, func(o *owner) { o.source.Version = "2" }, object.Miss},
	}, func(t *testing.T, o *owner, r rule) {
		o.info.ETag = r.etag
		o.get(variant(100), object.Miss)
		r.change(o)
		o.pass(expired)
		expect(t, "changed", o.get(variant(100), r.want).Changed, r.want == object.Miss)
		o.get(variant(100), object.Hit)
	})
}
