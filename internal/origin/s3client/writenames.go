package s3client

import (
	"net/http"
	"net/url"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// writeAtS3 returns the request with keys at S3 in place of the names that clients use.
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
	case w.Method == http.MethodGet && w.Query == "versioning=": // the setting applies below the prefix too
		return &atS3, nil
	default: // the request would affect the whole bucket at S3
		err = &object.OriginError{Status: http.StatusNotImplemented, Code: "NotImplemented"}
	}
	return &atS3, err
}

// listQueryAtS3 translates the query of ListObjectVersions or ListMultipartUploads into S3 keys. It keeps only one
// value for each parameter, so that S3 cannot use a prefix other than the one that the client may list.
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
	s, err := scan(document)
	if err != nil {
		return nil, err
	}
	edits, err := s.namesOf(&v.View, urlEncoded)
	if err != nil {
		return nil, err
	}
	return edited(document, edits), nil
}
