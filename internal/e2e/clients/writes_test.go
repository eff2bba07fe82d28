package clients

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"rookery/internal/testkit"
)

// writer writes through one node and reads through all.
type writer struct {
	t       *testing.T
	through *s3.Client
	all     []*s3.Client
	bucket  string
}

// TestWrites changes objects through each node, and reads them through every node at once.
func TestWrites(t *testing.T) {
	w := newWorld(t)
	all := make([]*s3.Client, len(w.nodes))
	for i, node := range w.nodes {
		node.keys = keysOfWriters
		all[i] = sdk(t, node, nil)
	}
	for i := range all {
		t.Run(w.nodes[i].name, func(t *testing.T) {
			on := writer{t, all[i], all, written}
			on.overwrite()
			on.upload()
			on.copyAndDelete()
			on.conditions()
		})
	}
	t.Run("read-only keys", func(t *testing.T) {
		_, err := sdk(t, w.nodes[0], nil).PutObject(testkit.Context(t),
			&s3.PutObjectInput{Bucket: aws.String(written), Key: aws.String("k"), Body: bytes.NewReader(nil)})
		if codeOf(err) != "AccessDenied" {
			t.Errorf("a key without the action write: %v", err)
		}
		node := w.nodes[0]
		node.keys = keysOfWriters
		_, err = sdk(t, node, nil).PutObject(testkit.Context(t),
			&s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("k"), Body: bytes.NewReader(nil)})
		if codeOf(err) != "MethodNotAllowed" && codeOf(err) != "AccessDenied" {
			t.Errorf("a bucket without writes: %v", err)
		}
	})
}

func codeOf(err error) string {
	if refused, ok := errors.AsType[smithy.APIError](err); ok {
		return refused.ErrorCode()
	}
	return fmt.Sprint(err)
}

// sees checks that every node returns this content. nil means that the object must be absent.
func (w *writer) sees(key string, want []byte) {
	w.t.Helper()
	for i, client := range w.all {
		got, err := client.GetObject(testkit.Context(w.t), &s3.GetObjectInput{Bucket: aws.String(w.bucket), Key: &key})
		if want == nil {
			if codeOf(err) != "NoSuchKey" {
				w.t.Errorf("node %d has the deleted %s: %v", i, key, err)
			}
			continue
		}
		if err != nil {
			w.t.Errorf("node %d: %s: %v", i, key, err)
			continue
		}
		body, err := io.ReadAll(got.Body)
		if err != nil || !bytes.Equal(body, want) {
			w.t.Errorf("node %d: %s has %d bytes that begin with %.20q, want %d with %.20q: %v",
				i, key, len(body), body, len(want), want, err)
		}
	}
}

func (w *writer) put(key string, body []byte) {
	w.t.Helper()
	_, err := w.through.PutObject(testkit.Context(w.t),
		&s3.PutObjectInput{Bucket: aws.String(w.bucket), Key: &key, Body: bytes.NewReader(body)})
	if err != nil {
		w.t.Fatalf("put %s: %v", key, err)
	}
}

// overwrite reads an object through all nodes after each write.
func (w *writer) overwrite() {
	for _, size := range []int{0, 1, 100, 70_000, 6 * mib} {
		for n := range 4 {
			body := bytes.Repeat([]byte(fmt.Sprintf("%d.%d;", size, n)), size/2+1)[:size]
			w.put("over/written", body)
			w.sees("over/written", body)
		}
	}
}

// upload uploads an object in parts, and aborts another upload.
func (w *writer) upload() {
	key := aws.String("in parts")
	made, err := w.through.CreateMultipartUpload(testkit.Context(w.t), &s3.CreateMultipartUploadInput{
		Bucket: aws.String(w.bucket), Key: key, ContentType: aws.String("text/plain"), Metadata: map[string]string{"of": "us"},
	})
	testkit.Must(w.t, err)
	if *made.Bucket != w.bucket {
		w.t.Errorf("the upload is for bucket %s", *made.Bucket)
	}
	var whole []byte
	var parts []types.CompletedPart
	for n := int32(1); n <= 3; n++ {
		part := bytes.Repeat([]byte{byte('a' + n)}, 5*mib+int(n))
		whole = append(whole, part...)
		put, err := w.through.UploadPart(testkit.Context(w.t), &s3.UploadPartInput{
			Bucket: aws.String(w.bucket), Key: key, UploadId: made.UploadId, PartNumber: &n, Body: bytes.NewReader(part),
		})
		testkit.Must(w.t, err)
		parts = append(parts, types.CompletedPart{ETag: put.ETag, PartNumber: &n, ChecksumCRC32: put.ChecksumCRC32})
	}
	listed, err := w.through.ListParts(testkit.Context(w.t),
		&s3.ListPartsInput{Bucket: aws.String(w.bucket), Key: key, UploadId: made.UploadId})
	if err != nil || len(listed.Parts) != 3 {
		w.t.Errorf("the upload has parts %+v: %v", listed, err)
	}
	uploads, err := w.through.ListMultipartUploads(testkit.Context(w.t), &s3.ListMultipartUploadsInput{Bucket: aws.String(w.bucket)})
	if err != nil || len(uploads.Uploads) != 1 {
		w.t.Errorf("the bucket has uploads %+v: %v", uploads, err)
	}
	if _, err := w.through.CompleteMultipartUpload(testkit.Context(w.t), &s3.CompleteMultipartUploadInput{
		Bucket: aws.String(w.bucket), Key: key, UploadId: made.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	}); err != nil {
		w.t.Fatal(err)
	}
	w.sees(*key, whole)
	head, err := w.through.HeadObject(testkit.Context(w.t), &s3.HeadObjectInput{Bucket: aws.String(w.bucket), Key: key})
	if err != nil || *head.ContentType != "text/plain" || head.Metadata["of"] != "us" {
		w.t.Errorf("HEAD: %+v, %v", head, err)
	}
	other, err := w.through.CreateMultipartUpload(testkit.Context(w.t), &s3.CreateMultipartUploadInput{Bucket: aws.String(w.bucket), Key: key})
	if err == nil {
		_, err = w.through.AbortMultipartUpload(testkit.Context(w.t),
			&s3.AbortMultipartUploadInput{Bucket: aws.String(w.bucket), Key: key, UploadId: other.UploadId})
	}
	if err != nil {
		w.t.Error(err)
	}
	w.sees(*key, whole)
}

