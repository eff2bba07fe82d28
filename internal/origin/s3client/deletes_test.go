package s3client

import (
	"encoding/xml"
	"testing"
	"testing/iotest"

	"rookery/internal/object"
)

func TestDeletesBodyMatchesEncodingXML(t *testing.T) {
	const odd = " <a>&\"'\t\r\nü]]> "
	every := object.Deleted{Key: odd, VersionID: odd + "v", ETag: odd + "e", LastModifiedTime: odd + "t", Size: odd + "s"}
	for _, list := range []object.Deletes{
		{}, {Quiet: odd}, {Objects: []object.Deleted{{Key: "a"}, every, {Key: "b", Size: "1"}}, Quiet: "true"},
	} {
		want, err := xml.Marshal(struct {
			XMLName xml.Name         `xml:"Delete"`
			Objects []object.Deleted `xml:"Object"`
			Quiet   string           `xml:",omitempty"`
		}{Objects: list.Objects, Quiet: list.Quiet})
		if err != nil {
			t.Fatal(err)
		}
		if err := iotest.TestReader(newDeletesBody(list), want); err != nil {
			t.Errorf("%+v: %v", list, err)
		}
	}
}
