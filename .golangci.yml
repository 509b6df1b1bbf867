version: "2"

run:
  build-tags: [corpus, interop, chaos, compat, install, platforms, gcs, azure]

linters:
  default: none
  enable:
    - bodyclose
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gocyclo
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - os.Remove
        - os.RemoveAll
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*strings.Builder).WriteString
        - (*text/tabwriter.Writer).Flush
    forbidigo:
      forbid:
        - {pattern: '^fmt\.Print', msg: "packages write to a writer they are given"}
        - {pattern: '^time\.Sleep$', msg: "wait for what happens, with a context"}
        - {pattern: '^log\.', msg: "log with slog"}
      analyze-types: true
    staticcheck:
      # SA1008 rejects the header name ETag. The QF checks rewrite conditions that are easier to
      # read as they are.
      checks: [all, -SA1008, -QF1001, -QF1002, -QF1008, -ST1000]
    funlen: {lines: 80, statements: -1}
    gocyclo: {min-complexity: 15}
    govet:
      enable: [nilness, shadow, unusedwrite]
      settings: {shadow: {strict: false}}
    revive:
      rules:
        - {name: exported}
        - {name: package-comments}
        - {name: error-strings}
        - {name: receiver-naming}
        - {name: context-as-argument}
        - {name: var-naming}
  exclusions:
    generated: strict
    rules:
      # The error of Close does not matter after reading, or after another error.
      - {linters: [errcheck], text: '\.Close. is not checked'}
      # An err that an if statement declares may shadow another one.
      - {linters: [govet], text: 'shadow: declaration of "(err|ok)"'}
      # A test table may be long, and a test may print.
      - {path: '_test\.go', linters: [funlen, errcheck, bodyclose, unparam, usestdlibvars]}
      # The rules that protect data must be checkable by reading. So the limit of complexity holds for the guard and the client.
      - {linters: [gocyclo], path-except: '^(runtime|internal/commitcheck|client|internal/iceberg)/'}
      - {linters: [gocyclo], path: '_test\.go'}
      # Iceberg's spec deprecates the token endpoint, but clients use it.
      - {linters: [staticcheck], text: 'SA1019: .*(GetToken|OAuthToken)'}
      # Commands print.
      - {path: '^(cmd|examples)/|example.*_test\.go', linters: [forbidigo], text: 'fmt\.Print'}

# The Makefile enables the formatters.
formatters:
  settings:
    goimports: {local-prefixes: [github.com/onceberg/onceberg]}
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
