package s3api

import (
	"io"

	"rookery/internal/object"
)

// The limits of DeleteObjects.
const (
	MaxDeletes      = 1000
	MaxDeletesBytes = 8 << 20 // 1,000 names of 1,024 bytes, each of them escaped
	// MaxDeletesMemory is the most text that ReadDeletes returns.
	MaxDeletesMemory = MaxDeletes * (2*object.MaxNameBytes + 3*maxCondition)

	maxCondition = 256 // an ETag, a time or a size
)

// ReadDeletes reads the body of DeleteObjects (S3 API reference) to its end. It refuses unknown and repeated elements,
// since S3 might then delete other objects than the node has checked. The error is ErrMalformedXML, or that of the
// reader.
func ReadDeletes(body io.Reader) (*object.Deletes, error) {
	x, list := newXMLReader(body, MaxDeletesBytes), new(object.Deletes)
	err := x.document("Delete", func(name string) (err error) {
		switch {
		case name == "Quiet" && list.Quiet == "":
			list.Quiet, err = x.text(maxCondition)
			return err
		case name != "Object" || len(list.Objects) == MaxDeletes:
			return ErrMalformedXML
		}
		one, err := readDeleted(x)
		list.Objects = append(list.Objects, one)
		return err
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

func readDeleted(x *xmlReader) (o object.Deleted, err error) {
	unread := map[string]*string{
		"Key": &o.Key, "VersionId": &o.VersionID, "ETag": &o.ETag,
		"LastModifiedTime": &o.LastModifiedTime, "Size": &o.Size,
	}
	err = x.children(func(name string) (err error) {
		field, most := unread[name], maxCondition
		if field == nil {
			return ErrMalformedXML
		}
		delete(unread, name)
		if name == "Key" || name == "VersionId" {
			most = object.MaxNameBytes
		}
		*field, err = x.text(most)
		return err
	})
	if err == nil && o.Key == "" {
		err = ErrMalformedXML
	}
	return o, err
}
