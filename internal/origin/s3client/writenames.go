package s3client

import (
	"net/http"
	"net/url"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// writeAtS3 returns the write with its object names translated from the names that clients use into S3 keys.
func (v *view) writeAtS3(w *object.Write) (*object.Write, error) {
	if w.Signed != nil { // a request that a client has signed already uses S3's keys
		return w, nil
	}
	atS3 := *w
	var err error
	switch query, malformed := url.ParseQuery(w.Query); {
	case w.Deletes != nil:
		err = v.deletesAtS3(&atS3)
	case v.Prefix == "":
		return w, nil
	case w.Key.Name != "":
		atS3.Key, err = v.keyOf(w.Key)
	case malformed != nil:
		err = outside()
	case w.Method == http.MethodGet && (query.Has("uploads") || query.Has("versions")):
		atS3.Query, err = v.listQueryAtS3(query)
	// The bucket's versioning setting also applies to the keys under the prefix, so a client may read it.
	case w.Method == http.MethodGet && w.Query == "versioning=":
		return &atS3, nil
	default: // refuse the request, because it would affect the whole bucket and not only the prefix
		err = &object.OriginError{Status: http.StatusNotImplemented, Code: "NotImplemented"}
	}
	return &atS3, err
}

// listQueryAtS3 translates the prefix and the key marker of ListObjectVersions or ListMultipartUploads into S3 keys. It
// keeps only the first value of each parameter. Otherwise a client could send two prefixes, and S3 might use the prefix
// that the client is not allowed to list.
func (v *view) listQueryAtS3(query url.Values) (string, error) {
	prefix, after, err := v.listAtS3(query.Get("prefix"), query.Get("key-marker"))
	if err != nil {
		return "", err
	}
	query.Set("prefix", prefix)
	if after != "" {
		query.Set("key-marker", after)
	}
	var parameters []object.Field
	for name := range query {
		parameters = append(parameters, object.Field{Name: name, Value: query.Get(name)})
	}
	return s3api.EncodeQuery(parameters), nil
}

// ownNames replaces the keys in S3's response to a write by the names that clients see.
func (v *view) ownNames(document []byte, urlEncoded bool) ([]byte, error) {
	if v.Prefix == "" || len(document) == 0 {
		return document, nil
	}
	s, err := scan(document, false)
	if err != nil {
		return nil, err
	}
	edits, err := s.namesOf(&v.View, urlEncoded)
	if err != nil {
		return nil, err
	}
	return edited(document, edits), nil
}
