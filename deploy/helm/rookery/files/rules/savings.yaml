# Costs per second by bucket, for your own dashboards and alerts. Add this file to rule_files if you need
# them: Rookery's dashboards do not. A recorded cost keeps the price of its time.
# While rookery_cluster_members_without_zone is above 0, the paid cost lacks bytes between zones.
# Written by go run ./deploy/grafana.
groups:
  - name: rookery-savings
    rules:
      - record: rookery:s3_alone_cost:rate5m
        expr: |-
          sum by (job, bucket, currency) (
          label_replace(sum by (job, bucket) (rate(rookery_requests_total{bucket!="",outcome!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "1", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_not_found_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "2", "", "")
          or label_replace(-sum by (job, bucket) (rate(rookery_documents_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "3", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_documents_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="list"}), "term", "4", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_sent_bytes_total{bucket!="",source!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="egress"}), "term", "5", "", "")
          )
      - record: rookery:paid_cost:rate5m
        expr: |-
          sum by (job, bucket, currency) (
          label_replace(sum by (job, bucket) (rate(rookery_origin_requests_total{kind=~"get|head|probe|permission",outcome!="error"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "1", "", "")
          or label_replace(-sum by (job, bucket) (rate(rookery_origin_refused_clients_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="get"}), "term", "2", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_origin_requests_total{kind=~"list|attributes|tagging",outcome!="error"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="list"}), "term", "3", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_origin_bytes_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="fetch"}), "term", "4", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_sent_bytes_total{bucket!="",source!="none"}[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="serve"}), "term", "5", "", "")
          or label_replace(sum by (job, bucket) (rate(rookery_zone_bytes_total[5m])) * on (job) group_left (currency) max by (job, currency) (rookery_price{item="cross_zone"}), "term", "6", "", "")
          )