// copyAndDelete copies an object within the bucket and from another one, and deletes one and then many.
func (w *writer) copyAndDelete() {
	body := []byte("to be copied")
	w.put("from/ä b+c", body)
	w.sees("copy", nil)
	if _, err := w.through.CopyObject(testkit.Context(w.t), &s3.CopyObjectInput{
		Bucket: aws.String(w.bucket), Key: aws.String("copy"), CopySource: aws.String(w.bucket + "/from/%C3%A4%20b%2Bc"),
	}); err != nil {
		w.t.Fatal(err)
	}
	w.sees("copy", body)
	if _, err := w.through.CopyObject(testkit.Context(w.t), &s3.CopyObjectInput{
		Bucket: aws.String(w.bucket), Key: aws.String("stolen"), CopySource: aws.String(bucket + "/sizes/one"),
	}); codeOf(err) == "<nil>" {
		w.t.Error("an object was copied that the client may not read")
	}
	if _, err := w.through.DeleteObject(testkit.Context(w.t),
		&s3.DeleteObjectInput{Bucket: aws.String(w.bucket), Key: aws.String("copy")}); err != nil {
		w.t.Fatal(err)
	}
	w.sees("copy", nil)
	gone := &types.Delete{}
	for n := range 20 {
		key := fmt.Sprintf("many/%d & more", n)
		w.put(key, body)
		w.sees(key, body)
		gone.Objects = append(gone.Objects, types.ObjectIdentifier{Key: &key})
	}
	deleted, err := w.through.DeleteObjects(testkit.Context(w.t), &s3.DeleteObjectsInput{Bucket: aws.String(w.bucket), Delete: gone})
	if err != nil || len(deleted.Deleted) != 20 {
		w.t.Fatalf("%+v %v", deleted, err)
	}
	for _, o := range gone.Objects {
		w.sees(*o.Key, nil)
	}
	list, err := w.through.ListObjectsV2(testkit.Context(w.t),
		&s3.ListObjectsV2Input{Bucket: aws.String(w.bucket), Prefix: aws.String("many/")})
	if err != nil || len(list.Contents) != 0 {
		w.t.Errorf("the list has %d deleted objects: %v", len(list.Contents), err)
	}
}

// conditions writes only if an object is absent or unchanged.
func (w *writer) conditions() {
	key := aws.String("lock")
	put := func(in s3.PutObjectInput) (string, error) {
		in.Bucket, in.Key, in.Body = aws.String(w.bucket), key, bytes.NewReader([]byte("held"))
		out, err := w.through.PutObject(testkit.Context(w.t), &in)
		if err != nil {
			return "", err
		}
		return *out.ETag, nil
	}
	etag, err := put(s3.PutObjectInput{IfNoneMatch: aws.String("*")})
	testkit.Must(w.t, err)
	if _, err := put(s3.PutObjectInput{IfNoneMatch: aws.String("*")}); codeOf(err) != "PreconditionFailed" {
		w.t.Errorf("a second lock: %v", err)
	}
	if atCeph { // which accepts the ETag only without its quotes
		if _, err := put(s3.PutObjectInput{IfMatch: &etag}); codeOf(err) != "PreconditionFailed" {
			w.t.Errorf("a quoted ETag at Ceph: got %v, want PreconditionFailed", err)
		}
		etag = strings.Trim(etag, `"`)
	}
	if _, err := put(s3.PutObjectInput{IfMatch: &etag}); err != nil {
		w.t.Errorf("the holder's write: %v", err)
	}
	if _, err := w.through.DeleteObject(testkit.Context(w.t), &s3.DeleteObjectInput{Bucket: aws.String(w.bucket), Key: key}); err != nil {
		w.t.Error(err)
	}
}

// TestRangesOfAWrittenObject reads ranges of a new object at once, as programs download large files.
func TestRangesOfAWrittenObject(t *testing.T) {
	w := newWorld(t)
	for i, node := range w.nodes {
		node.keys = keysOfWriters
		client := sdk(t, node, nil)
		key := fmt.Sprintf("all/large%d", i)
		body := bytes.Repeat([]byte("0123456"), 18*mib/7)
		if _, err := client.PutObject(testkit.Context(t),
			&s3.PutObjectInput{Bucket: aws.String(written), Key: &key, Body: bytes.NewReader(body)}); err != nil {
			t.Fatal(err)
		}
		var reads sync.WaitGroup
		for from := 0; from < len(body); from += 8 * mib {
			reads.Go(func() {
				to := min(from+8*mib, len(body))
				began := time.Now()
				got, err := client.GetObject(testkit.Context(t),
					&s3.GetObjectInput{Bucket: aws.String(written), Key: &key, Range: aws.String(fmt.Sprintf("bytes=%d-%d", from, to-1))})
				if err != nil {
					t.Errorf("%s from %d: %v", node.name, from, err)
					return
				}
				part, err := io.ReadAll(got.Body)
				if err != nil || !bytes.Equal(part, body[from:to]) {
					t.Errorf("%s from %d: %d bytes after %s: %v", node.name, from, len(part), time.Since(began), err)
				}
			})
		}
		reads.Wait()
	}
}
