# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  selector: {matchLabels: {app: rookery}}
  podMetricsEndpoints:
    - port: admin
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  groups:
    - name: rookery
      rules:
      - expr: group by (job) (up == 1 unless on (job, instance) rookery_build_info) and
          on (job) last_over_time(rookery_build_info[1d])
        record: rookery:job:shared
      - expr: |-
          up == 0 and on (job, instance) last_over_time(rookery_build_info[1d]) or (
            up == 0 and on (job) (
              last_over_time(rookery_build_info[1d]) or last_over_time(rookery:target:down[1d]) or up{job=~"(.+/)?rookery"}
            )
            unless on (job) last_over_time(rookery:job:shared[1d])
          )
        record: rookery:target:down
      - alert: RookeryClusterDown
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start
          summary: No node of {{ $labels.job }} answers Prometheus, so clients are probably
            not served.
        expr: group by (job, namespace) (last_over_time(rookery:target:down{weight!="0"}[1h])
          or last_over_time(rookery_build_info{weight!="0"}[1h])) unless on (job) rookery_build_info{weight!="0"}
        for: 2m
        labels:
          severity: critical
      - alert: RookeryNodeDown
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start
          summary: '{{ $labels.instance }} does not answer Prometheus. Any other nodes
            serve its objects.'
        expr: rookery:target:down
        for: 2m
        labels:
          severity: warning
      - alert: RookeryNodeGone
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start
          summary: 'A node of {{ $labels.job }} is gone: Prometheus finds only {{ $value
            }}. See whether a pod is pending.'
        expr: |-
          (
            (
              count by (job) (up{weight!="0"} and on (job) last_over_time(rookery_build_info[1d]))
              or 0 * count by (job) (last_over_time(rookery_build_info[1d]))
            )
            < max_over_time(count by (job) (rookery_build_info{weight!="0"})[1d:5m])
            unless count by (job) (up) >= max by (job) ({__name__=~"rookery_(council_members|cluster_members_expected)"})
            or count by (job) (up{weight!="0"}) < max by (job) (rookery_cluster_members_expected)
            or (0 * group by (job) (last_over_time(rookery:target:down[1d])) unless on (job) up)
          ) * on (job) group_right () group by (job, namespace) (last_over_time(rookery_build_info[1d]) or last_over_time(rookery:target:down[1d]))
        for: 10m
        labels:
          severity: warning
      - alert: RookeryNodeRestarts
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start
          summary: '{{ $labels.instance }} has restarted {{ $value }} times in an hour.
            It probably crashes, or is killed for lack of memory.'
        expr: changes(process_start_time_seconds[1h]) > 3 and on (job, instance) last_over_time(rookery_build_info[1h])
        labels:
          severity: warning
      - alert: RookeryReloadFailed
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: '{{ $labels.instance }} refuses its new configuration file and keeps
            using the previous one. /health and the log have the reason.'
        expr: rookery_config_reload_failed == 1
        for: 1m
        labels:
          severity: warning
      - alert: RookeryFilesNotReloaded
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: '{{ $labels.instance }} cannot use the changed files of {{ $labels.files
            }} and keeps using the old ones.'
        expr: increase(rookery_file_reload_errors_total[15m]) > 0
        for: 5m
        labels:
          severity: warning
      - alert: RookeryTokenFileUnusable
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: '{{ $labels.instance }} cannot use the token_file of an admin token,
            so its users may be locked out. /health or the log names the token.'
        expr: rookery_admin_token_files_unusable > 0
        for: 5m
        labels:
          severity: warning
      - alert: RookeryCertificateExpires
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }}
            expires in {{ $value | humanizeDuration }}.
        expr: label_replace({__name__=~"rookery_((server|admin|peer)_certificate|client_ca)_expiry_seconds"},
          "certificate", "$1", "__name__", "[a-z]+_([a-z]+)_.+") < 7 * 86400
        labels:
          severity: warning
      - alert: RookeryCertificateNotIssued
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: '{{ $labels.instance }} needs a new certificate, and has got none from
            the CA.'
        expr: rookery_acme_order_due == 1
        for: 30m
        labels:
          severity: warning
      - alert: RookeryRevocationListExpires
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: A revocation list of {{ $labels.instance }} expires in {{ $value |
            humanizeDuration }}. Then all certificates of its CA are refused.
        expr: rookery_client_crl_expiry_seconds < 4 * 3600
        labels:
          severity: critical
      - alert: RookeryDiskFull
        annotations:
          runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing
          summary: '{{ $labels.instance }} cannot cache new objects: its disk is full
            or fails.'
        expr: rookery_disk_full == 1
        for: 10m
        labels:
          severity: warning
      - alert: RookeryDiskGivenUp
        annotations:
          runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing
          summary: '{{ $labels.instance }} runs without one of its disks.'
        expr: rookery_disks_given_up > 0
        labels:
          severity: warning
      - alert: RookeryCorruptRecords
        annotations:
          runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing
          summary: The disk of {{ $labels.instance }} returns other bytes than were written.
        expr: increase(rookery_corrupt_records_total[1h]) > 0
        labels:
          severity: warning
      - alert: RookeryRingsDiffer
        annotations:
          runbook: docs/reference/troubleshooting.md#the-cluster-is-split
          summary: The nodes disagree on the owners of objects, so more than one node
            requests the same object from S3.
        expr: group by (job, namespace) (rookery_ring_digest) and on (job) (max by (job)
          (rookery_ring_digest) != min by (job) (rookery_ring_digest))
        for: 2m
        labels:
          severity: warning
      - alert: RookeryNoLeader
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-has-no-lease
          summary: 'The council has no leader: purges wait, and each hit is revalidated
            at S3. Bring back its voters; if they or their disks are gone for good, run
            `rookery council new`.'
        expr: group by (job, namespace) (rookery_council_leader) and on (job) (sum by
          (job) (rookery_council_leader) == 0)
        for: 2m
        labels:
          severity: critical
      - alert: RookeryQuorumLost
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-has-no-lease
          summary: Most voters of the council are gone, or have returned with empty disks.
            If they will not return with their disks, run `rookery council new` on one
            node.
        expr: group by (job, namespace) (rookery_council_quorum_lost) and on (job) (max
          by (job) (rookery_council_quorum_lost) == 1 unless max by (job) (rookery_council_leader)
          == 1)
        for: 1m
        labels:
          severity: critical
      - alert: RookeryTwoCouncils
        annotations:
          runbook: docs/reference/troubleshooting.md#the-cluster-is-split
          summary: The nodes belong to different councils, so no purge or write reaches
            all of them.
        expr: (max by (job) (rookery_council_other_nodes) > 0) * on (job) group_right
          () group by (job, namespace) (rookery_council_other_nodes)
        for: 2m
        labels:
          severity: critical
      - alert: RookeryWritesRefused
        annotations:
          runbook: docs/reference/troubleshooting.md#writes-or-purges-fail
          summary: '{{ $labels.instance }} refuses writes with 503.'
        expr: rookery_writes_refused == 1
        for: 1m
        labels:
          severity: critical
      - alert: RookeryWritesPending
        annotations:
          runbook: docs/reference/troubleshooting.md#writes-or-purges-fail
          summary: '{{ $labels.instance }} has responded to writes before their purge
            was complete, so other nodes may have served old objects.'
        expr: increase(rookery_pending_writes_total[10m]) > 0
        labels:
          severity: warning
      - alert: RookeryOutsideWriter
        annotations:
          runbook: docs/reference/troubleshooting.md#writes-or-purges-fail
          summary: Something writes to the exclusive bucket {{ $labels.bucket }} without
            the cluster. That can cause loss of data.
        expr: (sum by (job, bucket) (increase(rookery_unseen_changes_total[1h])) > 0)
          * on (job, bucket) group_right () group by (job, namespace, bucket) (last_over_time(rookery_unseen_changes_total[1h]))
        labels:
          severity: critical
      - alert: RookeryBucketNotFollowed
        annotations:
          runbook: docs/reference/troubleshooting.md#a-bucket-is-not-followed
          summary: The changes of bucket {{ $labels.bucket }} are not followed, so each
            read is revalidated. /health has the reason.
        expr: min by (job, namespace, bucket) (avg_over_time(rookery_bucket_followed[5m])
          and rookery_bucket_followed) < 0.5
        for: 5m
        labels:
          severity: warning
      - alert: RookeryNoLease
        annotations:
          runbook: docs/reference/troubleshooting.md#a-node-has-no-lease
          summary: '{{ $labels.instance }} has no lease, so each of its hits is revalidated
            at S3.'
        expr: rookery_council_lease_seconds <= 0
        for: 2m
        labels:
          severity: warning
      - alert: RookerySlowNode
        annotations:
          runbook: docs/reference/troubleshooting.md#reads-are-slow
          summary: The node {{ $labels.peer }} is far slower than the others, which pass
            it over.
        expr: group by (job, namespace, peer) (last_over_time(rookery_peer_slow[2m]))
          and on (job, peer) (max by (job, peer) (max_over_time(rookery_peer_slow[2m]))
          == 1)
        for: 5m
        labels:
          severity: warning
      - alert: RookeryBodiesAborted
        annotations:
          runbook: docs/reference/troubleshooting.md#downloads-are-truncated
          summary: Clients of {{ $labels.instance }} received incomplete answers, because
            the rest of an object could not be read.
        expr: rate(rookery_bodies_aborted_total{reason="source"}[5m]) > 0
        labels:
          severity: warning
      - alert: RookeryTokenKeysOld
        annotations:
          runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates
          summary: '{{ $labels.instance }} cannot fetch the keys of {{ $labels.issuer
            }}.'
        expr: time() - rookery_jwks_fetched_timestamp_seconds > 7200
        labels:
          severity: warning
      - alert: RookeryOriginUnhealthy
        annotations:
          runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node
          summary: S3 fails for bucket {{ $labels.bucket }}, replica {{ $labels.replica
            }}; cached objects are still served.
        expr: rookery_origin_healthy == 0
        for: 2m
        labels:
          severity: critical
      - alert: RookeryOriginRefusesCredentials
        annotations:
          runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node
          summary: S3 refuses the credentials of {{ $labels.instance }} for bucket {{
            $labels.bucket }}, replica {{ $labels.replica }}. /health has the reason.
        expr: sum without (outcome) (rate(rookery_origin_access_total{outcome="bad_credentials"}[3m]))
          / sum without (outcome) (rate(rookery_origin_access_total[3m])) > 0.5
        for: 3m
        labels:
          severity: critical
      - alert: RookeryOriginDeniesAccess
        annotations:
          runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node
          summary: S3 denies most requests of {{ $labels.instance }} for bucket {{ $labels.bucket
            }}. The node lacks a right, or the objects are missing.
        expr: |-
          max by (job, namespace, instance, bucket) (
            (sum without (outcome) (increase(rookery_origin_access_total{outcome="denied"}[5m])) >= 10)
            / sum without (outcome) (increase(rookery_origin_access_total[5m]))
          ) > 0.5 or (sum by (job, namespace, instance, bucket) (increase(rookery_origin_denied_responses_total[5m])) >= 10) / sum by (job, namespace, instance, bucket) (increase(rookery_requests_total[5m])) > 0.5
        for: 5m
        labels:
          severity: warning
      - alert: RookerySQSNotPolled
        annotations:
          runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive
          summary: No node reads {{ $labels.queue }}, so changed objects are not purged.
        expr: (min by (job, queue) (rookery_sqs_poll_age_seconds) > 120) * on (job, queue)
          group_right () group by (job, namespace, queue) (rookery_sqs_poll_age_seconds)
        for: 1m
        labels:
          severity: critical
      - alert: RookerySQSBehind
        annotations:
          runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive
          summary: Purges from {{ $labels.queue }} are {{ $value | humanizeDuration }}
            late.
        expr: (sum by (job, queue) (rate(rookery_sqs_message_age_seconds_sum[5m])) / sum
          by (job, queue) (rate(rookery_sqs_message_age_seconds_count[5m])) > 60) * on
          (job, queue) group_right () group by (job, namespace, queue) (last_over_time(rookery_sqs_message_age_seconds_count[5m]))
        for: 5m
        labels:
          severity: warning
      - alert: RookerySQSUnreadable
        annotations:
          runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive
          summary: '{{ $labels.queue }} has unreadable messages, whose objects are not
            purged.'
        expr: (sum by (job, queue) (increase(rookery_sqs_messages_total{outcome="unreadable"}[15m]))
          > 0) * on (job, queue) group_right () group by (job, namespace, queue) (last_over_time(rookery_sqs_messages_total[15m]))
        labels:
          severity: warning
      - alert: RookeryJobsFail
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: '{{ $value | humanizePercentage }} of the jobs of the kind {{ $labels.kind
            }} fail.'
        expr: (sum by (job, kind) (rate(rookery_derive_jobs_total{outcome=~"failed|timeout|unsupported"}[10m]))
          / sum by (job, kind) (rate(rookery_derive_jobs_total[10m])) > 0.05) * on (job,
          kind) group_right () group by (job, namespace, kind) (last_over_time(rookery_derive_jobs_total[10m]))
        for: 10m
        labels:
          severity: warning
      - alert: RookeryWorkersBusy
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: '{{ $labels.instance }} refuses jobs, because its workers are busy.'
        expr: rate(rookery_derive_jobs_total{outcome="busy"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
      - alert: RookeryWorkersCrash
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: Workers of {{ $labels.instance }} crash or exceed their memory.
        expr: increase(rookery_derive_worker_ends_total{reason=~"crashed|memory"}[15m])
          > 3
        labels:
          severity: warning
      - alert: RookeryEventsLost
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: '{{ $labels.instance }} has lost events, so clients that resume there
            get a reset.'
        expr: increase(rookery_events_journal_gaps_total[15m]) > 0
        labels:
          severity: warning
      - alert: RookeryRedisFails
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: Redis fails for {{ $labels.instance }}, which reads from S3 instead.
        expr: sum by (job, namespace, instance) (rate(rookery_redis_errors_total[5m]))
          > 0
        for: 10m
        labels:
          severity: warning
      - alert: RookeryLogLost
        annotations:
          runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs
          summary: '{{ $labels.instance }} loses lines of its log or audit log.'
        expr: increase(rookery_log_lost_total[15m]) > 0 or increase(rookery_audit_lost_total[15m])
          > 0
        labels:
          severity: warning
    - name: rookery-service-levels
      rules:
      - expr: |-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[5m]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          ) / sum by (job) (rate(rookery_requests_total{bucket!=""}[5m]))
        record: rookery:errors:ratio_rate5m
      - expr: |-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[30m]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          ) / sum by (job) (rate(rookery_requests_total{bucket!=""}[30m]))
        record: rookery:errors:ratio_rate30m
      - expr: |-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[1h]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          ) / sum by (job) (rate(rookery_requests_total{bucket!=""}[1h]))
        record: rookery:errors:ratio_rate1h
      - expr: |-
          (
            sum by (job) (rate(rookery_requests_total{bucket!="",code="5xx"}[6h]))
            or 0 * sum by (job) (rookery_requests_total{bucket!=""})
          ) / sum by (job) (rate(rookery_requests_total{bucket!=""}[6h]))
        record: rookery:errors:ratio_rate6h
      - expr: 1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[5m]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[5m]))
        record: rookery:slow_hits:ratio_rate5m
      - expr: 1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[30m]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[30m]))
        record: rookery:slow_hits:ratio_rate30m
      - expr: 1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[1h]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[1h]))
        record: rookery:slow_hits:ratio_rate1h
      - expr: 1 - sum by (job) (rate(rookery_first_byte_seconds_bucket{source=~"hot|disk",le="0.5"}[6h]))
          / sum by (job) (rate(rookery_first_byte_seconds_count{source=~"hot|disk"}[6h]))
        record: rookery:slow_hits:ratio_rate6h
      - alert: RookeryErrorsFast
        annotations:
          runbook: docs/reference/troubleshooting.md#errors-that-clients-get
          summary: '{{ $value | humanizePercentage }} of the answers are errors (5xx).'
        expr: (rookery:errors:ratio_rate1h > 14.4 * 0.001 and rookery:errors:ratio_rate5m
          > 14.4 * 0.001) * on (job) group_right () group by (job, namespace) (last_over_time(rookery_requests_total{bucket!=""}[30m]))
        labels:
          severity: critical
      - alert: RookeryErrors
        annotations:
          runbook: docs/reference/troubleshooting.md#errors-that-clients-get
          summary: '{{ $value | humanizePercentage }} of the answers are errors (5xx).'
        expr: (rookery:errors:ratio_rate6h > 6 * 0.001 and rookery:errors:ratio_rate30m
          > 6 * 0.001) * on (job) group_right () group by (job, namespace) (last_over_time(rookery_requests_total{bucket!=""}[30m]))
        labels:
          severity: warning
      - alert: RookerySlowHitsFast
        annotations:
          runbook: docs/reference/troubleshooting.md#reads-are-slow
          summary: '{{ $value | humanizePercentage }} of the hits from memory or disk
            wait longer than half a second for their first byte.'
        expr: (rookery:slow_hits:ratio_rate1h > 14.4 * 0.01 and rookery:slow_hits:ratio_rate5m
          > 14.4 * 0.01) * on (job) group_right () group by (job, namespace) (last_over_time(rookery_first_byte_seconds_count[30m]))
        labels:
          severity: critical
      - alert: RookerySlowHits
        annotations:
          runbook: docs/reference/troubleshooting.md#reads-are-slow
          summary: '{{ $value | humanizePercentage }} of the hits from memory or disk
            wait longer than half a second for their first byte.'
        expr: (rookery:slow_hits:ratio_rate6h > 6 * 0.01 and rookery:slow_hits:ratio_rate30m
          > 6 * 0.01) * on (job) group_right () group by (job, namespace) (last_over_time(rookery_first_byte_seconds_count[30m]))
        labels:
          severity: warning
    - name: rookery-savings
      rules:
      - expr: |-
          sum by (job, bucket, currency) (
          label_replace(sum by (job, bucket) (rate(rookery_requests_total{bucket!="",outcome!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "1", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_not_found_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "2", "", "")
          or label_replace(-sum by (job, bucket) (rate(rookery_documents_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "3", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_documents_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="list"}), "term", "4", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_sent_bytes_total{bucket!="",source!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="egress"}), "term", "5", "", "")
          )
        record: rookery:s3_alone_cost:rate5m
      - expr: |-
          sum by (job, bucket, currency) (
          label_replace(sum by (job, bucket) (rate(rookery_origin_requests_total{kind=~"get|head|probe|permission",outcome!="error"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "1", "", "")
          or label_replace(-sum by (job, bucket) (rate(rookery_origin_refused_clients_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "2", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_origin_requests_total{kind=~"list|attributes|tagging",outcome!="error"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="list"}), "term", "3", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_origin_bytes_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="fetch"}), "term", "4", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_sent_bytes_total{bucket!="",source!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="serve"}), "term", "5", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_zone_bytes_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="cross_zone"}), "term", "6", "", "")
          )
        record: rookery:paid_cost:rate5m
