# Tests an Iceberg REST server's Idempotency-Key support or its catalog operations. The action
# downloads a release binary.
# None has been published, so it doesn't work yet.
# Use it like this:
#
#   - uses: onceberg/onceberg/deploy/conform@main
#     with:
#       url: http://localhost:8181
#     env:
#       CONFORM_TOKEN: ${{ secrets.CATALOG_TOKEN }}
#       CONFORM_BASELINE: known-problems.txt
#
# Every conform flag can be set as an environment variable: CONFORM_WAIT_READY=1m is --wait-ready 1m.
# "conform --help" lists the flags, and docs/conformance/README.md#run-it-in-your-ci explains baselines.
name: Iceberg REST conformance
description: Tests whether an Iceberg REST server follows the specification
inputs:
  url:
    description: URL of the server that clients are configured with, without /v1; for a cluster, the URLs of its nodes with spaces between them
    required: true
  suite:
    description: keys for the Idempotency-Key header, catalog for the other parts of the specification, or cluster
    default: keys
  version:
    description: Release of conform, such as v1.2.3
    default: latest
runs:
  using: composite
  steps:
    - name: Install conform
      shell: bash
      run: '"$GITHUB_ACTION_PATH/install" "$RUNNER_TEMP/conform"'
      env:
        VERSION: ${{ inputs.version }}
    - name: Run conform
      shell: bash
      run: |
        export CONFORM_ANNOTATIONS=true CONFORM_MARKDOWN="$GITHUB_STEP_SUMMARY"
        export CONFORM_WAIT_READY="${CONFORM_WAIT_READY:-1m}"
        case "${SUITE:-keys}" in
          keys) "$RUNNER_TEMP/conform" ;;
          catalog | cluster) "$RUNNER_TEMP/conform" "$SUITE" ;;
          *) echo "the input suite must be keys, catalog or cluster" >&2; exit 2 ;;
        esac
      env:
        SUITE: ${{ inputs.suite }}
        CONFORM_URL: ${{ inputs.url }}
