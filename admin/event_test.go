package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// bridged returns an event of the S3 bucket acme in the format of EventBridge.
func bridged(kind, key, sequencer string) string {
	return fmt.Sprintf(`{"id":"1","detail-type":%q,"source":"aws.s3",`+
		`"detail":{"bucket":{"name":"acme"},"object":{"key":%q,"sequencer":%q}}}`,
		kind, key, sequencer)
}

func TestEventBridgeEventKinds(t *testing.T) {
	c := newCouncil()
	url := eventsURL(t, c)
	for kind, purges := range map[string]bool{
		"Object Created": true, "Object Deleted": true, "Object Tags Added": true, "Object Tags Deleted": true, "Object ACL Updated": true,
		"Object Restore Initiated": true, "Object Restore Completed": true, "Object Restore Expired": true,
		"Object Storage Class Changed": true, "Object Access Tier Changed": true, "Something New": true,
	} {
		before := len(c.orders())
		v := events(t, url, bridged(kind, "k", kind))
		if purged := len(c.orders()) > before; purged != purges || v.Records != 1 ||
			(v.Purged == 1) != purges || (v.Ignored == 1) == purges {
			t.Errorf("%s: purged %t, %+v", kind, purged, v)
		}
	}
	if v := events(t, url, `{"detail-type":"AWS API Call via CloudTrail","detail":{}}`); v.Ignored != 1 {
		t.Errorf("an event without an object: %+v", v)
	}
	if v := events(t, url, bridged("Object Created", "k", "Object Created")); v.Duplicates != 1 {
		t.Errorf("the same event again: %+v", v)
	}
	if events(t, url, bridged("Object Created", "%zz+", "1")); !slices.Equal(c.last(t).Scopes, inBothBuckets("%zz+")) {
		t.Errorf("a key that looks encoded: %+v", c.last(t).Scopes)
	}
	for body, message := range map[string]string{
		bridged("Object Created", "", "1"):                                  "no key of an object",
		bridged("Object Created", strings.Repeat("k", 1025), "1"):           "at most 1024 bytes",
		`{"detail-type":"Object Created"}`:                                  "no name of a bucket",
		`{"detail-type":"Object Created","detail":{"bucket":{"name":"a"}}}`: "no key of an object",
		`{"detail-type":7,"detail":{"bucket":{"name":"acme"}}}`:             "malformed JSON",
	} {
		res, answer := post(t, url, body)
		checkFailure(t, res, answer, 400, "bad_request", message)
	}
}
