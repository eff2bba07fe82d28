package model

import (
	"net/http"
	"slices"
	"testing"

	coreobject "rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// s3ClientMarks are the ways in which a node recognises an S3 client. These nodes check no signature.
var s3ClientMarks = []func(*http.Request){
	sigtest.Signer{AccessKey: "AKMODEL", Secret: "the secret of the model's clients"}.Sign,
	web.Header("Amz-Sdk-Invocation-Id", "5e1f0c52-7d0b-4f43-9a55-2f6b1c0d8e11"),
}

// contenders is the number of readers that share one small object, and overwrite it often.
const contenders = 4

func TestS3ClientsReadWhatS3Has(t *testing.T) {
	s3 := startOrigin(t, true)
	straight := &way{name: "straight", objects: addObjects(s3, "straight"), plan: asS3Clients}
	through := &way{name: "nodes", objects: addObjects(s3, "nodes"), plan: asS3Clients}
	compare(t, s3, straight, through, startNodes(t, s3, 3))

	summary, err := s3.record.Check()
	testkit.Must(t, err)
	t.Log(summary.Confirmed)
	if count := len(summary.Violations); count > 0 {
		t.Errorf("%d reads are not linearisable, want none", count)
	}
	for _, v := range summary.Violations[:min(10, len(summary.Violations))] {
		t.Error(v)
	}
	if least := readers * readsEach / 10; summary.Confirmed.Changed < least {
		t.Errorf("%d reads were the first after an overwrite, want at least %d", summary.Confirmed.Changed, least)
	}
}

func asS3Clients(p planner, reader int, objects []*object) []read {
	reads := p.plan(objects, readsEach)
	if reader < contenders {
		shared := slices.IndexFunc(objects, func(o *object) bool { return o.bucket == unversioned && o.size > kib })
		reads = p.contend(objects[shared])
	}
	for i := range reads {
		reads[i].asS3Client = s3ClientMarks[reader%len(s3ClientMarks)]
	}
	return reads
}

// contend returns reads without pauses, so that they often arrive while a node waits for S3.
func (p planner) contend(o *object) []read {
	reads := make([]read, readsEach)
	for i := range reads {
		reads[i] = read{object: o, node: p.IntN(3), method: http.MethodGet, writeBefore: p.IntN(3) == 0}
		switch p.IntN(4) {
		case 0:
			reads[i].method = http.MethodHead
		case 1:
			reads[i].byteRange = "bytes=0-999"
		}
	}
	return reads
}

func (o *object) historyKey() coreobject.Key {
	return coreobject.Key{Bucket: o.bucket.name, Name: o.key}
}

// recordConfirmed adds the transfer's first response to the history. cache is its X-Cache.
func (x *transfer) recordConfirmed(invoked history.Moment, cache string) {
	o := x.object
	o.record.Get(history.Get{
		Key: o.historyKey(), Version: x.version.number, IsConfirmed: true, Via: x.String() + " " + cache,
		Invoked: invoked, Completed: o.record.Now(),
	})
}
