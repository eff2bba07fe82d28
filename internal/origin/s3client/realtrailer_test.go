package s3client

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

// TestRealMultipartChecksums uploads parts over plain HTTP, with their checksums in headers, in trailers, and in
// trailers of which an older node passes one on.
func TestRealMultipartChecksums(t *testing.T) {
	for _, program := range []string{stores.MinIO, stores.Versitygw, stores.Garage, stores.SeaweedFS, stores.Rclone} {
		t.Run(filepath.Base(program), func(t *testing.T) {
			isOptional := program != stores.MinIO && program != stores.Versitygw
			if _, err := os.Stat(filepath.Join(os.Getenv("ROOKERY_REAL_ORIGINS"), program)); err != nil && isOptional {
				t.Skip("the store is not installed: .ci/stores does that")
			}
			multipartChecksumsAt(t, program)
		})
	}
}

func multipartChecksumsAt(t *testing.T, program string) {
	secret := strings.Repeat("c0ffee42", 8) // in the form that Garage needs
	key := "GK" + secret[:24]
	address := stores.Start(t, stores.Options{Program: program, AccessKey: key, SecretKey: secret, Region: realRegion})
	straight := s3.New(newWriter(t, address).Options(), func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(key, secret, "")
	})
	stores.CreateBucket(t, straight, realBucket)
	node := func(avoids bool) *Client {
		return connect(t, "http://"+address, func(o *Options) {
			o.Bucket, o.Region, o.AccessKey, o.SecretKey, o.AvoidsTrailers = realBucket, realRegion, key, secret, avoids
		})
	}
	parts := [][]byte{numbered(5 << 20), numbered(100)}
	for _, sum := range [][2]string{{"CRC32", ""}, {"CRC32", "COMPOSITE"}, {"CRC32", "FULL_OBJECT"}, {"CRC64NVME", "FULL_OBJECT"}} {
		for _, form := range []string{"headers", "trailers", "mixed"} {
			if form == "mixed" && program == stores.Rclone {
				continue // it garbles the older node's part
			}
			u := multipart{name: sum[0] + sum[1] + form, algorithm: sum[0], kind: sum[1], inTrailers: form != "headers"}
			t.Run(u.name, func(t *testing.T) {
				u.upload(t, []*Client{node(form != "mixed"), node(true)}, parts)
				read := &s3.GetObjectInput{Bucket: aws.String(realBucket), Key: &u.name}
				if program == stores.MinIO { // Garage returns a composite checksum as if it were the whole object's
					read.ChecksumMode = types.ChecksumModeEnabled
				}
				got, err := straight.GetObject(testkit.Context(t), read)
				testkit.Must(t, err)
				defer got.Body.Close()
				if body, err := io.ReadAll(got.Body); err != nil || !bytes.Equal(body, slices.Concat(parts...)) {
					t.Errorf("got %d other bytes and %v, want the parts", len(body), err)
				}
				has := got.ChecksumCRC32 != nil || got.ChecksumCRC64NVME != nil
				if want := u.kind != ""; program == stores.MinIO && has != want {
					t.Errorf("the object has a checksum: %t, want %t", has, want)
				}
			})
		}
	}
}

// multipart is an upload. kind is its type of checksum, or "" if it announces none.
type multipart struct {
	name, algorithm, kind string
	inTrailers            bool
}

func (u multipart) checksumOf(body []byte) object.Field {
	name := "x-amz-checksum-" + strings.ToLower(u.algorithm)
	sum := object.NewSum(name)
	sum.Write(body)
	return object.Field{Name: name, Value: base64.StdEncoding.EncodeToString(sum.Sum(nil))}
}

// upload writes the object as an SDK does. Each part goes through its own node, and the rest through the first.
func (u multipart) upload(t *testing.T, nodes []*Client, parts [][]byte) {
	send := func(c *Client, w *object.Write, method, query string, header ...object.Field) *object.Written {
		w.Key.Name, w.Method, w.Query, w.Header = u.name, method, query, header
		written, err := c.Write(testkit.Context(t), w, Call{})
		if err != nil {
			t.Fatalf("%s ?%s: %v", method, query, err)
		}
		return written
	}
	var announced, whole []object.Field
	if u.kind != "" {
		announced = []object.Field{{Name: "X-Amz-Checksum-Algorithm", Value: u.algorithm}, {Name: "X-Amz-Checksum-Type", Value: u.kind}}
	}
	if u.kind == "FULL_OBJECT" {
		whole = []object.Field{announced[1], u.checksumOf(slices.Concat(parts...))}
	}
	var created struct {
		ID string `xml:"UploadId"`
	}
	testkit.Must(t, xml.Unmarshal(send(nodes[0], putOf(nil), http.MethodPost, "uploads=", announced...).Document, &created))
	upload, list := "uploadId="+url.QueryEscape(created.ID), ""
	for i, part := range parts {
		sum := u.checksumOf(part)
		w, header := putOf(part), []object.Field{{Name: "X-Amz-Sdk-Checksum-Algorithm", Value: u.algorithm}, sum}
		if u.inTrailers {
			w, header = asPart(withTrailer(w, sum.Name, sum.Value)), header[:1]
		}
		send(nodes[i], w, http.MethodPut, fmt.Sprintf("partNumber=%d&%s", i+1, upload), header...)
		list += fmt.Sprintf(`<Part><PartNumber>%d</PartNumber><ETag>"%x"</ETag>`, i+1, md5.Sum(part))
		if u.kind != "" {
			list += fmt.Sprintf("<Checksum%[1]s>%[2]s</Checksum%[1]s>", u.algorithm, sum.Value)
		}
		list += "</Part>"
	}
	document := "<CompleteMultipartUpload>" + list + "</CompleteMultipartUpload>"
	send(nodes[0], putOf([]byte(document)), http.MethodPost, upload, whole...)
}
