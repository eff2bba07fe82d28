package s3client

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"io"
	"slices"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// deletesAtS3 re-encodes the body of DeleteObjects, with S3 keys in place of the clients' names. Re-encoding guarantees
// that S3 deletes exactly the objects that the gateway has parsed, even if S3 would have parsed the client's original
// XML differently. To avoid holding the new body in memory, deletesAtS3 encodes it twice: once to compute its length
// and checksums, and again while it is sent.
func (v *view) deletesAtS3(w *object.Write) error {
	list := object.Deletes{Objects: slices.Clone(w.Deletes.Objects), Quiet: w.Deletes.Quiet}
	for i := range list.Objects {
		key, err := v.keyOf(object.Key{Name: list.Objects[i].Key})
		if err != nil {
			return err
		}
		list.Objects[i].Key = key.Name
	}
	sum, digest := sha256.New(), md5.New()
	length, err := io.Copy(io.MultiWriter(sum, digest), newDeletesBody(list))
	if err != nil {
		return err
	}
	w.Body, w.Length, w.Hash = newDeletesBody(list), length, hex.EncodeToString(sum.Sum(nil))
	w.Trailer, w.TrailerValue = "", nil
	w.Header = slices.DeleteFunc(slices.Clone(w.Header),
		func(f object.Field) bool { return s3api.IsChecksumField(f.Name) })
	w.Header = append(w.Header,
		object.Field{Name: "Content-Md5", Value: base64.StdEncoding.EncodeToString(digest.Sum(nil))})
	return nil
}

// deletesBody is the XML body of a DeleteObjects request. It encodes one object at a time, as the body is read.
type deletesBody struct {
	left    object.Deletes
	text    bytes.Buffer // XML that has been encoded but not yet read
	encoder *xml.Encoder // writes to text; nil once the whole body has been encoded
}

func newDeletesBody(list object.Deletes) *deletesBody {
	b := &deletesBody{left: list}
	b.encoder = xml.NewEncoder(&b.text)
	b.text.WriteString("<Delete>")
	return b
}

func (b *deletesBody) Read(p []byte) (int, error) {
	for b.text.Len() < len(p) && b.encoder != nil {
		if err := b.encodeNext(); err != nil {
			return 0, err
		}
	}
	return b.text.Read(p)
}

func (b *deletesBody) encodeNext() (err error) {
	switch {
	case len(b.left.Objects) > 0:
		err = b.encoder.EncodeElement(&b.left.Objects[0], xml.StartElement{Name: xml.Name{Local: "Object"}})
		b.left.Objects = b.left.Objects[1:]
	case b.left.Quiet != "":
		err = b.encoder.EncodeElement(b.left.Quiet, xml.StartElement{Name: xml.Name{Local: "Quiet"}})
		b.left.Quiet = ""
	default:
		b.text.WriteString("</Delete>")
		b.encoder = nil
	}
	return err
}
