package s3api

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
)

// maxTokenBytes exceeds the length of every S3's continuation tokens, which hold a name in base64 or
// encrypted.
const maxTokenBytes = 8 << 10

func isOfList(name string) bool {
	switch name {
	case "list-type", "prefix", "delimiter", "marker", "start-after", "continuation-token", "max-keys",
		"encoding-type", "fetch-owner":
		return true
	}
	return false
}

// readList parses the query of ListObjects and ListObjectsV2. Parameters of the other API version are ignored.
func (o *Operation) readList(r *Request) {
	values := map[string]string{}
	for p := range Parameters(r.Query) {
		value, ok := p.Value()
		_, again := values[p.Name]
		switch {
		case !ok:
			o.fail(ErrInvalidURI)
		case !isOfList(p.Name) || slices.Contains(r.Tokens, p.Name):
		case again:
			o.fail(errRepeatedParameter)
		default:
			values[p.Name] = value
			if err := checkOfList(p.Name, value); err != nil {
				o.fail(err)
			}
		}
	}
	o.List = object.List{Prefix: values["prefix"], Delimiter: values["delimiter"], After: values["marker"], MaxKeys: -1}
	_, o.HasDelimiter = values["delimiter"]
	o.List.URLEncoded = values["encoding-type"] == "url"
	if most, ok := SmallNumber(values["max-keys"]); ok && values["max-keys"] != "" {
		o.List.MaxKeys = min(most, object.MaxListKeys)
	}
	if o.ListV2 = values["list-type"] == "2"; o.ListV2 {
		o.List.After, o.List.Token = values["start-after"], values["continuation-token"]
		o.List.FetchOwner = values["fetch-owner"] == "true"
	}
	o.Right.Name = o.List.Prefix
}

// checkOfList returns the fault in one parameter of a list; nil for none.
func checkOfList(name, value string) *Error {
	_, isNumber := SmallNumber(value)
	switch {
	case !utf8.ValidString(value):
		return ErrInvalidURI
	case name == "continuation-token":
		if value == "" || len(value) > maxTokenBytes {
			return errInvalidToken
		}
	case name == "list-type" && value != "2":
		return errInvalidListType
	case name == "max-keys" && !isNumber:
		return errInvalidMaxKeys
	case name == "encoding-type" && value != "" && value != "url":
		return errInvalidEncoding
	case len(value) > object.MaxNameBytes:
		return ErrKeyTooLong
	}
	return nil
}

// maxBuckets is the size of the largest page of ListBuckets.
const maxBuckets = 10000

// BucketList has the parameters of ListBuckets (S3 API reference).
type BucketList struct {
	Prefix, Region string
	After          string // the continuation token
	Most           int    // names on the page
	HasResource    bool   // the query asks for another operation
	// OfObjects says that the query has a parameter that only lists of objects, versions or uploads have.
	OfObjects bool
	// OfBuckets says that the query has a parameter that ListBuckets has, and the first version of ListObjects lacks.
	OfBuckets bool
}

// ParseBucketList parses the query of ListBuckets. Other parameters are ignored. The error is an *Error.
func ParseBucketList(query string) (l BucketList, err error) {
	l.Most = maxBuckets
	for p := range Parameters(query) {
		value, ok := p.Value()
		if !ok {
			return l, ErrInvalidURI
		}
		l.classify(p.Name, value)
		switch p.Name {
		case "prefix":
			l.Prefix = value
		case "bucket-region":
			l.Region = value
		case "continuation-token":
			l.After = value
		case "max-buckets":
			if l.Most, err = strconv.Atoi(value); err != nil || l.Most < 1 || l.Most > maxBuckets {
				return l, InvalidArgument("Argument max-buckets must be an integer between 1 and 10000.", p.Name, value)
			}
		default:
			l.HasResource = l.HasResource || isResource(p.Name)
		}
	}
	return l, nil
}

// classify records which kind of list a parameter belongs to. Both kinds have a prefix.
func (l *BucketList) classify(name, value string) {
	switch name {
	case "prefix":
	case "bucket-region", "continuation-token", "max-buckets":
		l.OfBuckets = true
	case "x-id": // SDKs name the operation in it
		l.OfBuckets = l.OfBuckets || value == "ListBuckets"
		l.OfObjects = l.OfObjects || strings.HasPrefix(value, "ListObject")
	default:
		l.OfObjects = l.OfObjects || isOfList(name) || name == "versions" || name == "uploads"
	}
}
