name: Links

# make test checks links within the repository. External sites can change or go down at any time, so
# this check also runs weekly and doesn't block a release.
on:
  schedule: [{cron: "23 4 * * 1"}]
  push:
    branches: [main]
    paths: ["**.md"]
  pull_request:
    paths: ["**.md"]

permissions:
  contents: read

jobs:
  links:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go test ./tests/docs -count=1 -run '^TestLinks$' -external
