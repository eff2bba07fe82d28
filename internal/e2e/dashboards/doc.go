// Package dashboards tests deploy/grafana and the rules for Prometheus with Debian's Prometheus, which
// scrapes three nodes under load: each query of a panel returns data, and no alert is raised. Run it with
// make test-dashboards.
package dashboards
