package s3client

import (
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

// TestRealMultipartChecksums uploads parts to MinIO over plain HTTP, with their checksums in headers and in trailers.
// The object must get the checksum that its upload has asked for.
func TestRealMultipartChecksums(t *testing.T) {
	address := stores.Start(t, stores.Options{Program: stores.MinIO, AccessKey: realKey, SecretKey: realSecret, Region: realRegion})
	straight := newWriter(t, address)
	_, err := straight.CreateBucket(testkit.Context(t), &s3.CreateBucketInput{Bucket: aws.String(realBucket)})
	testkit.Must(t, err)
	parts := [][]byte{numbered(5 << 20), numbered(100)}
	for _, kind := range []string{"", "COMPOSITE", "FULL_OBJECT"} {
		for _, inTrailers := range []bool{false, true} {
			t.Run(fmt.Sprintf("type %q, trailers %t", kind, inTrailers), func(t *testing.T) {
				c := connect(t, "http://"+address, func(o *Options) {
					o.Bucket, o.Region, o.AccessKey, o.SecretKey = realBucket, realRegion, realKey, realSecret
					avoidsTrailers(o)
				})
				uploadParts(t, c, parts, kind, inTrailers)
				got, err := straight.GetObject(testkit.Context(t), &s3.GetObjectInput{
					Bucket: aws.String(realBucket), Key: aws.String("k"), ChecksumMode: types.ChecksumModeEnabled,
				})
				testkit.Must(t, err)
				defer got.Body.Close()
				if body, err := io.ReadAll(got.Body); err != nil || !bytes.Equal(body, slices.Concat(parts...)) {
					t.Errorf("got %d other bytes and %v, want the parts", len(body), err)
				}
				if has, want := got.ChecksumCRC32 != nil, kind != ""; has != want {
					t.Errorf("the object has a checksum: %t, want %t", has, want)
				}
			})
		}
	}
}

// uploadParts writes the object k as an SDK does. kind is the upload's type of checksum, or "" for none.
func uploadParts(t *testing.T, c *Client, parts [][]byte, kind string, inTrailers bool) {
	send := func(w *object.Write, method, query string, header ...object.Field) *object.Written {
		w.Method, w.Query, w.Header = method, query, header
		written, err := c.Write(testkit.Context(t), w)
		if err != nil {
			t.Fatalf("%s ?%s: %v", method, query, err)
		}
		return written
	}
	var announced, whole []object.Field
	if kind != "" {
		announced = []object.Field{{Name: "X-Amz-Checksum-Algorithm", Value: "CRC32"}, {Name: "X-Amz-Checksum-Type", Value: kind}}
	}
	if kind == "FULL_OBJECT" {
		whole = []object.Field{announced[1], {Name: crc32Trailer, Value: crc32Of(slices.Concat(parts...))}}
	}
	var created struct {
		ID string `xml:"UploadId"`
	}
	testkit.Must(t, xml.Unmarshal(send(putOf(nil), http.MethodPost, "uploads=", announced...).Document, &created))
	upload, list := "uploadId="+url.QueryEscape(created.ID), ""
	for i, part := range parts {
		w, header := putOf(part), []object.Field{{Name: crc32Trailer, Value: crc32Of(part)}}
		if inTrailers {
			w, header = trailedPart(part), nil
		}
		send(w, http.MethodPut, fmt.Sprintf("partNumber=%d&%s", i+1, upload), header...)
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%x</ETag><ChecksumCRC32>%s</ChecksumCRC32></Part>",
			i+1, md5.Sum(part), crc32Of(part))
	}
	send(putOf([]byte("<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>")), http.MethodPost, upload, whole...)
}
