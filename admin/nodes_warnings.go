package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// fewerNodes warns if the cluster has fewer running nodes than cluster.expect.
func fewerNodes(nodes []NodeView, expect int, voters []string) []string {
	running := 0
	for _, n := range nodes {
		if n.State != "failed" {
			running++
		}
	}
	if running >= expect {
		return nil
	}
	text := fmt.Sprintf("The cluster has only %d of %d nodes (`cluster.expect`).", running, expect)
	if len(voters) == 1 {
		text += " The council's only voter is " + voters[0] + ", so purges and leases stop if it fails."
	}
	return []string{text + " To do: start the missing nodes, or lower `cluster.expect`."}
}

// deniedBuckets warns of each bucket whose S3 has denied nearly all of the latest reads of some nodes.
func deniedBuckets(nodes []NodeView) (warnings []string) {
	denied := map[string][]string{}
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		for _, b := range n.Status.S3 {
			if b.DeniesReads {
				denied[b.Bucket] = append(denied[b.Bucket], n.Name)
			}
		}
	}
	for _, bucket := range slices.Sorted(maps.Keys(denied)) {
		warnings = append(warnings, fmt.Sprintf("S3 has denied nearly all misses of bucket %s on %s in the last "+
			"minute. To do: check the nodes' permissions with `rookery check --connect`, and see the keys and S3's "+
			"message in `rookery tail --status 403`. Without s3:ListBucket, S3 also denies reads of missing objects.",
			bucket, strings.Join(denied[bucket], ", ")))
	}
	return warnings
}
