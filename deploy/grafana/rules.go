package main

import (
	"bytes"
	"fmt"
	"strings"
)

// savingsRules returns recording rules for costs.
func savingsRules() []byte {
	var text bytes.Buffer
	text.WriteString(`# Costs per second by bucket, for your own dashboards and alerts. ` +
		`Add this file to rule_files if you need
# them: Rookery's dashboards do not. A recorded cost keeps the price of its time.
# While rookery_cluster_members_without_zone is above 0, the paid cost lacks bytes between zones.
# Written by go run ./deploy/grafana.
groups:
  - name: rookery-savings
    rules:
`)
	for _, r := range []struct{ name, expr string }{
		{"rookery:s3_alone_cost:rate5m", s3Alone("5m")},
		{"rookery:paid_cost:rate5m", paid("5m")},
	} {
		expr := strings.NewReplacer("{node}", "", "{node,", "{", "increase(",
			"rate(", " @ end()", "", "\n", "\n          ").Replace(r.expr)
		fmt.Fprintf(&text, "      - record: %s\n        expr: |-\n          %s\n", r.name, expr)
	}
	return text.Bytes()
}
