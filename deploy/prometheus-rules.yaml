# Alert rules for the catalog server. The descriptions refer to pages in onceberg's repository.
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
          description: >-
            Check each node's log or, if the nodes are running, the Prometheus targets.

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
          summary: Calls of the idempotency store fail. Requests with a key get 503 or run without protection, and keyless commits get no mark.
          description: >-
            Follow docs/troubleshooting.md#service-unavailable.

      - alert: OncebergStoreSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, le)
          (rate(onceberg_store_call_duration_seconds_bucket{call!="transact"}[10m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 1% of the calls of the idempotency store take longer than 0.5 seconds.
          description: >-
            Check the database load. If it is idle, requests may be waiting for connections, so
            raise catalog.max-pool-size, or idempotency.sql.max-pool-size for a separate database.

      - alert: OncebergNotReplayable
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome="not_replayable"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: A stored response cannot be replayed. The record is corrupt, or the response was too large to store.
          description: >-
            Search the log for "cannot be replayed", and follow
            docs/troubleshooting.md#the-response-cannot-be-replayed.

      - alert: OncebergUnknownOutcome
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome=~"unknown|lease_lost"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Requests fail, and it is unknown whether they were applied; or they lose their lease.
          description: >-
            Don't delete any files. Follow docs/troubleshooting.md#commit-state-unknown. If the log
            has no CommitStateUnknownException, search it for result=unknown and "lease lost".

      - alert: OncebergKeysReused
        expr: sum by (job) (increase(onceberg_idempotency_events_total{outcome=~"mismatch|invalid_key"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A client uses one key for different requests, or sends invalid keys.
          description: >-
            Search the log for rule=key-reused and rule=invalid-key, follow the key to its
            principal, and fix that client. See docs/troubleshooting.md#the-key-was-used-before.

      - alert: OncebergPurgeFailing
        expr: sum by (job) (increase(onceberg_store_purge_failures_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Expired records are not deleted, so the table grows.
          description: >-
            Fix the database error logged with "failed to purge expired idempotency records". The
            next cleanup tries again.

      - alert: OncebergDeletionsFailing
        expr: max by (job) (onceberg_catalog_failing_deletions) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The files of a purged table, or old metadata files, cannot be deleted.
          description: >-
            Fix the cause logged with "failed to delete files", and the server tries again. To
            cancel a purge instead, see docs/server/storage.md#register-a-purged-table.

      - alert: OncebergServerErrors
        expr: >-
          sum by (job) (rate(onceberg_http_request_duration_seconds_count{outcome=~"server_error|cut"}[5m]))
          > 0.05 * sum by (job) (rate(onceberg_http_request_duration_seconds_count[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of the requests fail with a server error.
          description: >-
            Look up the most frequent level=ERROR message in docs/troubleshooting.md. If storage
            denies access, grant the permissions in docs/server/storage.md#s3.
