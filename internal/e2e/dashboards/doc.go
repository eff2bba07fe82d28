// Package dashboards tests deploy/grafana and the Prometheus rules with Debian's Prometheus, which scrapes three
// nodes under load. Each panel's query must return data, and no alert may fire. `make test-dashboards` runs it.
package dashboards
