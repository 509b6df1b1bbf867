name: Release

# A release has two tags, and the server's is the second; see CONTRIBUTING.md.
on:
  push:
    tags: ["cmd/server/v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/nightly.yml
    with:
      strict: true

  publish:
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          # This release gets security fixes for longer than go.mod's. test.yml scans the same one.
          go-version: 1.27.x
          check-latest: true
          cache: false
      - name: Build and publish the archives
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#cmd/server/}
          scripts/release-notes "$version" >"$RUNNER_TEMP/notes.md"
          scripts/dist "$version"
          gh release create "$version" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" dist/*
