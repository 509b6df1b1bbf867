name: Nightly

# Runs each .ci/run job on its own runner. The release workflow calls this one.
on:
  schedule: [{cron: "41 2 * * *"}]
  workflow_dispatch:
  workflow_call:
    inputs:
      strict:
        description: Fail if any step was not run
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(.ci/run --list | jq --raw-input --null-input --compact-output '[inputs]')" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/test.yml
    with:
      part: ${{ matrix.part }}
      # A manual run precedes each release, so it must fail wherever the release would.
      strict: ${{ inputs.strict || github.event_name == 'workflow_dispatch' }}

  # The .ci/run jobs need Linux. This job smoke-tests the library and gen on Windows and macOS.
  platform:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go run ./cmd/gen check
      - run: |
          go test ./metadata -run TestWarehouseAcceptsFileURIs
          go test -short ./runtime/codec ./runtime/echov4 ./runtime/echov5 ./runtime/sqlguard ./store/memory ./tests/handlers ./tests/mount
        env:
          ONCEBERG_TEST_FULL: "1"
      - run: go run ./cmd/gen init --dir "$RUNNER_TEMP/catalog"
      - run: go generate && go tool gen check && go vet ./...
        working-directory: ${{ runner.temp }}/catalog
      - name: Run the README's commands
        if: runner.os == 'macOS'
        continue-on-error: true # remove once this step has passed
        timeout-minutes: 20
        run: |
          brew install postgresql@17
          PATH="$(brew --prefix postgresql@17)/bin:$PATH"
          make demo
          make test
        env:
          ONCEBERG_TEST_FULL: "1"
