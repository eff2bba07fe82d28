# promtool test rules deploy/prometheus/testdata/alerts.yaml
rule_files: [../../alerts.yaml, ../rules.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'rookery_derive_jobs_total{job="rookery",instance="a",kind="image",outcome="failed"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryJobsFail",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_derive_jobs_total{job="rookery",instance="a",kind="remux",outcome="busy"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryWorkersBusy",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_derive_worker_ends_total{job="rookery",instance="a",reason="crashed"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryWorkersCrash",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_events_journal_gaps_total{job="rookery",instance="a"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryEventsLost",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_redis_errors_total{job="rookery",instance="a",operation="get",reason="timeout"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryRedisFails",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_pending_writes_total{job="rookery",instance="a",response="error"}', values: '0x20 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryWritesPending",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'rookery_unseen_changes_total{job="rookery",instance="a",bucket="b"}', values: '0x20 1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RookeryOutsideWriter",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{value: 1}]
  - name: only a lasting or repeated fallback is an alert
    interval: 1m
    input_series:
      - {series: 'rookery_bucket_followed{job="rookery",instance="a",bucket="starts"}', values: '0 1x5 0 1x20'}
      - {series: 'rookery_bucket_followed{job="rookery",instance="a",bucket="missed"}', values: '1x2 0x9 1x20'}
      - {series: 'rookery_bucket_followed{job="rookery",instance="a",bucket="flaps"}', values: '0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1'}
    promql_expr_test:
      - expr: count by (bucket) (ALERTS{alertname="RookeryBucketNotFollowed",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{bucket="missed"}', value: 1}, {labels: '{bucket="flaps"}', value: 1}]
  - name: everything is broken
    interval: 1m
    input_series:
      - {series: 'up{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_build_info{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_config_reload_failed{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_file_reload_errors_total{job="rookery",instance="a",files="peer_tls"}', values: '0+1x400'}
      - {series: 'rookery_server_certificate_expiry_seconds{job="rookery",instance="a"}', values: '86400x400'}
      - {series: 'rookery_acme_order_due{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_client_crl_expiry_seconds{job="rookery",instance="a"}', values: '3600x400'}
      - {series: 'rookery_disk_full{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_disks_given_up{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_corrupt_records_total{job="rookery",instance="a"}', values: '0+1x400'}
      - {series: 'rookery_ring_digest{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_ring_digest{job="rookery",instance="b"}', values: '2x400'}
      - {series: 'rookery_council_leader{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_council_lease_seconds{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_peer_slow{job="rookery",instance="a",peer="b"}', values: '1x400'}
      - {series: 'rookery_council_quorum_lost{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_council_other_nodes{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_writes_refused{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_bodies_aborted_total{job="rookery",instance="a",reason="source"}', values: '0+1x400'}
      - {series: 'rookery_jwks_fetched_timestamp_seconds{job="rookery",instance="a",issuer="i"}', values: '0x400'}
      - {series: 'rookery_origin_healthy{job="rookery",instance="a",bucket="b",replica="primary"}', values: '0x400'}
      - {series: 'rookery_log_lost_total{job="rookery",instance="a"}', values: '0+1x400'}
      - {series: 'rookery_sqs_poll_age_seconds{job="rookery",instance="a",queue="q"}', values: '0+60x400'}
      - {series: 'rookery_sqs_message_age_seconds_sum{job="rookery",instance="a",queue="q"}', values: '0+900x400'}
      - {series: 'rookery_sqs_message_age_seconds_count{job="rookery",instance="a",queue="q"}', values: '0+10x400'}
      - {series: 'rookery_sqs_messages_total{job="rookery",instance="a",queue="q",outcome="unreadable"}', values: '0+1x400'}
      - {series: 'rookery_requests_total{job="rookery",instance="a",bucket="b",code="2xx"}', values: '0+90x400'}
      - {series: 'rookery_requests_total{job="rookery",instance="a",bucket="b",code="5xx"}', values: '0+10x400'}
      - {series: 'rookery_first_byte_seconds_bucket{job="rookery",instance="a",bucket="b",source="hot",le="0.5"}', values: '0+50x400'}
      - {series: 'rookery_first_byte_seconds_count{job="rookery",instance="a",bucket="b",source="hot"}', values: '0+100x400'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6h
        exp_samples:
          - {labels: '{alertname="RookeryBodiesAborted"}', value: 1}
          - {labels: '{alertname="RookeryCertificateExpires"}', value: 1}
          - {labels: '{alertname="RookeryCertificateNotIssued"}', value: 1}
          - {labels: '{alertname="RookeryCorruptRecords"}', value: 1}
          - {labels: '{alertname="RookeryDiskFull"}', value: 1}
          - {labels: '{alertname="RookeryDiskGivenUp"}', value: 1}
          - {labels: '{alertname="RookeryErrors"}', value: 1}
          - {labels: '{alertname="RookeryErrorsFast"}', value: 1}
          - {labels: '{alertname="RookeryFilesNotReloaded"}', value: 1}
          - {labels: '{alertname="RookeryLogLost"}', value: 1}
          - {labels: '{alertname="RookeryNoLeader"}', value: 1}
          - {labels: '{alertname="RookeryNoLease"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown"}', value: 1}
          - {labels: '{alertname="RookeryOriginUnhealthy"}', value: 1}
          - {labels: '{alertname="RookeryQuorumLost"}', value: 1}
          - {labels: '{alertname="RookeryReloadFailed"}', value: 1}
          - {labels: '{alertname="RookeryRevocationListExpires"}', value: 1}
          - {labels: '{alertname="RookeryRingsDiffer"}', value: 1}
          - {labels: '{alertname="RookerySQSBehind"}', value: 1}
          - {labels: '{alertname="RookerySQSNotPolled"}', value: 1}
          - {labels: '{alertname="RookerySQSUnreadable"}', value: 1}
          - {labels: '{alertname="RookerySlowNode"}', value: 1}
          - {labels: '{alertname="RookerySlowHits"}', value: 1}
          - {labels: '{alertname="RookerySlowHitsFast"}', value: 1}
          - {labels: '{alertname="RookeryTokenKeysOld"}', value: 1}
          - {labels: '{alertname="RookeryTwoCouncils"}', value: 1}
          - {labels: '{alertname="RookeryWritesRefused"}', value: 1}
  - name: restarts
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="every minute",instance="a"}', values: '0+60x90'}
      - {series: 'process_start_time_seconds{job="every ten minutes",instance="a"}', values: '0x9 1x9 2x9 3x9 4x9 5x9 6x9 7x9 8x9'}
      - {series: 'process_start_time_seconds{job="once",instance="a"}', values: '0x9 1x80'}
      - {series: 'process_start_time_seconds{job="three rollouts",instance="a"}', values: '0x9 1x2 2x2 3x80'}
      - {series: 'process_start_time_seconds{job="other software",instance="a"}', values: '0+60x90'}
      - {series: 'rookery_build_info{job="every minute",instance="a"}', values: '1x90'}
      - {series: 'rookery_build_info{job="every ten minutes",instance="a"}', values: '1x90'}
      - {series: 'rookery_build_info{job="once",instance="a"}', values: '1x90'}
      - {series: 'rookery_build_info{job="three rollouts",instance="a"}', values: '1x90'}
    promql_expr_test:
      - expr: count by (job) (max_over_time(ALERTS{alertname="RookeryNodeRestarts"}[90m]))
        eval_time: 90m
        exp_samples: [{labels: '{job="every minute"}', value: 1}, {labels: '{job="every ten minutes"}', value: 1}]
  - name: the file of a token is lost, and the token is then removed
    interval: 1m
    input_series:
      - {series: 'rookery_admin_token_files_unusable{job="rookery",instance="a"}', values: '0x5 1x120 0x5'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="RookeryTokenFileUnusable",alertstate="firing"})', eval_time: 2h, exp_samples: [{value: 1}]}
      - {expr: 'count(ALERTS{alertname="RookeryTokenFileUnusable"})', eval_time: 130m, exp_samples: []}
  - name: a cluster in two namespaces is compared as a whole
    interval: 1m
    input_series:
      - {series: 'rookery_council_leader{namespace="shop",job="rookery",instance="a"}', values: '0x10'}
      - {series: 'rookery_council_leader{namespace="lake",job="rookery",instance="b"}', values: '1x10'}
      - {series: 'rookery_ring_digest{namespace="shop",job="rookery",instance="a"}', values: '1x10'}
      - {series: 'rookery_ring_digest{namespace="lake",job="rookery",instance="b"}', values: '2x10'}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS)
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RookeryRingsDiffer",namespace="lake"}', value: 1}
          - {labels: '{alertname="RookeryRingsDiffer",namespace="shop"}', value: 1}
  - name: a node on the small side of a partition misses the quorum
    interval: 1m
    input_series:
      - {series: 'rookery_council_quorum_lost{job="rookery",instance="a"}', values: '1x5'}
      - {series: 'rookery_council_leader{job="rookery",instance="b"}', values: '1x5'}
    alert_rule_test:
      - {eval_time: 4m, alertname: RookeryQuorumLost, exp_alerts: []}
  - name: all certificates of a node expire together
    interval: 1m
    input_series:
      - {series: 'rookery_server_certificate_expiry_seconds{job="rookery",instance="a"}', values: '86400x5'}
      - {series: 'rookery_admin_certificate_expiry_seconds{job="rookery",instance="a"}', values: '86400x5'}
      - {series: 'rookery_client_ca_expiry_seconds{job="rookery",instance="a"}', values: '86400x5'}
      - {series: 'rookery_peer_certificate_expiry_seconds{job="rookery",instance="a"}', values: '86400x5'}
    promql_expr_test:
      - expr: count by (alertname, certificate) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RookeryCertificateExpires",certificate="admin"}', value: 1}
          - {labels: '{alertname="RookeryCertificateExpires",certificate="client"}', value: 1}
          - {labels: '{alertname="RookeryCertificateExpires",certificate="peer"}', value: 1}
          - {labels: '{alertname="RookeryCertificateExpires",certificate="server"}', value: 1}
  - name: targets that end
    interval: 1m
    input_series:
      # One of two expected pods stays pending. The council removes it after an hour.
      - {series: 'up{job="pending",instance="a"}', values: '1x100'}
      - {series: 'rookery_build_info{job="pending",instance="a"}', values: '1x100'}
      - {series: 'rookery_council_members{job="pending",instance="a"}', values: '2x65 1x35'}
      - {series: 'rookery_cluster_members_expected{job="pending",instance="a"}', values: '2x100'}
      - {series: 'up{job="pending",instance="b"}', values: '1x5 stale'}
      - {series: 'rookery_build_info{job="pending",instance="b"}', values: '1x5 stale'}
      # The cluster is scaled down.
      - {series: 'up{job="smaller",instance="a"}', values: '1x100'}
      - {series: 'rookery_build_info{job="smaller",instance="a"}', values: '1x100'}
      - {series: 'rookery_council_members{job="smaller",instance="a"}', values: '2x65 1x35'}
      - {series: 'rookery_cluster_members_expected{job="smaller",instance="a"}', values: '1x100'}
      - {series: 'up{job="smaller",instance="b"}', values: '1x5 stale'}
      - {series: 'rookery_build_info{job="smaller",instance="b"}', values: '1x5 stale'}
      # The last pod is gone.
      - {series: 'up{job="empty",instance="a"}', values: '1x5 stale'}
      - {series: 'rookery_build_info{job="empty",instance="a"}', values: '1x5 stale'}
      # A pod restarts with another address.
      - {series: 'up{job="restarted",instance="a"}', values: '1x5 stale'}
      - {series: 'rookery_build_info{job="restarted",instance="a"}', values: '1x5 stale'}
      - {series: 'up{job="restarted",instance="b"}', values: '_x8 1x100'}
      - {series: 'rookery_build_info{job="restarted",instance="b"}', values: '_x8 1x100'}
      # A machine whose node owns nothing is removed.
      - {series: 'up{job="machines",instance="a"}', values: '1x100'}
      - {series: 'rookery_build_info{job="machines",instance="a"}', values: '1x100'}
      - {series: 'rookery_council_members{job="machines",instance="a"}', values: '2x65 1x35'}
      - {series: 'rookery_cluster_members_expected{job="machines",instance="a"}', values: '1x100'}
      - {series: 'up{job="machines",instance="b",weight="0"}', values: '1x5 stale'}
      - {series: 'rookery_build_info{job="machines",instance="b",weight="0"}', values: '1x5 stale'}
      # Such a node does not count in place of an expected one.
      - {series: 'up{job="short",instance="a"}', values: '1x100'}
      - {series: 'rookery_build_info{job="short",instance="a"}', values: '1x100'}
      - {series: 'rookery_council_members{job="short",instance="a"}', values: '2x100'}
      - {series: 'rookery_cluster_members_expected{job="short",instance="a"}', values: '2x100'}
      - {series: 'up{job="short",instance="b",weight="0"}', values: '1x100'}
      - {series: 'rookery_build_info{job="short",instance="b",weight="0"}', values: '1x100'}
      # Another program loses a target.
      - {series: 'up{job="other",instance="a"}', values: '1x5 stale'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RookeryClusterDown",job="empty"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="empty"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="pending"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="short"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="smaller"}', value: 1}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="RookeryNodeGone",job="empty"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="pending"}', value: 1}
          - {labels: '{alertname="RookeryNodeGone",job="short"}', value: 1}
  - name: targets that fail
    interval: 5m
    input_series:
      # All nodes end.
      - {series: 'up{job="dead",instance="a"}', values: '1x2 0x600'}
      - {series: 'rookery_build_info{job="dead",instance="a"}', values: '1x2 stale'}
      # All pods are replaced, and the new ones never start.
      - {series: 'up{job="replaced",instance="old"}', values: '1x2 stale'}
      - {series: 'rookery_build_info{job="replaced",instance="old"}', values: '1x2 stale'}
      - {series: 'up{job="replaced",instance="new"}', values: '_x3 0x600'}
      # One pod is replaced, and the new one never starts.
      - {series: 'up{job="one replaced",instance="a"}', values: '1x600'}
      - {series: 'rookery_build_info{job="one replaced",instance="a"}', values: '1x600'}
      - {series: 'up{job="one replaced",instance="old"}', values: '1x2 stale'}
      - {series: 'rookery_build_info{job="one replaced",instance="old"}', values: '1x2 stale'}
      - {series: 'up{job="one replaced",instance="new"}', values: '_x3 0x600'}
      # The first pod never starts.
      - {series: 'up{job="cache/rookery",instance="a"}', values: '0x600'}
      # Only a node that owns nothing remains.
      - {series: 'up{job="owners",instance="a"}', values: '1x2 0x600'}
      - {series: 'rookery_build_info{job="owners",instance="a"}', values: '1x2 stale'}
      - {series: 'up{job="owners",instance="b",weight="0"}', values: '1x600'}
      - {series: 'rookery_build_info{job="owners",instance="b",weight="0"}', values: '1x600'}
      # The nodes fail for more than a day, and are then removed.
      - {series: 'up{job="removed",instance="a"}', values: '1x2 0x400 stale'}
      - {series: 'rookery_build_info{job="removed",instance="a"}', values: '1x2 stale'}
      # Other software fails, in jobs of its own and beside a node.
      - {series: 'up{job="rookery-minio",instance="a"}', values: '1x2 0x600'}
      - {series: 'up{job="never",instance="a"}', values: '0x600'}
      - {series: 'up{job="shared",instance="a"}', values: '1x600'}
      - {series: 'rookery_build_info{job="shared",instance="a"}', values: '1x600'}
      - {series: 'up{job="shared",instance="database"}', values: '1x600'}
      - {series: 'up{job="shared",instance="mail"}', values: '1x2 0x600'}
      - {series: 'up{job="pair",instance="a"}', values: '1x600'}
      - {series: 'rookery_build_info{job="pair",instance="a"}', values: '1x600'}
      - {series: 'up{job="pair",instance="mail"}', values: '1x2 0x100 1x500'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",job!="removed"})
        eval_time: 30m
        exp_samples: &failing
          - {labels: '{alertname="RookeryClusterDown",job="dead"}', value: 1}
          - {labels: '{alertname="RookeryClusterDown",job="replaced"}', value: 1}
          - {labels: '{alertname="RookeryClusterDown",job="cache/rookery"}', value: 1}
          - {labels: '{alertname="RookeryClusterDown",job="owners"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown",job="dead"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown",job="replaced"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown",job="one replaced"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown",job="cache/rookery"}', value: 1}
          - {labels: '{alertname="RookeryNodeDown",job="owners"}', value: 1}
      - {expr: 'count by (alertname, job) (ALERTS{alertstate="firing",job!="removed"})', eval_time: 36h, exp_samples: *failing}
      - expr: count by (alertname) (ALERTS{alertstate="firing",job="removed"})
        eval_time: 36h
        exp_samples: [{labels: '{alertname="RookeryNodeGone"}', value: 1}]
  - name: refusals and errors
    interval: 1m
    input_series:
      - {series: 'rookery_origin_access_total{job="wrong key",instance="a",bucket="b",outcome="bad_credentials"}', values: '0+9x30'}
      - {series: 'rookery_origin_access_total{job="wrong key",instance="a",bucket="b",outcome="allowed"}', values: '0+1x30'}
      - {series: 'rookery_origin_access_total{job="renewed token",instance="a",bucket="b",outcome="bad_credentials"}', values: '0x10 50x20'}
      - {series: 'rookery_origin_access_total{job="lost policy",instance="a",bucket="b",outcome="denied"}', values: '0+9x30'}
      - {series: 'rookery_requests_total{job="lost policy",instance="a",bucket="b",code="2xx"}', values: '0+1000x30'}
      - {series: 'rookery_origin_access_total{job="rare denials",instance="a",bucket="b",outcome="denied"}', values: '0+1x30'}
      - {series: 'rookery_origin_access_total{job="some denials",instance="a",bucket="b",outcome="denied"}', values: '0+40x30'}
      - {series: 'rookery_origin_access_total{job="some denials",instance="a",bucket="b",outcome="allowed"}', values: '0+60x30'}
      - {series: 'rookery_origin_denied_responses_total{job="denied writes",instance="a",bucket="b"}', values: '0+9x30'}
      - {series: 'rookery_requests_total{job="denied writes",instance="a",bucket="b",code="4xx"}', values: '0+9x30'}
      - {series: 'rookery_requests_total{job="bad clients",instance="a",bucket="b",code="4xx"}', values: '0+99x30'}
      - {series: 'rookery_requests_total{job="only errors",instance="a",bucket="b",code="5xx"}', values: '0+9x30'}
    promql_expr_test:
      - expr: count by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RookeryOriginRefusesCredentials",job="wrong key"}', value: 1}
          - {labels: '{alertname="RookeryOriginDeniesAccess",job="lost policy"}', value: 1}
          - {labels: '{alertname="RookeryOriginDeniesAccess",job="denied writes"}', value: 1}
          - {labels: '{alertname="RookeryErrors",job="only errors"}', value: 1}
          - {labels: '{alertname="RookeryErrorsFast",job="only errors"}', value: 1}
  - name: normal operation
    interval: 1m
    input_series:
      - {series: 'up{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_build_info{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_config_reload_failed{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_file_reload_errors_total{job="rookery",instance="a",files="peer_tls"}', values: '5x400'}
      - {series: 'rookery_server_certificate_expiry_seconds{job="rookery",instance="a"}', values: '8640000x400'}
      - {series: 'rookery_acme_order_due{job="rookery",instance="a"}', values: '0x350 1x20 0x30'}
      - {series: 'rookery_disk_full{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_corrupt_records_total{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_ring_digest{job="rookery",instance="a"}', values: '1x400'}
      - {series: 'rookery_ring_digest{job="rookery",instance="b"}', values: '1x400'}
      - {series: 'rookery_ring_digest{job="other",instance="c"}', values: '2x400'}
      - {series: 'rookery_council_leader{job="rookery",instance="a"}', values: '0x400'}
      - {series: 'rookery_council_leader{job="rookery",instance="b"}', values: '1x400'}
      - {series: 'rookery_council_lease_seconds{job="rookery",instance="a"}', values: '9x400'}
      - {series: 'rookery_bodies_aborted_total{job="rookery",instance="a",reason="source"}', values: '1x400'}
      - {series: 'rookery_bodies_aborted_total{job="rookery",instance="a",reason="client"}', values: '0+1x400'}
      - {series: 'rookery_jwks_fetched_timestamp_seconds{job="rookery",instance="a",issuer="i"}', values: '0+60x400'}
      - {series: 'rookery_origin_healthy{job="rookery",instance="a",bucket="b",replica="primary"}', values: '1x400'}
      - {series: 'rookery_log_lost_total{job="rookery",instance="a"}', values: '3x400'}
      - {series: 'rookery_derive_jobs_total{job="rookery",instance="a",kind="image",outcome="made"}', values: '0+100x400'}
      - {series: 'rookery_derive_jobs_total{job="rookery",instance="a",kind="image",outcome="refused"}', values: '0+100x400'}
      - {series: 'rookery_derive_jobs_total{job="rookery",instance="a",kind="image",outcome="failed"}', values: '0+1x400'}
      - {series: 'rookery_derive_worker_ends_total{job="rookery",instance="a",reason="idle"}', values: '0+1x400'}
      - {series: 'rookery_redis_errors_total{job="rookery",instance="a",operation="get",reason="error"}', values: '1x350 2x50'}
      - {series: 'rookery_sqs_poll_age_seconds{job="rookery",instance="a",queue="q"}', values: '19x400'}
      - {series: 'rookery_sqs_poll_age_seconds{job="rookery",instance="b",queue="q"}', values: '0+60x400'}
      - {series: 'rookery_sqs_message_age_seconds_sum{job="rookery",instance="a",queue="q"}', values: '0+300x400'}
      - {series: 'rookery_sqs_message_age_seconds_count{job="rookery",instance="a",queue="q"}', values: '0+1000x400'}
      - {series: 'rookery_sqs_messages_total{job="rookery",instance="a",queue="q",outcome="unreadable"}', values: '2x400'}
      - {series: 'rookery_sqs_messages_total{job="rookery",instance="a",queue="q",outcome="deleted"}', values: '0+1000x400'}
      - {series: 'rookery_requests_total{job="rookery",instance="a",bucket="b",code="2xx"}', values: '0+100000x400'}
      - {series: 'rookery_requests_total{job="rookery",instance="a",bucket="b",code="5xx"}', values: '0+10x400'}
      - {series: 'rookery_first_byte_seconds_bucket{job="rookery",instance="a",bucket="b",source="hot",le="0.5"}', values: '0+999x400'}
      - {series: 'rookery_first_byte_seconds_count{job="rookery",instance="a",bucket="b",source="hot"}', values: '0+1000x400'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6h
        exp_samples: []
