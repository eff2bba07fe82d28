package main

import (
	"fmt"
	"slices"
	"strings"

	"rookery/internal/cost/savings"
)

// money is a number whose legend has the currency.
const money = "none"

// cost returns a formula as a query, by bucket and currency. A counter may be missing, as on nodes of older
// releases, and "+" would then give no result. So the products get a label that tells them apart, and are added by sum.
// With the price at the end of the graph, a corrected price also corrects the past.
func cost(f savings.Formula, over string) string {
	var products []string
	add := func(sign string, counters []string, item savings.Item) {
		for _, counter := range counters {
			products = append(products, fmt.Sprintf(`label_replace(%ssum by (job, bucket) (increase(%s[%s])) `+
				`* on (job) group_left (currency) max by (job, `+
				`currency) (rookery_price{item=%q} @ end()), "term", "%d", "", "")`,
				sign, ofNodes(counter), over, item, len(products)+1))
		}
	}
	for _, term := range f {
		add("", term.Counters, term.Item)
		add("-", term.LessCounters, term.Item)
	}
	return "sum by (job, bucket, currency) (\n" + strings.Join(products, "\nor ") + "\n)"
}

// ofNodes limits a counter to the nodes that the reader has selected.
func ofNodes(counter string) string {
	if name, labels, ok := strings.Cut(counter, "{"); ok {
		return name + "{node," + labels
	}
	return counter + "{node}"
}

func s3Alone(over string) string { return cost(savings.S3Alone, over) }
func paid(over string) string    { return cost(savings.Paid, over) }

// nodes returns what the nodes have cost in the time of the dashboard.
const nodes = `sum by (job) ` +
	`(count_over_time(rookery_price{node,item="node"}[$__range:$__interval])) * $__interval_ms / 1000 ` +
	`* on (job) group_left (currency) max by (job, currency) (rookery_price{item="node"} @ end())`

func costs() dashboard {
	sum := func(expr string) string { return "sum by (currency) (\n" + expr + "\n)" }
	const perCurrency = "{{currency}}"
	// The price has no bucket, so it matches only the value for all buckets.
	ofAll := "(" + sum(strings.Replace(nodes, "{node,", `{node,bucket=~"$bucket",`, 1)) + " or 0 * " + sum(nodes) + ")"
	return dashboard{
		name: "rookery-savings", title: "Rookery: savings", hasBuckets: true,
		about: "What the cluster saves, at the prices of its configuration.",
		panels: append([]panel{
			{
				kind: stat, title: "Saved", width: 5, unit: money, limits: []limit{{0, "red"}, {1e-9, "green"}},
				about: "What S3 alone would have cost, less what you paid. " +
					"Red: the cluster costs more than it saves. The nodes count only if all buckets are selected.",
				queries: []query{{
					sum(s3Alone("$__range")) + "\n- " + sum(paid("$__range")) + "\n- " + ofAll, perCurrency,
				}},
			},
			{
				kind: stat, title: "S3 alone", width: 5, unit: money,
				about:   "What the same reads and listings would have cost without the cluster.",
				queries: []query{{sum(s3Alone("$__range")), perCurrency}},
			},
			{
				kind: stat, title: "Paid for S3 and transfers", width: 5, unit: money,
				about:   "What the nodes' requests to S3 and their transfers have cost.",
				queries: []query{{sum(paid("$__range")), perCurrency}},
			},
			{
				kind: stat, title: "Paid for nodes", width: 4, unit: money,
				about:   "prices.node_per_hour for each node while it ran. 0 if this price is not configured.",
				queries: []query{{sum(nodes), perCurrency}},
			},
			{
				kind: stat, title: "Nodes with an unknown zone", width: 5, unit: plain, limits: []limit{{1, "red"}},
				about: "Above 0, bytes between zones count as free, and the saving may be a loss. " +
					"Set node.zone or node.zone_file on each node.",
				queries: []query{{`max(rookery_cluster_members_without_zone{node})`, ""}},
			},
			{
				kind: graph, title: "Cost per hour", width: 12, unit: money,
				about: "The area between the lines is what you save, before the cost of the nodes.",
				queries: []query{
					{sum(s3Alone("1h")), "S3 alone, {{currency}}"},
					{sum(paid("1h")), "paid, {{currency}}"},
				},
			},
			{
				kind: ranked, title: "Saved by bucket", width: 12, unit: money,
				about: "The buckets that save most, before the cost of the nodes.",
				queries: []query{{
					"topk(15, (\n" + s3Alone("$__range") + "\n) - (\n" +
						paid("$__range") + "\n))", "{{bucket}}, {{currency}}",
				}},
			},
		}, slices.Concat(causes(), prices(), billedTraffic())...),
	}
}

