package s3client

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
)

// listAllWays sends both kinds of lists without parameters, with each value of MaxKeys, and with all parameters.
func listAllWays(t *testing.T, c *Client) {
	t.Helper()
	const odd = "a b/ü+&=%*~"
	every := object.List{
		Prefix: odd, Delimiter: "+", After: odd + "a", Token: "t+/=", MaxKeys: 7,
		URLEncoded: true, FetchOwner: true, RestoreStatus: true,
	}
	for _, operation := range []object.Operation{object.ListObjects, object.ListObjectsV2} {
		for _, list := range []object.List{{MaxKeys: -1}, {}, {MaxKeys: object.MaxListKeys + 1}, every} {
			_, err := c.Query(within(t), object.Query{Operation: operation, List: list}, Call{})
			if !errors.Is(err, object.ErrBroken) {
				t.Fatalf("%+v: got %v, want the error of an empty document", list, err)
			}
		}
	}
}

func TestDirectListsMatchTheSDK(t *testing.T) {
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
	} {
		t.Run(name, func(t *testing.T) {
			s3 := newEverywhere(t)
			client := s3.connect(t, change)
			if _, ok := client.objects.(*direct); !ok {
				t.Fatalf("the SDK sends: %T", client.objects)
			}
			listAllWays(t, client)
			got := s3.take()
			client.objects = bySDK{client.sdk, client.view.Bucket}
			listAllWays(t, client)
			if want := s3.take(); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}
