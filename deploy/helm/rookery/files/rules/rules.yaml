# Service levels and costs, for Prometheus. Add this file to rule_files.
#
# The objectives: 99.9 % of the answers are not 5xx, and 99 % of the hits from memory or disk have their first byte
# within half a second.
# An alert fires when errors use up the budget of 30 days in 2 days (critical) or in 5 days (warning).
# The ratios are those of a whole job. Each alert joins them with the job's namespaces, by which it can be routed.
groups:
  - name: rookery-service-levels
    rules:
      - record: rookery:errors:ratio_rate5m
        expr: >-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[5m]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          )
          / sum by (job) (rate(rookery_requests_total{bucket!=""}[5m]))
      - record: rookery:errors:ratio_rate30m
        expr: >-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[30m]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          )
          / sum by (job) (rate(rookery_requests_total{bucket!=""}[30m]))
      - record: rookery:errors:ratio_rate1h
        expr: >-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[1h]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          )
          / sum by (job) (rate(rookery_requests_total{bucket!=""}[1h]))
      - record: rookery:errors:ratio_rate6h
        expr: >-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[6h]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          )
          / sum by (job) (rate(rookery_requests_total{bucket!=""}[6h]))
      - record: rookery:slow_hits:ratio_rate5m
        expr: >-
          1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[5m]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[5m]))
      - record: rookery:slow_hits:ratio_rate30m
        expr: >-
          1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[30m]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[30m]))
      - record: rookery:slow_hits:ratio_rate1h
        expr: >-
          1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[1h]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[1h]))
      - record: rookery:slow_hits:ratio_rate6h
        expr: >-
          1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[6h]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[6h]))
      - alert: RookeryErrorsFast
        expr: >-
          (rookery:errors:ratio_rate1h > 14.4 * 0.001 and rookery:errors:ratio_rate5m > 14.4 * 0.001)
          * on (job) group_right () group by (job, namespace) (last_over_time(rookery_requests_total{bucket!=""}[30m]))
        labels: {severity: critical}
        annotations: {summary: "{{ $value | humanizePercentage }} of the answers are errors (5xx).", runbook: docs/reference/troubleshooting.md#errors-that-clients-get}
      - alert: RookeryErrors
        expr: >-
          (rookery:errors:ratio_rate6h > 6 * 0.001 and rookery:errors:ratio_rate30m > 6 * 0.001)
          * on (job) group_right () group by (job, namespace) (last_over_time(rookery_requests_total{bucket!=""}[30m]))
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the answers are errors (5xx).", runbook: docs/reference/troubleshooting.md#errors-that-clients-get}
      - alert: RookerySlowHitsFast
        expr: >-
          (rookery:slow_hits:ratio_rate1h > 14.4 * 0.01 and rookery:slow_hits:ratio_rate5m > 14.4 * 0.01)
          * on (job) group_right () group by (job, namespace) (last_over_time(rookery_first_byte_seconds_count[30m]))
        labels: {severity: critical}
        annotations: {summary: "{{ $value | humanizePercentage }} of the hits from memory or disk wait longer than half a second for their first byte.", runbook: docs/reference/troubleshooting.md#reads-are-slow}
      - alert: RookerySlowHits
        expr: >-
          (rookery:slow_hits:ratio_rate6h > 6 * 0.01 and rookery:slow_hits:ratio_rate30m > 6 * 0.01)
          * on (job) group_right () group by (job, namespace) (last_over_time(rookery_first_byte_seconds_count[30m]))
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the hits from memory or disk wait longer than half a second for their first byte.", runbook: docs/reference/troubleshooting.md#reads-are-slow}
