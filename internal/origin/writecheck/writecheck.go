// Package writecheck finds out whether a node's credentials may write to a bucket. The command "rookery check" uses it.
// It uploads one small object with a random name, and tries the operations that applications use around an upload.
//
// Before the check creates an object or a multipart upload, it tests that the credentials may remove such an item, so
// that nothing stays in the bucket. Something can still stay if the bucket has versioning and the credentials may not
// delete versions. The result then lists the leftovers.
package writecheck

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // S3 defines Content-MD5
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/s3api"
)

const (
	// NamePrefix is the start of the test object's name, below the bucket's prefix.
	NamePrefix = "rookery-write-check-"
	content    = "This object is from rookery check. It can be deleted.\n"
	// timeLimit bounds a check. A check ignores the cancellation of its context, because it must clean up after itself.
	timeLimit = 2 * time.Minute
)

// Writer sends requests to a bucket at S3.
type Writer interface {
	Write(ctx context.Context, w *object.Write) (*object.Written, error)
}

// Problem is a request of the check that has failed.
type Problem struct {
	// Essential is true if the problem makes uploads or deletions fail. Other problems affect only some applications.
	Essential     bool
	Symptom, Cure string
	Detail        string // S3's message or the network's error; may contain any character
}

// check is one run of the check.
type check struct {
	to       Writer
	key      object.Key
	problems []Problem
	markers  []string // for each DELETE of the object, the id of its delete marker; "" if S3 has named none
}

// Run checks that the node may write to a bucket, and returns the problems that it finds. bucket is the bucket's name
// in the configuration.
func Run(ctx context.Context, to Writer, bucket string) []Problem {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeLimit)
	defer cancel()
	c := &check{to: to, key: object.Key{Bucket: bucket, Name: NamePrefix + strings.ToLower(rand.Text())}}
	if c.delete(ctx) {
		c.tryUpload(ctx)
	} else {
		c.tryDamagedUpload(ctx)
	}
	c.deleteMarkers(ctx, c.tryOptional(ctx, "GetBucketVersioning", c.ofBucket("versioning=")))
	c.tryMultipart(ctx)
	c.tryOptional(ctx, "ListMultipartUploads", c.ofBucket("prefix="+c.key.Name+"&uploads="))
	return c.problems
}

// tryUpload uploads the object, reads its ACL, and deletes it.
func (c *check) tryUpload(ctx context.Context) {
	put := c.upload(content)
	written, err := c.to.Write(ctx, put)
	if err != nil {
		c.report("PutObject", put, err).Essential = true
		if isRefused(err) {
			return
		}
		written = &object.Written{} // carry on to the deletion, because S3 may have stored the object despite the error
	} else {
		// MinIO has no ACLs, and refuses a policy with s3:GetObjectAcl.
		if !slices.Contains(written.Header, object.Field{Name: "Server", Value: "MinIO"}) {
			c.tryOptional(ctx, "GetObjectAcl", c.request(http.MethodGet, "acl="))
		}
		c.tryTrailer(ctx)
	}
	if version := versionOf(written); version != "" && c.deleteVersion(ctx, "a version", version) {
		return
	}
	if !c.delete(ctx) {
		c.reportLeft("the object")
	}
}

// tryTrailer uploads the object again with a trailing checksum, as current SDKs do. The upload keeps its Content-MD5,
// so that it also fails at a store that would take the chunks' framing for content.
func (c *check) tryTrailer(ctx context.Context) {
	sum := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(content))))
	put := c.upload(content)
	put.Trailer, put.TrailerValue = "x-amz-checksum-crc32", func() string { return sum }
	written, err := c.to.Write(ctx, put)
	switch {
	case refusesTrailer(err):
		c.problems = append(c.problems, Problem{
			Symptom: "S3 refuses uploads with a trailing checksum, which current SDKs send",
			Cure:    "set s3.upload_trailers: false", Detail: err.Error(),
		})
	case err != nil:
		c.report("PutObject with a trailing checksum", put, err)
	case versionOf(written) != "":
		c.deleteVersion(ctx, "a version", versionOf(written))
	}
}

// tryDamagedUpload tests the permission to upload when the credentials may not delete. It sends a wrong checksum on
// purpose: S3 checks the permission first, and then refuses the object, so nothing is stored.
func (c *check) tryDamagedUpload(ctx context.Context) {
	put := c.upload("other content")
	switch _, err := c.to.Write(ctx, put); {
	case err == nil:
		c.reportLeft("the object")
	case !hasStatus(err, http.StatusBadRequest):
		c.report("PutObject", put, err).Essential = true
	}
}

// delete deletes the object, which need not exist, and reports whether S3 has allowed that.
func (c *check) delete(ctx context.Context) bool {
	request := c.request(http.MethodDelete, "")
	written, err := c.to.Write(ctx, request)
	switch {
	case err == nil:
		c.markers = append(c.markers, versionOf(written))
	// A 404 is not a problem, because some stores respond with 404 when the object to delete is missing.
	case !hasStatus(err, http.StatusNotFound):
		c.report("DeleteObject", request, err).Essential = true
		return false
	}
	return true
}

