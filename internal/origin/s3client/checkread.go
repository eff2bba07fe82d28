package s3client

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"rookery/internal/object"
)

// CheckReads looks for objects in at most maxSampledBuckets buckets, and tries at most maxSamples objects in each.
const maxSampledBuckets, maxSamples = 10, 3

// CheckReads runs Check, and then reads one byte of a listed object, because permission to list a bucket does not
// include permission to read its objects. A running node does not need this check, because its clients' reads reveal
// the same faults.
func (c *Client) CheckReads(ctx context.Context) Checked {
	found := c.Check(ctx)
	if _, isDialect := c.objects.(byDialect); isDialect || c.view.isWebServer || found.Fault != nil {
		return found
	}
	for _, bucket := range sampledBuckets(ctx, c) {
		if isRead, fault := readSample(ctx, bucket); isRead || fault != nil {
			found.Unreadable, found.Denied = fault, false
			break
		}
	}
	return found
}

// sampledBuckets returns the clients of the buckets in which CheckReads looks for an object.
func sampledBuckets(ctx context.Context, c *Client) (buckets []*Client) {
	if c.every == nil {
		return []*Client{c}
	}
	names, _ := c.Buckets(ctx) // the error is ignored, because Check already reports a failed ListBuckets
	for _, name := range names[:min(len(names), maxSampledBuckets)] {
		buckets = append(buckets, c.named(ctx, name))
	}
	return buckets
}

// readSample reads one byte of a listed object. It returns false and nil if it finds no object to read.
func readSample(ctx context.Context, c *Client) (isRead bool, fault *Fault) {
	for _, key := range listSamples(ctx, c) {
		get, unanswered := c.getFirstByte(ctx, key)
		switch e := get.refused; {
		case unanswered != nil:
			return false, unanswered
		case e == nil, e.Status == http.StatusRequestedRangeNotSatisfiable: // an empty object has no first byte
			return true, nil
		case e.Status == http.StatusNotFound, e.Code == "InvalidObjectState":
			continue // the object was just deleted, or is archived although the list shows it as readable
		}
		fault = c.standing.advisor.ofRead(get.refused, c.view.Bucket+"/"+key)
		if fault.Cause == WrongCredentials {
			break
		}
	}
	return false, fault
}

// listSamples returns up to maxSamples S3 keys from the first page of the bucket's list, with empty objects last. It
// skips archived objects. It also skips folder markers, which some stores list but do not serve.
func listSamples(ctx context.Context, c *Client) []string {
	page, err := c.Query(ctx, object.Query{
		Operation: object.ListObjectsV2, List: object.List{MaxKeys: object.MaxListKeys},
	})
	if err != nil { // a failed list is no fault, because reading objects needs no permission to list them
		return nil
	}
	var keys, empty []string
	for entry := range strings.SplitSeq(string(page.Text), "<Contents>") {
		escaped, _, _ := element(entry, "Key")
		size, _, _ := element(entry, "Size")
		class, _, _ := element(entry, "StorageClass")
		name, _ := unescape(escaped)
		key, err := c.view.keyOf(object.Key{Name: name})
		switch {
		case err != nil, name == "", strings.HasSuffix(name, "/"), class == "GLACIER", class == "DEEP_ARCHIVE":
			continue
		case size == "0":
			empty = append(empty, key.Name)
		default:
			keys = append(keys, key.Name)
		}
	}
	keys = append(keys, empty...)
	return keys[:min(len(keys), maxSamples)]
}

// ofRead returns the fault for a failed read of a listed object. path is the object's bucket and key at S3.
func (a advisor) ofRead(e *object.OriginError, path string) *Fault {
	symptom := "S3 lists an object, but answers a read of it with " + symptomOf(e)
	detail := fmt.Sprintf("s3://%.150s: %s", path, e.Message)
	if e.Status != http.StatusForbidden {
		return a.fault(WrongBucket, symptom, "check that the object can be read at S3", detail)
	}
	cure := `allow the credentials s3:GetObject on the bucket's objects, with a resource that ends in "/*"`
	switch {
	case a.o.Anonymous:
		cure = "make the objects public, or " + a.credentialsCure()
	case strings.Contains(e.Message, "kms:"):
		cure = "allow the credentials kms:Decrypt on the object's KMS key"
	}
	return a.fault(WrongCredentials, symptom, cure, detail)
}
