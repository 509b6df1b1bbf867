name: Links

# make test checks the links within the repository. Other sites change and fail on their own, so their
# check runs each week too, and a release does not depend on it.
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
