# This GitHub workflow overwrites your spec with Apache's every day, and opens a pull request if it
# changed. Keep your own endpoints in an overlay. Copy the file to .github/workflows, and allow
# Actions to create pull requests in your repository settings.
#
# The first run always finds a difference, because gen init omits the spec's descriptions. If a spec
# breaks your build or tests, the workflow fails without opening a pull request. In that case,
# follow onceberg's docs/tasks/update-the-spec.md.
name: spec
on:
  schedule: [{cron: "17 5 * * *"}]
  workflow_dispatch:
permissions: {contents: write, pull-requests: write}
jobs:
  update:
    runs-on: ubuntu-latest
    env:
      SPEC: https://raw.githubusercontent.com/apache/iceberg/main/open-api/rest-catalog-open-api.yaml
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: {go-version-file: go.mod}
      - run: |
          curl -fsS -o "$RUNNER_TEMP/new.yaml" "$SPEC"
          go tool gen diff rest-catalog-open-api.yaml "$RUNNER_TEMP/new.yaml" > "$RUNNER_TEMP/diff.txt"
          cp "$RUNNER_TEMP/new.yaml" rest-catalog-open-api.yaml
          branch=spec-$(git hash-object rest-catalog-open-api.yaml)
          if git diff --quiet || git ls-remote --exit-code origin "$branch"; then exit 0; fi
          go generate ./...
          go test ./...
          git config user.name spec
          git config user.email spec@users.noreply.github.com
          git switch -c "$branch"
          git add -A
          git commit -m "Update Iceberg's spec"
          git push origin "$branch"
          gh pr create --head "$branch" --title "Update Iceberg's spec" --body-file "$RUNNER_TEMP/diff.txt"
