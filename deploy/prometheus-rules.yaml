# Alert rules. docs/server/README.md#alerts explains how to respond to each.
groups:
  - name: onceberg
    rules:
      - alert: OncebergDown
        # Every node exports this metric from startup. Unlike "up", it needs no job name and also
        # detects vanished targets. The first clause catches one catalog among several; the second
        # has no time limit. If you remove one of several catalogs, the alert clears after a day.
        expr: >-
          (group by (job) (last_over_time(onceberg_catalog_reports_total[1d]))
          unless group by (job) (onceberg_catalog_reports_total))
          or on () absent(onceberg_catalog_reports_total)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no node of the catalog.

      - alert: OncebergStoreFailing
        # A histogram series first appears with the first failure, so increase() misses that one.
        # The event counters start at 0.
        expr: >-
          sum by (job) (increase(onceberg_store_call_duration_seconds_count{outcome="failed"}[5m])) > 0
          or sum by (job) (onceberg_store_call_duration_seconds_count{outcome="failed"}
          unless last_over_time(onceberg_store_call_duration_seconds_count{outcome="failed"}[1h] offset 5m))
          or sum by (job) (increase(onceberg_idempotency_events_total{outcome="store_error"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Calls of the idempotency store fail. Requests with a key get 503, or run without protection.

      - alert: OncebergStoreSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(onceberg_store_call_duration_seconds_bucket{call!="transact"}[10m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1% of the calls of the idempotency store take longer than 0.5 seconds.

      - alert: OncebergNotReplayable
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome="not_replayable"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: A stored response cannot be replayed. The record is corrupt, or the response was too large to store.

      - alert: OncebergUnknownOutcome
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome=~"unknown|lease_lost"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Requests fail, and it is unknown whether they were applied; or they lose their lease.

      - alert: OncebergKeysReused
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome=~"mismatch|invalid_key"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A client uses one key for different requests, or sends invalid keys.

      - alert: OncebergPurgeFailing
        expr: sum by (job) (increase(onceberg_store_purge_failures_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Expired records are not deleted, so the table grows.

      - alert: OncebergDeletionsFailing
        expr: max by (job) (onceberg_catalog_failing_deletions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The files of a purged table, or old metadata files, cannot be deleted.

      - alert: OncebergServerErrors
        expr: >-
          sum by (job) (rate(onceberg_http_request_duration_seconds_count{outcome=~"server_error|cut"}[5m]))
          > 0.05 * sum by (job) (rate(onceberg_http_request_duration_seconds_count[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the requests fail with a server error.
