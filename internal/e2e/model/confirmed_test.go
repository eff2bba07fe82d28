package model

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	coreobject "rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes"
	kinds "rookery/internal/testkit/readers"
	"rookery/internal/testkit/sigtest"
)

var signer = sigtest.Signer{AccessKey: "AKMODEL", Secret: "the secret of the model's clients"}

// contenders is the number of readers that share one small object, and overwrite it often.
const contenders = 4

func TestAllClientsReadWhatS3Has(t *testing.T) {
	s3 := startOrigin(t, true)
	straight := &way{name: "straight", objects: addObjects(s3, "straight", private), plan: withContenders}
	through := &way{name: "nodes", objects: addObjects(s3, "nodes", private), plan: withContenders}
	options := optionsOf(t, 3)
	options.NoTTL = true
	for _, b := range append(slices.Clone(buckets), private) {
		options.Buckets += b.entryWithoutTTL(s3, "", "")
	}
	compare(t, s3, straight, through, urlsOf(nodes.Run(t, options)))
	s3.checkHistory(t)
}

// entryWithoutTTL returns the bucket's entry, with further keys for its sections s3 and cache. Each ends with a comma.
func (b bucket) entryWithoutTTL(s3 *origin, s3Keys, cacheKeys string) string {
	auth := kinds.Auth(signer)
	switch {
	case b.isPrivate:
		auth = fmt.Sprintf("{enabled: true, sigv4: {keys: [{access_key: %s, secret_key: %q}]}}",
			signer.AccessKey, signer.Secret)
	case b.strict:
		cacheKeys += " profile: strict"
	default:
		cacheKeys += " ttl: 0s"
	}
	return fmt.Sprintf(`  - name: %[1]s
    s3: {%[3]s bucket: %[1]s, endpoint: %[2]q, access_key: a, secret_key: b}
    cache: {%[4]s}
    auth: %[5]s
`, b.name, s3.URL, s3Keys, cacheKeys, auth)
}

// checkHistory checks that the reads are linearisable, and that enough of them could have been outdated.
func (s *origin) checkHistory(t *testing.T) {
	t.Helper()
	summary, err := s.record.Check()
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

func withContenders(p planner, reader int, objects []*object) []read {
	reads := p.plan(objects, readsEach)
	if reader < contenders {
		shared := slices.IndexFunc(objects, func(o *object) bool { return o.bucket == unversioned && o.size > kib })
		reads = p.contend(objects[shared])
	}
	return strongly(reader, reads)
}

// strongly gives the reads the credentials of their reader, and has them recorded in the history.
func strongly(reader int, reads []read) []read {
	for i := range reads {
		reads[i].client, reads[i].isStrong = kinds.Nth(reader), true
		if reads[i].object.bucket.isPrivate {
			reads[i].client = kinds.Signing
		}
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
		Key: o.historyKey(), Version: x.version.number, IsConfirmed: true,
		Via:     fmt.Sprint(x.read, " ", x.client, ", ", cache),
		Invoked: invoked, Completed: o.record.Now(),
	})
}
