version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]

  # One pull request covers every module, because the nested ones build against the root module.
  - package-ecosystem: gomod
    directories:
      - /
      - /cmd/server
      - /examples/etcd
      - /tests/gorm
      - /tests/otelmetrics
      - /tests/routers
      - /tests/speed
      - /tools
      - /tools/collector
      - /tools/release
    schedule:
      interval: weekly
    groups:
      go-modules:
        patterns: ["*"]
    ignore:
      - dependency-name: github.com/onceberg/onceberg* # "make pin" sets this version
