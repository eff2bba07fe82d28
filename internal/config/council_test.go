package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestVotesAndRecoveryAreChecked(t *testing.T) {
	const joined = "gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==, join: [a:1], "
	for _, c := range []struct{ cluster, refusal, warning string }{
		{cluster: joined + "expect: 3, voter: false"}, // the other nodes choose a founder
		{cluster: joined + "expect: 3, voter: false, founder: n-1"},
		{cluster: joined + "expect: 3, voter: false, founder: n-0", refusal: "it is the founder"},
		{cluster: joined + "founder: n-0", refusal: "cluster.join: needs cluster.expect"},
		{cluster: joined + "founder: n-1", refusal: "cluster.join: needs cluster.expect"},
		{cluster: joined + "expect: 1, voter: false", refusal: "it is the founder"},
		{cluster: "voter: false", refusal: "no node that may vote"},
		{cluster: joined + "expect: 2, voter: false", warning: "too few nodes may vote"},
		{cluster: joined + "expect: 2, recover_after: 10s"},
		{cluster: joined + "expect: 1, founder: n-1, recover_after: 1m", refusal: "needs an expect above half"},
		{cluster: joined + "expect: 3, recover_after: 30s, lease: 20s", refusal: "twice the lease"},
		{cluster: joined + "expect: 3, recover_after: 9s", refusal: "out of range"},
	} {
		text := "node: {name: n-0}\ncluster: {" + c.cluster + "}" + oneBucket
		_, warnings, err := parse("f", []byte(text), environment(), thisHost)
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got the error %v, want %q", c.cluster, err, c.refusal)
		}
		if err == nil && ((len(warnings) > 0) != (c.warning != "") || !strings.Contains(fmt.Sprint(warnings), c.warning)) {
			t.Errorf("%s: got the warnings %v, want %q", c.cluster, warnings, c.warning)
		}
	}
}
