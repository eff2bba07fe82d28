# Alerts on causes, for Prometheus. Add this file to rule_files, and deploy/prometheus/rules.yaml for
# alerts on what clients notice. "runbook" names the part of the documentation that says what to do.
# The nodes of a cluster must be in one scrape job, and each cluster in its own.
# Each alert keeps the label "namespace", by which the Prometheus Operator routes it. A rule about a whole cluster
# compares by job alone, and then joins the result with the job's namespaces.
groups:
  - name: rookery
    rules:
      - record: rookery:job:shared
        # The jobs in which other software answers beside Rookery.
        expr: group by (job) (up == 1 unless on (job, instance) rookery_build_info) and on (job) last_over_time(rookery_build_info[1d])
      - record: rookery:target:down
        # The targets of Rookery that Prometheus cannot scrape. A replaced pod has a new address, and may never have
        # had metrics. So a target also counts if its job is called rookery or has had nodes, unless other software
        # shares that job. The rule refers to itself, so that it outlasts the window.
        expr: >-
          up == 0 and on (job, instance) last_over_time(rookery_build_info[1d])
          or (
            up == 0 and on (job) (
              last_over_time(rookery_build_info[1d]) or last_over_time(rookery:target:down[1d]) or up{job=~"(.+/)?rookery"}
            )
            unless on (job) last_over_time(rookery:job:shared[1d])
          )
      - alert: RookeryClusterDown
        # Targets that fail keep the alert up. If they have all vanished, RookeryNodeGone remains after an hour.
        expr: >-
          group by (job, namespace) (last_over_time(rookery:target:down{weight!="0"}[1h]) or last_over_time(rookery_build_info{weight!="0"}[1h]))
          unless on (job) rookery_build_info{weight!="0"}
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "No node of {{ $labels.job }} answers Prometheus, so clients are probably not served.", runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start}
      - alert: RookeryNodeDown
        expr: rookery:target:down
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer Prometheus. Any other nodes serve its objects.", runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start}
      - alert: RookeryNodeGone
        # A pod that is deleted or cannot be scheduled is no target, so it has no "up". The targets are counted,
        # because their addresses change at each restart. The alert ends when the council has removed the missing
        # nodes, unless fewer than cluster.expect remain. Targets with the label weight="0" own no objects, and
        # may come and go with their machines.
        expr: >-
          (
            (
              count by (job) (up{weight!="0"} and on (job) last_over_time(rookery_build_info[1d]))
              or 0 * count by (job) (last_over_time(rookery_build_info[1d]))
            )
            < max_over_time(count by (job) (rookery_build_info{weight!="0"})[1d:5m])
            unless count by (job) (up) >= max by (job) ({__name__=~"rookery_(council_members|cluster_members_expected)"})
            or count by (job) (up{weight!="0"}) < max by (job) (rookery_cluster_members_expected)
            or (0 * group by (job) (last_over_time(rookery:target:down[1d])) unless on (job) up)
          )
          * on (job) group_right ()
          group by (job, namespace) (last_over_time(rookery_build_info[1d]) or last_over_time(rookery:target:down[1d]))
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A node of {{ $labels.job }} is gone: Prometheus finds only {{ $value }}. See whether a pod is pending.", runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start}
      - alert: RookeryNodeRestarts
        # A node that returns within two minutes never raises RookeryNodeDown. Rollouts count as restarts where nodes
        # keep their addresses, so three are allowed.
        expr: changes(process_start_time_seconds[1h]) > 3 and on (job, instance) last_over_time(rookery_build_info[1h])
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has restarted {{ $value }} times in an hour. It probably crashes, or is killed for lack of memory.", runbook: docs/reference/troubleshooting.md#a-node-is-down-or-does-not-start}
      - alert: RookeryReloadFailed
        expr: rookery_config_reload_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} refuses its new configuration file and keeps using the previous one. /health and the log have the reason.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryFilesNotReloaded
        expr: increase(rookery_file_reload_errors_total[15m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot use the changed files of {{ $labels.files }} and keeps using the old ones.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryTokenFileUnusable
        expr: rookery_admin_token_files_unusable > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot use the token_file of an admin token, so its users may be locked out. /health or the log names the token.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryCertificateExpires
        # An alert has no metric name, so a label tells the certificates of a node apart.
        expr: 'label_replace({__name__=~"rookery_((server|admin|peer)_certificate|client_ca)_expiry_seconds"}, "certificate", "$1", "__name__", "[a-z]+_([a-z]+)_.+") < 7 * 86400'
        labels: {severity: warning}
        annotations: {summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryCertificateNotIssued
        expr: rookery_acme_order_due == 1
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} needs a new certificate, and has got none from the CA.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryRevocationListExpires
        # Some CAs publish lists that last only a day.
        expr: rookery_client_crl_expiry_seconds < 4 * 3600
        labels: {severity: critical}
        annotations: {summary: "A revocation list of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. Then all certificates of its CA are refused.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryDiskFull
        expr: rookery_disk_full == 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot cache new objects: its disk is full or fails.", runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing}
      - alert: RookeryDiskGivenUp
        expr: rookery_disks_given_up > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} runs without one of its disks.", runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing}
      - alert: RookeryCorruptRecords
        expr: increase(rookery_corrupt_records_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} returns other bytes than were written.", runbook: docs/reference/troubleshooting.md#a-disk-is-full-slow-or-failing}
      - alert: RookeryRingsDiffer
        expr: >-
          group by (job, namespace) (rookery_ring_digest)
          and on (job) (max by (job) (rookery_ring_digest) != min by (job) (rookery_ring_digest))
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The nodes disagree on the owners of objects, so more than one node requests the same object from S3.", runbook: docs/reference/troubleshooting.md#the-cluster-is-split}
      - alert: RookeryNoLeader
        expr: >-
          group by (job, namespace) (rookery_council_leader)
          and on (job) (sum by (job) (rookery_council_leader) == 0)
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The council has no leader: purges wait, and each hit is revalidated at S3. Bring back its voters; if they or their disks are gone for good, run `rookery council new`.", runbook: docs/reference/troubleshooting.md#a-node-has-no-lease}
      - alert: RookeryQuorumLost
        expr: >-
          group by (job, namespace) (rookery_council_quorum_lost)
          and on (job) (max by (job) (rookery_council_quorum_lost) == 1 unless max by (job) (rookery_council_leader) == 1)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Most voters of the council are gone, or have returned with empty disks. If they will not return with their disks, run `rookery council new` on one node.", runbook: docs/reference/troubleshooting.md#a-node-has-no-lease}
      - alert: RookeryTwoCouncils
        expr: >-
          (max by (job) (rookery_council_other_nodes) > 0)
          * on (job) group_right () group by (job, namespace) (rookery_council_other_nodes)
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The nodes belong to different councils, so no purge or write reaches all of them.", runbook: docs/reference/troubleshooting.md#the-cluster-is-split}
      - alert: RookeryWritesRefused
        expr: rookery_writes_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses writes with 503.", runbook: docs/reference/troubleshooting.md#writes-or-purges-fail}
      - alert: RookeryWritesPending
        expr: increase(rookery_pending_writes_total[10m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has responded to writes before their purge was complete, so other nodes may have served old objects.", runbook: docs/reference/troubleshooting.md#writes-or-purges-fail}
      - alert: RookeryOutsideWriter
        expr: >-
          (sum by (job, bucket) (increase(rookery_unseen_changes_total[1h])) > 0)
          * on (job, bucket) group_right () group by (job, namespace, bucket) (last_over_time(rookery_unseen_changes_total[1h]))
        labels: {severity: critical}
        annotations: {summary: "Something writes to the exclusive bucket {{ $labels.bucket }} without the cluster. That can cause loss of data.", runbook: docs/reference/troubleshooting.md#writes-or-purges-fail}
      - alert: RookeryBucketNotFollowed
        # The average ignores a start or an election, and still finds a subscription that keeps failing.
        expr: min by (job, namespace, bucket) (avg_over_time(rookery_bucket_followed[5m]) and rookery_bucket_followed) < 0.5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The changes of bucket {{ $labels.bucket }} are not followed, so each read is revalidated. /health has the reason.", runbook: docs/reference/troubleshooting.md#a-bucket-is-not-followed}
      - alert: RookeryNoLease
        expr: rookery_council_lease_seconds <= 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no lease, so each of its hits is revalidated at S3.", runbook: docs/reference/troubleshooting.md#a-node-has-no-lease}
      - alert: RookerySlowNode
        expr: >-
          group by (job, namespace, peer) (last_over_time(rookery_peer_slow[2m]))
          and on (job, peer) (max by (job, peer) (max_over_time(rookery_peer_slow[2m])) == 1)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The node {{ $labels.peer }} is far slower than the others, which pass it over.", runbook: docs/reference/troubleshooting.md#reads-are-slow}
      - alert: RookeryBodiesAborted
        expr: rate(rookery_bodies_aborted_total{reason="source"}[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "Clients of {{ $labels.instance }} received incomplete answers, because the rest of an object could not be read.", runbook: docs/reference/troubleshooting.md#downloads-are-truncated}
      - alert: RookeryTokenKeysOld
        # Twice the default of jwt.jwks_refresh_interval_secs. After jwks_keep, tokens are refused.
        expr: time() - rookery_jwks_fetched_timestamp_seconds > 7200
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot fetch the keys of {{ $labels.issuer }}.", runbook: docs/reference/troubleshooting.md#configuration-secrets-and-certificates}
      - alert: RookeryOriginUnhealthy
        expr: rookery_origin_healthy == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "S3 fails for bucket {{ $labels.bucket }}, replica {{ $labels.replica }}; cached objects are still served.", runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node}
      - alert: RookeryOriginRefusesCredentials
        # "for" is as long as the window, so that a token that expires and is renewed raises nothing.
        expr: >-
          sum without (outcome) (rate(rookery_origin_access_total{outcome="bad_credentials"}[3m]))
          / sum without (outcome) (rate(rookery_origin_access_total[3m])) > 0.5
        for: 3m
        labels: {severity: critical}
        annotations: {summary: "S3 refuses the credentials of {{ $labels.instance }} for bucket {{ $labels.bucket }}, replica {{ $labels.replica }}. /health has the reason.", runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node}
      - alert: RookeryOriginDeniesAccess
        # The first half finds denied reads among many hits, the second denied writes and cached denials.
        # It is a warning, because S3 also denies reads of missing objects to a node without s3:ListBucket.
        expr: >-
          max by (job, namespace, instance, bucket) (
            (sum without (outcome) (increase(rookery_origin_access_total{outcome="denied"}[5m])) >= 10)
            / sum without (outcome) (increase(rookery_origin_access_total[5m]))
          ) > 0.5
          or (sum by (job, namespace, instance, bucket) (increase(rookery_origin_denied_responses_total[5m])) >= 10)
          / sum by (job, namespace, instance, bucket) (increase(rookery_requests_total[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "S3 denies most requests of {{ $labels.instance }} for bucket {{ $labels.bucket }}. The node lacks a right, or the objects are missing.", runbook: docs/reference/troubleshooting.md#s3-fails-or-refuses-the-node}
      - alert: RookerySQSNotPolled
        expr: >-
          (min by (job, queue) (rookery_sqs_poll_age_seconds) > 120)
          * on (job, queue) group_right () group by (job, namespace, queue) (rookery_sqs_poll_age_seconds)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "No node reads {{ $labels.queue }}, so changed objects are not purged.", runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive}
      - alert: RookerySQSBehind
        expr: >-
          (sum by (job, queue) (rate(rookery_sqs_message_age_seconds_sum[5m])) / sum by (job, queue) (rate(rookery_sqs_message_age_seconds_count[5m])) > 60)
          * on (job, queue) group_right () group by (job, namespace, queue) (last_over_time(rookery_sqs_message_age_seconds_count[5m]))
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Purges from {{ $labels.queue }} are {{ $value | humanizeDuration }} late.", runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive}
      - alert: RookerySQSUnreadable
        expr: >-
          (sum by (job, queue) (increase(rookery_sqs_messages_total{outcome="unreadable"}[15m])) > 0)
          * on (job, queue) group_right () group by (job, namespace, queue) (last_over_time(rookery_sqs_messages_total[15m]))
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.queue }} has unreadable messages, whose objects are not purged.", runbook: docs/reference/troubleshooting.md#sqs-events-do-not-arrive}
      - alert: RookeryJobsFail
        expr: >-
          (sum by (job, kind) (rate(rookery_derive_jobs_total{outcome=~"failed|timeout|unsupported"}[10m])) / sum by (job, kind) (rate(rookery_derive_jobs_total[10m])) > 0.05)
          * on (job, kind) group_right () group by (job, namespace, kind) (last_over_time(rookery_derive_jobs_total[10m]))
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the jobs of the kind {{ $labels.kind }} fail.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
      - alert: RookeryWorkersBusy
        expr: rate(rookery_derive_jobs_total{outcome="busy"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} refuses jobs, because its workers are busy.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
      - alert: RookeryWorkersCrash
        expr: increase(rookery_derive_worker_ends_total{reason=~"crashed|memory"}[15m]) > 3
        labels: {severity: warning}
        annotations: {summary: "Workers of {{ $labels.instance }} crash or exceed their memory.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
      - alert: RookeryEventsLost
        expr: increase(rookery_events_journal_gaps_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has lost events, so clients that resume there get a reset.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
      - alert: RookeryRedisFails
        expr: sum by (job, namespace, instance) (rate(rookery_redis_errors_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Redis fails for {{ $labels.instance }}, which reads from S3 instead.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
      - alert: RookeryLogLost
        expr: increase(rookery_log_lost_total[15m]) > 0 or increase(rookery_audit_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} loses lines of its log or audit log.", runbook: docs/reference/troubleshooting.md#images-video-redis-events-and-logs}
