// Package dashboards tests deploy/grafana and the Prometheus rules with Debian's Prometheus, which scrapes three
// nodes under load. Each panel's query must return data, and no alert may fire. Another test stages outages, each of
// which must raise the alert for its cause, beside healthy loads. `make test-dashboards` runs them.
package dashboards
