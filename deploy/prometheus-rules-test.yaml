# Alert rule tests, run by ".ci/run faults". Each series has one value per minute.
rule_files: [prometheus-rules.yaml]
tests:
  - name: first failed call of the store
    interval: 1m
    input_series:
      - &running {series: 'onceberg_catalog_reports_total{job="other"}', values: 0x40}
      - {series: 'onceberg_store_call_duration_seconds_count{call="reserve",outcome="failed"}', values: _x10 1x30}
    promql_expr_test:
      - &quiet {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergStoreFailing"}', value: 1}]}
      - &resolved {expr: *firing, eval_time: 30m}

  - name: first store_error
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="store_error"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergStoreFailing"}', value: 1}]}
      - *resolved

  - name: first not_replayable
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="not_replayable"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergNotReplayable"}', value: 1}]}
      - *resolved

  - name: first unknown
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="unknown"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergUnknownOutcome"}', value: 1}]}
      - *resolved

  - name: first lease_lost
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="lease_lost"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergUnknownOutcome"}', value: 1}]}
      - *resolved

  - name: first mismatch
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="mismatch"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergKeysReused"}', value: 1}]}
      - *resolved

  - name: first invalid_key
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_idempotency_events_total{outcome="invalid_key"}', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergKeysReused"}', value: 1}]}
      - *resolved

  - name: first failed purge
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_store_purge_failures_total', values: 0x10 1x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergPurgeFailing"}', value: 1}]}
      - *resolved

  - name: the purge of a table keeps failing
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_catalog_failing_deletions', values: 1x20 0x20}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="OncebergDeletionsFailing"}', value: 1}]}
      - *resolved

  - name: slow reservations
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_store_call_duration_seconds_bucket{call="reserve",le="0.5"}', values: 0+90x30}
      - {series: 'onceberg_store_call_duration_seconds_bucket{call="reserve",le="1"}', values: 0+100x30}
      - {series: 'onceberg_store_call_duration_seconds_bucket{call="reserve",le="+Inf"}', values: 0+100x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergStoreSlow"}', value: 1}]}

  - name: server errors
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_http_request_duration_seconds_count{outcome="success"}', values: 0+90x30}
      - {series: 'onceberg_http_request_duration_seconds_count{outcome="server_error"}', values: 0+10x30}
    promql_expr_test:
      - *quiet
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergServerErrors"}', value: 1}]}

  - name: the nodes of one catalog fail one after the other, and one returns
    interval: 1m
    input_series:
      - *running
      - {series: 'onceberg_catalog_reports_total{job="lake",instance="a"}', values: 0x2 stale}
      - {series: 'onceberg_catalog_reports_total{job="lake",instance="b"}', values: 0x9 stale _x10 0x20}
    promql_expr_test:
      - *quiet
      - &down {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="OncebergDown"}', value: 1}]}
      - *resolved

  - name: all targets vanish
    interval: 1m
    input_series:
      - {series: 'onceberg_catalog_reports_total{job="lake"}', values: 0x9 stale}
    promql_expr_test:
      - *quiet
      - *down
      - {expr: *firing, eval_time: 25h, exp_samples: [{labels: '{alertname="OncebergDown"}', value: 1}]}

  - name: no node has ever started
    interval: 1m
    input_series:
      - {series: 'up{job="lake"}', values: 0x30}
    promql_expr_test:
      - *down
