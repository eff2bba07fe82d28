package config

import (
	"fmt"
	"testing"
)

// Keys that have no effect give a warning, so that one file can serve nodes with and without a zone.
func TestRoutingKeysWithoutEffectGiveAWarning(t *testing.T) {
	const weight = "[f:2:79: buckets[0].s3.replicas[0].weight: has no effect without routing: weighted]"
	const zone = "[f:2:77: buckets[0].s3.replicas[0].zone: has no effect on this node, because node.zone is not set]"
	for _, c := range []struct{ node, s3, replica, want string }{
		{"name: n", "", "weight: 2", weight},
		{"name: n", ", routing: weighted", "weight: 2", "[]"},
		{"name: n", "", "zone: a", zone},
		{"name: n, zone: b", "", "zone: a", "[]"},
	} {
		text := fmt.Sprintf("node: {%s}\nbuckets: [{name: b, s3: {bucket: b, replicas: [{name: r, bucket: far, %s}]%s}, "+
			"auth: {enabled: false}}]"+ttlLine,
			c.node, c.replica, c.s3)
		_, warnings, err := parse("f", []byte(text), environment(), thisHost)
		if got := fmt.Sprint(warnings); err != nil || got != c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}
