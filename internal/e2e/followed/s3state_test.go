package followed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// attention returns the warnings of the overview.
func (o *office) attention() string {
	v := view[admin.Nodes](o, "/admin/nodes")
	for _, r := range v.Refusing {
		v.Warnings = append(v.Warnings, r.Text)
	}
	return strings.Join(v.Warnings, "\n")
}

func TestDeniedReadsAreReportedForAMinute(t *testing.T) {
	testkit.Slow(t)
	for _, names := range []int{1, 15} {
		inOffice(t, func(o *office) {
			readEachSecond := func(bucket string, seconds, status int) {
				for i := range seconds {
					o.send("ann", i%3, http.MethodGet, fmt.Sprintf("%s/%d", bucket, i%names)).RequireStatus(status)
					time.Sleep(time.Second)
				}
			}
			for i := range names {
				o.put("strict", fmt.Sprint(i), "text")
			}
			readEachSecond("strict", 120, http.StatusOK)
			o.store.Everything(&s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
			readEachSecond("strict", 59, http.StatusForbidden)
			for _, want := range []string{"S3 has denied nearly all misses of bucket strict", "Bucket strict has refused most"} {
				if got := o.attention(); !strings.Contains(got, want) {
					o.t.Errorf("%d names: got %q, want %q in it", names, got, want)
				}
			}
			for _, n := range view[admin.Nodes](o, "/admin/nodes").Nodes {
				if s := n.Status; s.Health.State != admin.HealthOK || !s.Ready.Ready {
					o.t.Errorf("%s: got %+v and %+v, want it healthy and ready", n.Name, s.Health, s.Ready)
				}
			}
			o.store.Everything(nil)
			time.Sleep(time.Minute) // as with hits, S3 gets no read that would show the repair
			if got := o.attention(); strings.Contains(got, "S3 has denied") {
				o.t.Errorf("%d names: got %q a minute after the last denial, want no such warning", names, got)
			}
			time.Sleep(15 * time.Second) // the responses to clients are sampled
			if got := o.attention(); got != "" {
				o.t.Errorf("%d names: got %q after the repair, want no warning", names, got)
			}
		})
	}
}

// expectState checks that a bucket has a state on some node, and an unknown one on the others.
func (o *office) expectState(when, bucket string, want admin.S3State) admin.S3Bucket {
	o.t.Helper()
	all := o.stateOf(bucket)
	i := slices.IndexFunc(all, func(b admin.S3Bucket) bool { return b.State == want })
	if i < 0 || slices.ContainsFunc(all, func(b admin.S3Bucket) bool { return b.State != want && b.State != admin.S3Unknown }) {
		o.t.Fatalf("%s: got %+v, want %s", when, all, want)
	}
	return all[i]
}

func TestTheStateOfS3IsThatOfTheLastMinute(t *testing.T) {
	inOffice(t, func(o *office) {
		if b := o.expectState("at first", "strict", admin.S3Unknown); !b.LastResponse.IsZero() {
			o.t.Errorf("got a response at %v, want none", b.LastResponse)
		}
		read := time.Now()
		o.send("ann", 0, http.MethodGet, "strict/probe").RequireStatus(http.StatusOK)
		o.expectState("after a read", "strict", admin.S3Available)
		time.Sleep(61 * time.Second)
		o.expectState("without reads", "strict", admin.S3Unknown)
		isOfRead := func(b admin.S3Bucket) bool { return b.LastResponse.Sub(read).Abs() < time.Second }
		if all := o.stateOf("strict"); !slices.ContainsFunc(all, isOfRead) {
			o.t.Errorf("got %+v, want a last response at %v", all, read)
		}

		o.store.Everything(&s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"})
		o.send("ann", 0, http.MethodGet, "strict/probe")
		o.expectState("after a failed read", "strict", admin.S3Failing)
		o.store.Everything(nil)
		o.send("ann", 0, http.MethodGet, "strict/probe").RequireStatus(http.StatusOK)
		o.expectState("after the repair", "strict", admin.S3Available)
	})
}

func TestAFailedSubscriptionIsAFailedRequest(t *testing.T) {
	inOffice(t, func(o *office) {
		time.Sleep(time.Minute)
		o.store.setStreams(down)
		time.Sleep(recovery)
		o.expectState("with 503", bucket, admin.S3Failing)
		o.store.setStreams(live)
		time.Sleep(3 * time.Minute)
		o.expectState("with an idle stream", bucket, admin.S3Unknown)
		o.network.Links.Split(nodeIPs, []string{"10.0.0.100"})
		time.Sleep(time.Minute)
		if all := o.stateOf(bucket); slices.ContainsFunc(all, func(b admin.S3Bucket) bool { return b.State == admin.S3Available }) {
			o.t.Errorf("got %+v for a store that cannot be reached, want it not available", all)
		}
		o.network.Links.Heal()
	})
}
