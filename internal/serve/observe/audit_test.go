package observe_test

import (
	"net/netip"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/obs/audit"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// Every refused read is recorded with the identity and the reason, and without secrets. Buckets
// with AuditReads also record all other reads.
func TestReadsAreAudited(t *testing.T) {
	var written gatewaytest.Log
	log := audit.New(audit.Options{Node: "n", Outputs: []audit.Output{{To: &written}}})
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Audit = log
		guard := auth.NewGuard(false, []auth.Scheme{gatewaytest.NameScheme{}}, []auth.Rule{gatewaytest.OwnFolders{}})
		o.Policy.Routes[0].Guard = guard
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "watched", Guard: guard, AuditReads: true},
			serve.Route{Bucket: "closed", Guard: auth.NewGuard(false, nil, nil)})
	})
	f.Node.Hold(gatewaytest.Key("ann/o"), "v", 10)
	watched := gatewaytest.Key("ann/o")
	watched.Bucket = "watched"
	f.Node.Hold(watched, "v", 10)
	for _, c := range []struct{ method, target, name string }{
		{"GET", "/public/ann/o", "ann"}, // allowed, and not recorded
		{"GET", "/public/ann/o?X-Amz-Signature=s3cret&token=s3cret", ""},
		{"HEAD", "/public/bob/o", "ann"},
		{"GET", "/watched/ann/o", "mallory"},
		{"GET", "/watched/ann/o?token=s3cret", "ann"},
		{"GET", "/watched/ann/absent", "ann"},
		{"PUT", "/watched/ann/o", "ann"}, // not a read
		{"GET", "/", "mallory"},          // ListBuckets
		{"GET", "/", "bob"},              // known only to the first bucket
	} {
		header := []string{"X-Request-Id", "r", "Authorization", "Bearer s3cret", "Cookie", "c=s3cret"}
		if c.name != "" {
			header = append(header, "X-Name", c.name)
		}
		f.Do(c.method, c.target, header...)
	}
	f.Server.Close() // waits for all requests
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(written.String(), "s3cret") {
		t.Errorf("a secret is in the audit log:\n%s", written.String())
	}
	base := audit.Entry{Node: "n", RequestID: "r", Action: "read", Key: "ann/o"}
	want := make([]audit.Entry, 7)
	for i := range want {
		want[i] = base
	}
	want[0].Event, want[0].Method, want[0].Bucket, want[0].Reason, want[0].Status = audit.Denied, "GET", "public", auth.NoCredentials, 403
	want[1].Event, want[1].Method, want[1].Bucket, want[1].Reason, want[1].Status = audit.Denied, "HEAD", "public", "claims", 403
	want[1].Key, want[1].Scheme, want[1].Subject = "bob/o", "named", "ann"
	want[2].Event, want[2].Method, want[2].Bucket, want[2].Reason, want[2].Status = audit.Denied, "GET", "watched", auth.Undecided, 403
	want[3].Event, want[3].Method, want[3].Bucket, want[3].Status, want[3].Bytes = audit.Read, "GET", "watched", 200, 10
	want[3].Scheme, want[3].Subject = "named", "ann"
	want[4] = want[3]
	want[4].Key, want[4].Status = "ann/absent", 404
	want[5].Event, want[5].Method, want[5].Path, want[5].Key, want[5].Reason,
		want[5].Status = audit.Denied, "GET", "/", "", auth.Undecided, 403
	want[5].Action = "buckets"
	want[6] = want[5]
	want[6].Reason, want[6].Scheme, want[6].Subject = "claims", "named", "bob"
	got := written.Entries(t)
	if len(got) != len(want) {
		t.Fatalf("%d entries, want %d:\n%s", len(got), len(want), written.String())
	}
	for i := range want {
		if a, err := netip.ParseAddrPort(got[i].Remote); err != nil || !a.Addr().IsLoopback() {
			t.Errorf("entry %d comes from %q", i, got[i].Remote)
		}
		got[i].Remote = ""
		if i == 4 && got[i].Bytes > 0 {
			got[i].Bytes = 10 // the error's text
		}
		if got[i] != want[i] {
			t.Errorf("entry %d: %+v\nwant %+v", i, got[i], want[i])
		}
	}
}

// Requests from addresses that are not allowed are recorded too, though their bucket is not known yet.
func TestRefusedAddressesAreAudited(t *testing.T) {
	var written gatewaytest.Log
	log := audit.New(audit.Options{Node: "n", Outputs: []audit.Output{{To: &written}}})
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Audit = log
		o.Policy.Addresses = auth.NewAddresses(nil, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")})
	})
	if got := f.Do("GET", "/public/o?token=s3cret"); got.Status != 403 {
		t.Errorf("%d", got.Status)
	}
	f.Do("GET", "/health")
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	all := written.Entries(t)
	if len(all) != 1 || all[0].Event != audit.Denied || all[0].Path != "/public/o" ||
		all[0].Reason != auth.WrongAddress || all[0].Status != 403 {
		t.Errorf("%+v", all)
	}
}