// deleteMarkers removes the delete markers that the check has created. versioning is S3's response to
// GetBucketVersioning, or nil if that request has failed. While versioning is suspended, MinIO creates markers without
// returning their ids. The id of such a marker is "null".
func (c *check) deleteMarkers(ctx context.Context, versioning *object.Written) {
	for _, id := range slices.Compact(c.markers) {
		switch {
		case id != "":
			c.deleteVersion(ctx, "a delete marker", id)
		case versioning == nil:
			// The bucket's versioning state is unknown, so try to delete a marker with the id "null". Ignore errors,
			// since there is probably no marker.
			_, _ = c.to.Write(ctx, c.request(http.MethodDelete, "versionId=null"))
		case bytes.Contains(versioning.Document, []byte(">Suspended<")):
			c.deleteVersion(ctx, "a delete marker", "null")
		}
	}
}

// deleteVersion removes a version or a delete marker for good, and reports whether it is gone.
func (c *check) deleteVersion(ctx context.Context, what, version string) bool {
	request := c.request(http.MethodDelete, "versionId="+s3api.Escape(version))
	if _, err := c.to.Write(ctx, request); err != nil && !hasStatus(err, http.StatusNotFound) {
		c.report("the deletion of a version", request, err)
		c.reportLeft(fmt.Sprintf("%s with the id %.100q of", what, version))
		return false
	}
	return true
}

// tryMultipart begins an upload in parts, lists its parts, and aborts it.
func (c *check) tryMultipart(ctx context.Context) {
	abort := c.request(http.MethodDelete, "uploadId=none")
	if _, err := c.to.Write(ctx, abort); s3client.IsDenied(err) {
		c.report("AbortMultipartUpload", abort, err)
		return
	}
	if slices.ContainsFunc(c.problems, func(p Problem) bool { return p.Essential }) {
		return
	}
	var upload struct {
		ID string `xml:"UploadId"`
	}
	begun := c.tryOptional(ctx, "CreateMultipartUpload", c.request(http.MethodPost, "uploads="))
	if begun == nil || xml.Unmarshal(begun.Document, &upload) != nil || upload.ID == "" {
		return
	}
	query := "uploadId=" + s3api.Escape(upload.ID)
	c.tryOptional(ctx, "ListParts", c.request(http.MethodGet, query))
	if c.tryOptional(ctx, "AbortMultipartUpload", c.request(http.MethodDelete, query)) == nil {
		c.reportLeft("an empty multipart upload of")
	}
}

// tryOptional sends a request that only some applications need. It returns nil if the request has failed.
func (c *check) tryOptional(ctx context.Context, operation string, w *object.Write) *object.Written {
	written, err := c.to.Write(ctx, w)
	if err != nil {
		c.report(operation, w, err)
		return nil
	}
	return written
}

// report records a failed request as a problem, and returns the problem. If a problem with the same symptom is already
// recorded, report returns that one instead.
func (c *check) report(operation string, w *object.Write, err error) *Problem {
	p := Problem{Symptom: operation + " fails", Cure: "check that the store supports it", Detail: err.Error()}
	if s3client.IsDenied(err) {
		p.Symptom, p.Cure = "S3 denies "+operation, "allow the node's credentials "+s3client.RightsOf(w)
	}
	if i := slices.IndexFunc(c.problems, func(known Problem) bool { return known.Symptom == p.Symptom }); i >= 0 {
		return &c.problems[i]
	}
	c.problems = append(c.problems, p)
	return &c.problems[len(c.problems)-1]
}

func (c *check) reportLeft(what string) {
	c.problems = append(c.problems, Problem{
		Symptom: "the check has left " + what + " " + c.key.Name, Cure: "remove it with other credentials",
	})
}

func (c *check) request(method, query string) *object.Write {
	return withBody(&object.Write{Key: c.key, Method: method, Query: query}, "")
}

func (c *check) ofBucket(query string) *object.Write {
	w := c.request(http.MethodGet, query)
	w.Key.Name = ""
	return w
}

// upload returns the PUT of the test object. Its Content-MD5 is the checksum of the parameter summed, so a caller can
// send a wrong checksum on purpose. Buckets with object lock require Content-MD5.
func (c *check) upload(summed string) *object.Write {
	sum := md5.Sum([]byte(summed)) //nolint:gosec // see the import
	w := withBody(c.request(http.MethodPut, ""), content)
	w.Header = []object.Field{{Name: "Content-Md5", Value: base64.StdEncoding.EncodeToString(sum[:])}}
	return w
}

func withBody(w *object.Write, body string) *object.Write {
	hash := sha256.Sum256([]byte(body))
	w.Body, w.Length, w.Hash = strings.NewReader(body), int64(len(body)), hex.EncodeToString(hash[:])
	return w
}

func versionOf(w *object.Written) string { return w.Get("X-Amz-Version-Id") }

func hasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == status
}

// isRefused reports whether an error proves that S3 has not carried out a write.
func isRefused(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Unsent || refused.Status < http.StatusInternalServerError)
}

// refusesTrailer reports whether an error of an upload with a trailer is one that would not pass by itself.
func refusesTrailer(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok || refused.Status == http.StatusTooManyRequests || refused.Code == "RequestTimeout" {
		return false
	}
	return isRefused(err) || refused.Status == http.StatusNotImplemented
}
