package s3client

import (
	"encoding/hex"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
)

// outside returns the error for a name that could refer to something outside the configured bucket and prefix.
func outside() error {
	return &object.OriginError{
		Status: http.StatusBadRequest, Code: "InvalidURI", Message: "Couldn't parse the specified URI.",
	}
}

// view translates between the names that clients use and the keys of one bucket at S3. It sends nothing, and never
// changes.
type view struct {
	object.View
	isWebServer bool
	isLiteral   bool // the store does not interpret keys as paths
	isAWS       bool
	store       string // from object.StoreOf
	// pathHost is the endpoint's host name if the node's own requests use path-style addressing. Otherwise it is "".
	pathHost string
}

// newView returns the view of a client. sdk has the endpoint and the region that are actually used, which may come
// from the environment.
func newView(o *Options, sdk s3.Options) view {
	endpoint := aws.ToString(sdk.BaseEndpoint)
	store := object.StoreOf(endpoint, sdk.Region)
	isAWS := object.IsAWS(store)
	isLiteral := o.LiteralNames || o.Dialect != nil || isAWS
	v := view{
		View:        object.View{Name: o.Name, Bucket: o.Bucket, Prefix: o.Prefix},
		isWebServer: o.WebServer, isLiteral: isLiteral && !o.WebServer, isAWS: isAWS, store: store,
	}
	if u, err := url.Parse(endpoint); err == nil && o.PathStyle {
		v.pathHost = u.Hostname()
	}
	return v
}

// keyOf replaces the name of an object by its key at S3.
func (v *view) keyOf(key object.Key) (object.Key, error) {
	if key.Name == "" {
		return key, noName()
	}
	name, ok := v.Key(key.Name)
	mayLeaveFolder := v.isWebServer && object.HasParent(name)
	if !ok || mayLeaveFolder {
		return key, outside()
	}
	if !v.isLiteral && !object.StaysInside(key.Name) {
		return key, outside()
	}
	key.Name = name
	return key, nil
}

// toS3 replaces the names in a query by keys at S3.
func (v *view) toS3(q *object.Query) (err error) {
	if q.IsList() {
		q.List.Prefix, q.List.After, err = v.listAtS3(q.List.Prefix, q.List.After)
		return err
	}
	q.Key, err = v.keyOf(q.Key)
	return err
}

// listAtS3 translates a list's prefix and start key into S3 keys. Many tools create an empty object such as "team-a/"
// to represent a folder. If the view's prefix is "team-a/", that object's name would be empty for clients. To skip the
// object, a list of the whole view starts after the key that equals the view's prefix. A directory bucket refuses a
// start key, so withoutOwnFolder removes the object from its lists.
func (v *view) listAtS3(prefix, after string) (prefixAtS3, afterAtS3 string, err error) {
	if !v.isLiteral && !object.StaysInside(prefix) {
		return "", "", outside()
	}
	if v.Prefix == "" {
		return prefix, after, nil
	}
	begin, isInside := v.Key(prefix)
	from, isFromInside := v.Key(after)
	switch {
	case !isInside || !isFromInside:
		return "", "", outside()
	case after == "" && (prefix != "" || object.IsDirectoryName(v.Bucket)):
		return begin, "", nil
	}
	return begin, from, nil
}

// withoutPrefix removes prefix from a name in S3's XML, and returns false if the name does not begin with prefix. With
// encoding-type=url it accepts both encoded and literal characters: servers write characters as %xx and a space as "+",
// but versitygw ignores encoding-type.
func withoutPrefix(text, prefix string, urlEncoded bool) (rest string, ok bool) {
	for prefix != "" {
		char, length := prefix[:1], 1
		switch {
		case text == "":
			return "", false
		case text[0] == '&':
			name, _, closed := strings.Cut(text[1:], ";")
			r, known := reference(name)
			if !closed || !known {
				return "", false
			}
			char, length = string(r), len("&;")+len(name)
		case urlEncoded && text[0] == '%' && len(text) > 2 &&
			strings.EqualFold(text[1:3], hex.EncodeToString([]byte(prefix[:1]))):
			length = len("%xx")
		case urlEncoded && text[0] == '+' && prefix[0] == ' ':
			length = len("+")
		case text[0] != prefix[0]:
			return "", false
		}
		if !strings.HasPrefix(prefix, char) {
			return "", false
		}
		prefix, text = prefix[len(char):], text[length:]
	}
	return text, true
}