// causes returns the panels that show why the nodes send requests to S3.
func causes() []panel {
	product := func(counter string, item savings.Item) string {
		return fmt.Sprintf(`label_replace(sum by (job, bucket, cause) (increase(%s[$__range])) `+
			`* on (job) group_left (currency) max by (job, currency) (rookery_price{item=%q} @ end()), `+
			`"term", %[2]q, "", "")`, counter, item)
	}
	products := []string{product("rookery_origin_cause_bytes_total{node}", savings.ItemFetch)}
	for _, item := range []savings.Item{savings.ItemGet, savings.ItemList} {
		var names []string
		for _, cause := range savings.Causes {
			if cause.Item == item {
				names = append(names, cause.Name)
			}
		}
		counter := fmt.Sprintf("rookery_origin_cause_requests_total{node,cause=~%q}", strings.Join(names, "|"))
		products = append(products, product(counter, item))
	}
	return []panel{
		{
			kind: ranked, title: "Paid to S3, by cause", width: 12, unit: money,
			about: "What the requests to S3 and their bytes have cost. " +
				"rookery savings --why names the prefixes, and the settings that would save it.",
			queries: []query{{
				"topk(15, sum by (bucket, cause, currency) (\n" + strings.Join(products, "\nor ") + "\n))",
				"{{bucket}}: {{cause}}, {{currency}}",
			}},
		},
		{
			kind: graph, title: "Requests to S3, by cause", width: 12, unit: perSecond,
			about: "Each request to S3 has one cause.",
			queries: []query{{
				`sum by (cause) (rate(rookery_origin_cause_requests_total{node}[$__rate_interval]))`, "{{cause}}",
			}},
		},
	}
}

// prices returns the panels that show what the amounts assume.
func prices() []panel {
	price := func(item savings.Item, units, legend string) query {
		return query{fmt.Sprintf(`max by (currency) (rookery_price{node,item=%q}) * %s`, item, units), legend}
	}
	const gb = "2^30"
	return []panel{
		{
			kind: ranked, title: "Prices of a GB", width: 12, unit: money,
			about: "If the way to the readers costs 0, no load balancer is priced, and each reader counts as being " +
				"in its node's zone. Set prices.balancer_per_gb and prices.cross_zone_readers.",
			queries: []query{
				price(savings.ItemEgress, gb, "S3 to readers, {{currency}}"),
				price(savings.ItemFetch, gb, "S3 to nodes, {{currency}}"),
				price(savings.ItemCrossZone, gb, "between zones, {{currency}}"),
				price(savings.ItemServe, gb, "nodes to readers, {{currency}}"),
			},
		},
		{
			kind: ranked, title: "Other prices", width: 12, unit: money,
			about: "From prices in the configuration. What costs 0 counts as free.",
			queries: []query{
				price(savings.ItemGet, "1e6", "a million GETs, {{currency}}"),
				price(savings.ItemList, "1e6", "a million listings, {{currency}}"),
				price(savings.ItemNode, "3600", "a node's hour, {{currency}}"),
			},
		},
	}
}

// billedTraffic returns the panels that compare clients' requests and bytes with those of S3.
func billedTraffic() []panel {
	return []panel{
		{
			kind: graph, title: "Requests", width: 12, unit: perSecond,
			about: "Each request to S3 costs money. The fewer of them for the same reads, the better.",
			queries: []query{
				{
					`sum(rate(rookery_requests_total{node,bucket!="",outcome!="none"}[$__rate_interval]))`,
					"from clients",
				},
				{`sum(rate(rookery_origin_requests_total{node}[$__rate_interval]))`, "to S3"},
			},
		},
		{
			kind: graph, title: "Bytes", width: 12, unit: bytesRate,
			about: "Bytes sent to clients, and how many of them S3 had to send.",
			queries: []query{
				{`sum(rate(rookery_sent_bytes_total{node,bucket!=""}[$__rate_interval]))`, "to clients"},
				{`sum(rate(rookery_origin_bytes_total{node}[$__rate_interval]))`, "from S3"},
			},
		},
	}
}
