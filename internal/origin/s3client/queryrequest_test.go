package s3client

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
)

const oddText = "a b/ü+&=%*~"

// allQueries returns each operation without parameters and with all of them, and lists with each kind of MaxKeys.
func allQueries() []object.Query {
	plain, odd := object.Key{Name: "k"}, object.Key{Name: oddText, Version: "v+/="}
	all := []object.Query{
		{Operation: object.GetObjectTagging, Key: plain},
		{Operation: object.GetObjectTagging, Key: odd},
		{Operation: object.GetObjectAttributes, Key: plain, Attributes: object.Attributes{Names: "ETag"}},
		{
			Operation: object.GetObjectAttributes, Key: odd,
			Attributes: object.Attributes{Names: "ETag,ObjectParts", MaxParts: 3, PartsFrom: 2},
		},
	}
	every := object.List{
		Prefix: oddText, Delimiter: "+", After: oddText + "a", Token: "t+/=", MaxKeys: 7,
		URLEncoded: true, FetchOwner: true, RestoreStatus: true,
	}
	for _, operation := range []object.Operation{object.ListObjects, object.ListObjectsV2} {
		for _, list := range []object.List{{MaxKeys: -1}, {}, {MaxKeys: object.MaxListKeys + 1}, every} {
			all = append(all, object.Query{Operation: operation, List: list})
		}
	}
	return all
}

// only returns the value if it applies, and otherwise the zero value, which the SDK leaves out.
func only[T any](value T, applies bool) (zero T) {
	if applies {
		return value
	}
	return zero
}

func maxKeysOf(l *object.List) *int32 {
	return only(new(int32(min(l.MaxKeys, object.MaxListKeys))), l.MaxKeys >= 0)
}

func encodingOf(l *object.List) types.EncodingType { return only(types.EncodingTypeUrl, l.URLEncoded) }

// queryAsTheSDK sends a query with the SDK's own operation, and ignores the response.
func queryAsTheSDK(t *testing.T, c *Client, q object.Query, requesterPays bool) {
	t.Helper()
	if err := c.view.toS3(&q); err != nil {
		t.Fatal(err)
	}
	ctx, bucket, l, a := within(t), &c.view.Bucket, q.List, q.Attributes
	asNodes := s3.WithAPIOptions(beforeSigning("Test", func(r *smithyhttp.Request) {
		joinLines(r.Header)
		if requesterPays {
			r.Header.Set(requestPayer, "requester")
		}
	}))
	maxKeys, encoding := maxKeysOf(&l), encodingOf(&l)
	extras := only([]types.OptionalObjectAttributes{types.OptionalObjectAttributesRestoreStatus}, l.RestoreStatus)
	switch q.Operation {
	case object.ListObjectsV2:
		_, _ = c.sdk.ListObjectsV2(ctx, &s3.ListObjectsV2Input{
			Bucket: bucket, Prefix: optional(l.Prefix), Delimiter: optional(l.Delimiter), StartAfter: optional(l.After),
			ContinuationToken: optional(l.Token), FetchOwner: only(new(true), l.FetchOwner),
			MaxKeys: maxKeys, EncodingType: encoding, OptionalObjectAttributes: extras,
		}, asNodes)
	case object.ListObjects:
		_, _ = c.sdk.ListObjects(ctx, &s3.ListObjectsInput{
			Bucket: bucket, Prefix: optional(l.Prefix), Delimiter: optional(l.Delimiter), Marker: optional(l.After),
			MaxKeys: maxKeys, EncodingType: encoding, OptionalObjectAttributes: extras,
		}, asNodes)
	case object.GetObjectTagging:
		in := &s3.GetObjectTaggingInput{Bucket: bucket, Key: &q.Key.Name, VersionId: optional(q.Key.Version)}
		_, _ = c.sdk.GetObjectTagging(ctx, in, asNodes)
	case object.GetObjectAttributes:
		in := &s3.GetObjectAttributesInput{
			Bucket: bucket, Key: &q.Key.Name, VersionId: optional(q.Key.Version),
			MaxParts:         only(new(int32(a.MaxParts)), a.MaxParts > 0),
			PartNumberMarker: only(new(strconv.Itoa(a.PartsFrom)), a.PartsFrom > 0),
		}
		for name := range strings.SplitSeq(a.Names, ",") {
			in.ObjectAttributes = append(in.ObjectAttributes, types.ObjectAttributes(name))
		}
		_, _ = c.sdk.GetObjectAttributes(ctx, in, asNodes)
	}
}

func TestQueriesAreSentAsByTheSDK(t *testing.T) {
	const directory, accessPoint = "data--euc1-az1--x-s3", "arn:aws:s3:eu-central-1:123456789012:accesspoint/point"
	for name, change := range map[string]func(*Options){
		"AWS":                     func(*Options) {},
		"path style":              func(o *Options) { o.PathStyle = true },
		"a name with dots":        func(o *Options) { o.Bucket = "my.bucket" },
		"an access point's alias": func(o *Options) { o.Bucket = "point-1234-s3alias" },
		"without TLS":             func(o *Options) { o.Endpoint = "http://s3.test:80" },
		"an address":              func(o *Options) { o.Endpoint = "https://192.0.2.1" },
		"anonymous":               func(o *Options) { o.AccessKey, o.SecretKey, o.Anonymous = "", "", true },
		"a session":               func(o *Options) { o.SessionToken = "TOKEN" },
		"requester pays":          func(o *Options) { o.RequesterPays = true },
		"a prefix":                func(o *Options) { o.Prefix = "team a/" },
		"a directory bucket":      func(o *Options) { o.Bucket = directory },
		"an access point":         func(o *Options) { o.Bucket = accessPoint },
		"an access point's payer": func(o *Options) { o.Bucket, o.RequesterPays = accessPoint, true },
	} {
		t.Run(name, func(t *testing.T) {
			var options Options
			change(&options)
			store := newEverywhere(t)
			client := store.connect(t, change)
			for _, q := range allQueries() {
				if _, err := client.Query(within(t), q, Call{}); !errors.Is(err, object.ErrBroken) {
					t.Fatalf("%+v: got %v, want the error of an empty document", q, err)
				}
				got := store.take()
				queryAsTheSDK(t, client, q, options.RequesterPays)
				if want := store.take(); len(got) != 1 || !slices.Equal(got, want) {
					t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
			}
		})
	}
}
