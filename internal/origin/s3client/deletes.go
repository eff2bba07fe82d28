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
	isEnded bool         // the whole body has been encoded
}

func newDeletesBody(list object.Deletes) *deletesBody {
	b := &deletesBody{left: list}
	b.text.WriteString("<Delete>")
	return b
}

func (b *deletesBody) Read(p []byte) (int, error) {
	for b.text.Len() < len(p) && !b.isEnded {
		b.encodeNext()
	}
	return b.text.Read(p)
}

func (b *deletesBody) encodeNext() {
	if len(b.left.Objects) == 0 {
		b.encode("Quiet", b.left.Quiet)
		b.text.WriteString("</Delete>")
		b.isEnded = true
		return
	}
	o := &b.left.Objects[0]
	b.left.Objects = b.left.Objects[1:]
	b.text.WriteString("<Object>")
	b.encode("Key", o.Key)
	b.encode("VersionId", o.VersionID)
	b.encode("ETag", o.ETag)
	b.encode("LastModifiedTime", o.LastModifiedTime)
	b.encode("Size", o.Size)
	b.text.WriteString("</Object>")
}

// encode appends an element, unless its value is empty.
func (b *deletesBody) encode(name, value string) {
	if value == "" {
		return
	}
	b.text.Write(appendAll(b.text.AvailableBuffer(), "<", name, ">"))
	_ = xml.EscapeText(&b.text, []byte(value)) // a bytes.Buffer does not fail
	b.text.Write(appendAll(b.text.AvailableBuffer(), "</", name, ">"))
}
