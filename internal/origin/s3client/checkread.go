package s3client

import (
	"cmp"
	"context"
	"errors"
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
	found.Unreadable = c.standing.advisor.fault(WrongBucket, "S3 lists no object that the check could read",
		"check "+c.standing.advisor.key("prefix")+", or upload an object and check again", "")
	for _, bucket := range sampledBuckets(ctx, c) {
		if found.readSample(ctx, bucket) {
			break
		}
	}
	// A fault of one sampled bucket says nothing about the others, and Check has already tested a single bucket.
	if f := found.Unreadable; f != nil && f.IsCertain && f.Cause != WrongBucket {
		found.Fault, found.Unreadable = f, nil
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

// readSample reads one byte of a listed object, and records the result. It returns false if it finds no object to read,
// so that the caller should try another bucket.
func (found *Checked) readSample(ctx context.Context, c *Client) (isDone bool) {
	forList, sessionErr := withSessionError(ctx)
	keys, err := listSamples(forList, c)
	if err != nil {
		found.Unreadable = c.faultOfList(err, *sessionErr != nil)
		return found.Unreadable.IsCertain && found.Unreadable.Cause != WrongBucket
	}
	for _, key := range keys {
		get, unanswered := c.getFirstByte(ctx, key)
		switch e := get.refused; {
		case unanswered != nil:
			found.Unreadable = unanswered
			return true
		case e == nil:
			found.Info = newInfo(&response{Header: get.header}, c.now())
			found.Name, _ = c.view.ShownAs(key)
			fallthrough
		case e.Status == http.StatusRequestedRangeNotSatisfiable: // an empty object has no first byte
			found.Unreadable = nil
			return true
		case e.Status == http.StatusNotFound, e.Code == "InvalidObjectState":
			continue // the object was just deleted, or is archived although the list shows it as readable
		}
		a := c.standing.advisor
		found.Unreadable = cmp.Or(a.ofTable(get.refused, get.header), a.ofRead(get.refused, c.view.Bucket+"/"+key))
		if isDone = true; found.Unreadable.Cause != WrongBucket {
			break
		}
	}
	return isDone
}

// faultOfList returns the fault for a failed list. Most are not certain, because reads need no permission to list.
// isOfSession says that the error is that of CreateSession, without which nothing in a directory bucket can be read.
func (c *Client) faultOfList(err error, isOfSession bool) *Fault {
	const cure = "read an object through the node, to see that it may"
	a := c.standing.advisor
	e, isResponse := errors.AsType[*object.OriginError](err)
	switch refusal := c.Fault(); {
	case errors.Is(err, ErrCredentials) && refusal != nil:
		return refusal
	case !isResponse:
		return a.fault(WrongEndpoint, "S3's listing of the bucket is not valid", cure, err.Error())
	case e.Code == "NoSuchKey": // the store has found a bucket in the host name, and reads the path as a key
		f := a.fault(WrongEndpoint, "S3 answers a listing with NoSuchKey",
			"remove the bucket's name from the host in "+a.key("endpoint"), e.Message)
		f.IsCertain = true
		return f
	case e.Status == http.StatusForbidden && a.meaningOf(e) == nil && isOfSession:
		f := a.fault(WrongCredentials, "S3 denies CreateSession",
			"allow the credentials s3express:CreateSession on the bucket", e.Message)
		f.IsCertain = true
		return f
	case e.Status == http.StatusForbidden && a.meaningOf(e) == nil:
		return a.fault(WrongCredentials, "S3 answers 403, which is normal without the permission to list", cure, "")
	}
	return cmp.Or(a.ofTable(e, nil), a.fault(WrongEndpoint, "a listing gets "+symptomOf(e), cure, err.Error()))
}

// listSamples returns up to maxSamples S3 keys from the first page of the bucket's list, with empty objects last. It
// skips archived objects. It also skips folder markers, which some stores list but do not serve.
func listSamples(ctx context.Context, c *Client) ([]string, error) {
	page, err := c.Query(ctx, object.Query{
		Operation: object.ListObjectsV2, List: object.List{MaxKeys: object.MaxListKeys},
	}, Call{})
	if err != nil {
		return nil, err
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
	return keys[:min(len(keys), maxSamples)], nil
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
