package setup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// statement has actions on the objects of all buckets, or on the buckets or the queue themselves.
type statement struct {
	onObjects bool
	actions   string // separated by spaces, without the service
}

// statements returns the rights that the nodes need.
func (s *Settings) statements() []statement {
	all := []statement{
		{true, "GetObject GetObjectVersion"},
		{true, "GetObjectTagging GetObjectVersionTagging GetObjectAttributes GetObjectVersionAttributes"},
		{false, "ListBucket"}, // also for a public bucket: without it, S3 hides a missing object behind a 403
	}
	hasEvery := slices.Contains(s.Buckets, object.Every)
	if hasEvery {
		all = append(all, statement{false, "ListAllMyBuckets"})
	}
	switch {
	case s.NeedsQueue(): // for check --connect
		all = append(all, statement{false, "GetBucketNotification"})
	case s.NeedsStream() && hasEvery:
		all = append(all, statement{false, "ListenBucketNotification ListenNotification"})
	case s.NeedsStream():
		all = append(all, statement{false, "ListenBucketNotification"})
	}
	if !s.Writes {
		return all
	}
	if !s.NeedsStream() { // MinIO refuses a policy with these actions
		all = append(all, statement{true, "GetObjectAcl GetObjectVersionAcl PutObjectAcl PutObjectVersionAcl"})
	}
	// Each subject has a statement of its own, which an operator can remove.
	return append(all,
		statement{true, "PutObject AbortMultipartUpload ListMultipartUploadParts"},
		statement{true, "DeleteObject"},
		statement{false, "ListBucketMultipartUploads GetBucketVersioning ListBucketVersions"},
		statement{true, "PutObjectTagging PutObjectVersionTagging DeleteObjectTagging DeleteObjectVersionTagging"},
		statement{true, "GetObjectRetention PutObjectRetention GetObjectLegalHold RestoreObject"})
}

// policy returns the IAM policy of the nodes.
func (n *node) policy() string {
	var texts []string
	for _, one := range n.statements() {
		texts = append(texts, one.text("Allow", "s3:", n.BucketARNs()))
	}
	const erasing = "DeleteObjectVersion PutObjectLegalHold"
	switch {
	case n.Erase:
		texts = append(texts, statement{true, erasing}.text("Allow", "s3:", n.BucketARNs()))
	case n.Writes && n.Endpoint != "": // at MinIO, DeleteObject includes versions unless they are denied
		texts = append(texts, statement{true, erasing}.text("Deny", "s3:", n.BucketARNs()))
	}
	if n.Queue != "" {
		reads := statement{actions: "ReceiveMessage DeleteMessage GetQueueAttributes"}
		texts = append(texts, reads.text("Allow", "sqs:", []string{n.QueueARN()}))
	}
	return "{\n  \"Version\": \"2012-10-17\",\n  \"Statement\": [\n" + strings.Join(texts, ",\n") + "\n  ]\n}\n"
}

func (s *Settings) partition() string {
	if strings.HasPrefix(s.Region, "us-gov-") {
		return "aws-us-gov"
	}
	return object.PartitionOf(s.Region).Name
}

// BucketARNs returns the names that policies have for the buckets.
func (s *Settings) BucketARNs() (arns []string) {
	for _, bucket := range s.Buckets {
		if !strings.Contains(bucket, ":") {
			bucket = ":" + bucket // the field before the name is for Ceph's tenant
		}
		arns = append(arns, "arn:"+s.partition()+":s3::"+bucket)
	}
	return arns
}

// text returns the statement as JSON. A short one takes one line.
func (t statement) text(effect, service string, resources []string) string {
	suffix := ""
	if t.onObjects {
		suffix = "/*"
	}
	actions := strings.Fields(t.actions)
	layout := `    {"Effect": %q, "Action": %s, "Resource": %s}`
	if len(actions) > 2 || len(resources) > 1 {
		layout = "    {\n      \"Effect\": %q,\n      \"Action\": %s,\n      \"Resource\": %s\n    }"
	}
	return fmt.Sprintf(layout, effect, oneOrList(service, actions, ""), oneOrList("", resources, suffix))
}

// oneOrList returns the names as a JSON array, or a single name as a string. The names must be printable ASCII.
func oneOrList(prefix string, names []string, suffix string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = strconv.Quote(prefix + name + suffix)
	}
	if len(quoted) == 1 {
		return quoted[0]
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
