# Every target is one command; `make help` lists them.

SHELL := /bin/bash
# Apart from the race detector and the release archives, no target and no test has build settings of its own. So each
# package is compiled once, and your own go commands find it in the build cache too.

# tool builds the package $2 of the module in folder $1, which is not in the workspace, and returns the program's path.
# "go tool" would ignore the build settings in GOFLAGS, and compile all packages again.
tool = "$$(GOWORK=off go build -C "$(CURDIR)/$1" -ldflags=-s -o "$(CURDIR)/bin/tools/" $2 && echo "$(CURDIR)/bin/tools/$(notdir $2)")"
LINT = $(call tool,tools,github.com/golangci/golangci-lint/v2/cmd/golangci-lint)
# If .golangci.yml enabled the formatters, "golangci-lint run" would format each file a second time.
FORMAT = $(LINT) fmt --enable gofumpt,goimports
# Property tests get the same inputs in each run. For new ones, add RAPID_SEED=0 GOFLAGS=-count=1.
export RAPID_SEED ?= 1
# Tests have small heaps, so by default they spend a quarter of their time collecting garbage.
# The targets that measure memory or speed are not in this list.
test test-guard test-stores test-stores-race test-race test-long test-server test-server-race: export GOGC ?= 400
corpus drivers conform compat compat-generated test-install interop production test-minio differential: export GOGC ?= 400
FUZZTIME ?= 10s
FUZZ    ?= .
INTEROP ?= .
# TESTFLAGS has further flags of go test, such as -short or -run.
TESTFLAGS ?=
MODULE := github.com/onceberg/onceberg

# The groups of make help. A target without a group is listed under Other.
HELP := Everyday: demo install build test lint generate; \
	Code: fmt vet check report tidy deps vuln; \
	Tests of the library: test-full test-guard test-stores test-stores-race test-race test-long corpus drivers gorm routers fuzz compat compat-generated test-install test-platforms; \
	Catalog server: demo-server test-server test-server-race conform attacks chaos oceanbase alerts test-minio test-clouds; \
	Tests with engines and Java: interop production differential conform-java; \
	Measurements: bench bench-handlers weight; \
	Main and releases: pin dist

.PHONY: help
help:
	@awk -v groups='$(HELP)' -f scripts/help.awk $(MAKEFILE_LIST)

.PHONY: demo
demo: ## generate handlers, start a small server, lose a response, and replay it
	@scripts/download -deps ./cmd/demo ./cmd/gen ./examples/catalog
	@echo "Compile the demo (with most of the standard library, if the build cache is empty)"
	@go run ./cmd/demo

.PHONY: demo-server
demo-server: ## the demo with the catalog server and iceberg-go; the first run compiles for minutes
	@scripts/download -deps ./cmd/server ./cmd/server/demo
	@go run ./cmd/server/demo

# The race detector does not instrument these packages. SQLite is transpiled C and nine times slower
# with it, and the generator starts no goroutines. Don't add packages that use sync.Map or generic
# atomics: the linker may use their copies of generic functions in the whole program, and the detector
# then reports false races.
NORACE := $(foreach p,modernc.org/libc/... modernc.org/sqlite/lib go.yaml.in/... $(MODULE)/generator/document,-gcflags='$p=-race=false -dwarf=false')
# The race detector needs cgo. The tests get the environment's own setting back, so that the go commands that they start
# share the build cache. By default, each test binary would sleep for a second at its end.
RACE    = CGO_ENABLED=1 $(TEST) -race $(NORACE) -exec 'env CGO_ENABLED=$(shell go env CGO_ENABLED) GORACE=atexit_sleep_ms=0'
# TEST is go test with a line for each package as soon as it ends, and with a summary. make vet vets the code.
TEST    = $(call tool,tools,gotest.tools/gotestsum) --format pkgname --format-hide-empty-pkg --format-icons text --hide-summary skipped \
	--post-run-command $(CURDIR)/scripts/test-summary -- -vet=off -timeout 1h $(TESTFLAGS)
# Many tests wait for databases and timeouts. So the slowest packages start first, and one more package runs than there are cores.
SLOW   := ./tests/golden ./tests/starter ./store/bunstore ./conformance
JOBS   ?= $(shell echo $$(($$(nproc 2>/dev/null || sysctl -n hw.ncpu) + 1)))

# These groups divide the library's packages among the targets of test-full. test-race has all other packages.
GUARD  := ./tests/matrix ./tests/middleware ./tests/handlers ./tests/mount ./runtime/... ./commitcheck
STORES := ./store/... ./tests/guardmodel ./internal/database/... ./internal/testkit/testdb
# These packages have no concurrency. The parallel tests of package generator run their code with the race detector.
SERIAL := ./tests/golden $(addprefix ./generator/,document emit plan repair report)
STARTER := ./examples/catalog ./examples/app
# Other targets run the excluded packages below tests. Package bench has only benchmarks.
SERVER  = $$(go list ./cmd/server/... | grep -vE 'tests/(faulty|deployments|chaos|attacks|bench)')

test test-guard test-stores test-stores-race test-race test-long test-server test-server-race: export TMPDIR ?= $(shell scripts/tmpdir)

.PHONY: test
test: ## the quick check: generator, guard, fault matrix, README, and stores on SQLite and PostgreSQL
	@echo "These tests need PostgreSQL, curl and jq, and install them if they are missing."
	@echo "On two cores they take about 4 minutes at first, and then about 2. Each package prints a line when it ends."
	@echo "They skip the slower tests, which make test-full runs, and conformance cases that do not apply to a server."
	@scripts/deps quick
	@scripts/download -deps -test ./...
	@GOWORK=off scripts/download -C tools -deps gotest.tools/gotestsum
	@$(TEST) -short -p $(JOBS) $(SLOW) ./...

.PHONY: test-full
test-full: test-guard test-stores test-stores-race test-race test-long ## all tests of the library: the next five targets

.PHONY: test-guard
test-guard: deps ## the guard and a part of the fault matrix, with the race detector
	@$(RACE) -p $(JOBS) $(GUARD)

.PHONY: test-stores
test-stores: deps ## the stores on MySQL, PostgreSQL, PgBouncer and SQLite
	@$(TEST) -p $(JOBS) $(STORES)

.PHONY: test-stores-race
test-stores-race: deps ## the same with the race detector
	@$(RACE) -p $(JOBS) $(STORES)

.PHONY: test-race
test-race: deps ## the rest of the library with the race detector
	@$(RACE) -p $(JOBS) $$(go list $(SLOW) ./... | grep -vxF "$$(go list $(GUARD) $(STORES) $(SERIAL) $(STARTER))")
	@# All catalog cases would take minutes with the race detector. make test-long runs them.
	@$(RACE) -short $(STARTER)

.PHONY: test-long
test-long: deps ## the long random runs of the generator and the fault matrix, and all cases on the starter
	@$(TEST) -p $(JOBS) $(SERIAL) ./tests/matrix $(STARTER)

.PHONY: test-server
test-server: deps ## test the catalog server
	@$(TEST) -p $(JOBS) $(SERVER)

.PHONY: test-server-race
test-server-race: deps ## the same with the race detector
	@# Package manifests has no concurrency, and its tests compress 200 MiB. The demo's server would have no race detector.
	@$(RACE) $$(grep -vE 'metadata/manifests|server/demo' <<<"$(SERVER)")

.PHONY: corpus
corpus: ## generate and compile the public specs below the folder ONCEBERG_SPEC_DIR
	@test -d "$$ONCEBERG_SPEC_DIR" || { echo "Set ONCEBERG_SPEC_DIR to the folder with the public specs; see spec/README.md" >&2; exit 1; }
	ONCEBERG_SPEC_DIR=$$(cd "$$ONCEBERG_SPEC_DIR" && pwd) go test -vet=off -tags corpus -count=1 -timeout 1h -run '^TestCorpus' \
		./spec ./conformance ./generator/report ./tests/golden ./cmd/gen

.PHONY: drivers
drivers: deps ## the store's tests on each PostgreSQL driver and behind PgBouncer
	go test -vet=off -count=1 -timeout 1h ./store/bunstore -run TestDrivers -drivers

.PHONY: gorm
gorm: deps ## test GORM in the request's transaction, and crashes of servers with GORM and pgx
	cd tests/gorm && GOWORK=off go test -vet=off -timeout 1h ./...

.PHONY: routers
routers: ## test the recipes for Gin, Fiber, chi and net/http
	cd tests/routers && GOWORK=off go test -vet=off ./...

.PHONY: attacks
attacks: ## tests with requests that try to exhaust the server
	go test -vet=off -count=1 -timeout 1h ./cmd/server/tests/attacks

.PHONY: deps
deps: ## install the programs that the tests need
	@scripts/deps

.PHONY: generate
generate: ## regenerate the code in generated/ and examples/ from their specs
	go generate ./generated ./examples/...

.PHONY: check
check: ## compare the generated code with spec/
	go run ./cmd/gen check
	go run ./cmd/gen check --config examples/orders/onceberg.yaml
	go run ./cmd/gen check --config examples/catalog/onceberg.yaml
	go run ./cmd/gen check --config examples/app/onceberg.yaml

.PHONY: report
report: ## list the operations, their idempotency keys, and the repairs
	@go run ./cmd/gen report

.PHONY: build
build: ## build bin/gen, bin/server, bin/conform and bin/proxy
	@mkdir -p bin
	go build -ldflags=-s -o bin/ ./cmd/gen ./cmd/server ./cmd/conform ./cmd/proxy
	go build ./... ./cmd/server/...

# gen must know the folder of this clone, which -trimpath would hide.
INSTALL_FROM_CLONE = go install -ldflags "-s -X '$(MODULE)/internal/version.checkout=$$PWD'"

.PHONY: install-gen
install-gen: ## install only gen
	@scripts/download -deps ./cmd/gen
	@scripts/check-install-folder ./cmd/gen
	@$(INSTALL_FROM_CLONE) ./cmd/gen
	@echo "Installed $$(go list -f '{{.Target}}' ./cmd/gen)"

.PHONY: install
install: ## install gen, conform, proxy and server into Go's folder for programs
	@scripts/download -deps ./cmd/gen ./cmd/conform ./cmd/proxy ./cmd/server
	@scripts/check-install-folder ./cmd/gen ./cmd/conform ./cmd/proxy ./cmd/server
	@echo "Compile gen, conform and proxy"
	@$(INSTALL_FROM_CLONE) ./cmd/gen ./cmd/conform ./cmd/proxy
	@echo "Compile server; the first time takes minutes"
	@go install -ldflags=-s ./cmd/server
	@folder=$$(dirname "$$(go list -f '{{.Target}}' ./cmd/gen)"); echo "Installed gen, conform, proxy and server in $$folder"; \
	[[ :$$PATH: == *:"$$folder":* ]] || echo "Add this folder to your PATH: export PATH=\"$$folder:\$$PATH\""

.PHONY: dist
dist: ## build dist/: archives of all programs for Linux and macOS, with checksums
	scripts/dist '$(VERSION)'

.PHONY: pin
pin: ## on main: let cmd/server require the library of the last commit
	@scripts/library-version pin

RELEASES ?= all

.PHONY: compat
compat: deps $(if $(filter earlier,$(RELEASES)),,compat-generated) ## test that programs, settings and databases of RELEASES (all, latest or earlier) still work
	@[ $(RELEASES) = latest ] || scripts/deps minio
	go test -vet=off -tags compat -count=1 -timeout 1h ./cmd/server/tests/compat -releases $(RELEASES)

.PHONY: compat-generated
compat-generated: ## compare the Go API that the latest release and this checkout generate, or the commits OLD and NEW
	ONCEBERG_SPEC_DIR='$(abspath $(ONCEBERG_SPEC_DIR))' go test -vet=off -tags compat -count=1 -timeout 1h \
		./cmd/server/tests/compat/generatedapi $(TESTFLAGS) $(if $(OLD),-old $(OLD)) $(if $(NEW),-new $(NEW))

.PHONY: test-install
test-install: deps ## install the last commit with go install and from an archive, and use the programs
	@scripts/library-version check-main
	go test -vet=off -tags install -count=1 -timeout 1h ./tests/install

.PHONY: test-platforms
test-platforms: ## vet the library for Windows and macOS, and test a project with CRLF and with the newest modules
	@scripts/deps quick
	scripts/vet-for windows darwin
	go test -vet=off -tags install,platforms -v -count=1 -timeout 1h ./tests/install -run 'TestCheckoutWithCRLF|TestNewestDependencies'

.PHONY: alerts
alerts: ## test the alert rules with Prometheus
	@scripts/deps alerts
	promtool test rules deploy/prometheus-rules-test.yaml

.PHONY: weight
weight: build ## count modules, program sizes and lines; WEIGHT=build also measures builds
	@scripts/weight $(WEIGHT)

.PHONY: vet
vet: ## type-check and vet the code, and check the GitHub workflows
	go vet ./... ./cmd/server/...
	cd tests/routers && GOWORK=off go vet ./...
	cd tests/gorm && GOWORK=off go vet ./...
	@$(call tool,tools/release,github.com/rhysd/actionlint/cmd/actionlint) .github/workflows/*.yml

.PHONY: fmt
fmt: ## format the code
	@$(FORMAT)

.PHONY: lint
lint: ## check the format, and run the linters
	@$(FORMAT) --diff
	@$(LINT) run --allow-parallel-runners
	@cd cmd/server && $(LINT) run --allow-parallel-runners
	@cd tests/routers && GOWORK=off $(LINT) run --allow-parallel-runners
	@cd tests/gorm && GOWORK=off $(LINT) run --allow-parallel-runners

BENCH := go test -run '^$$' -timeout 1h -bench

.PHONY: bench
bench: deps ## measure all figures of docs/server/performance.md, on Linux; needs Maven and Java 17; 25 minutes
	@scripts/deps interop && scripts/deps minio
	$(BENCH) 'Streaming|SlowLink' -benchtime 9x ./cmd/server/tests/bench
	$(BENCH) 'Commits|HotTable' -benchtime 5x ./cmd/server/tests/bench
	$(BENCH) ManyTables -benchtime 10x ./cmd/server/tests/bench
	$(BENCH) 'Planning|Distance' -benchtime 1x ./cmd/server/tests/bench
	$(BENCH) Upgrade -benchtime 1x ./cmd/server/tests/bench
	$(BENCH) Memory -benchtime 1x -count 3 ./cmd/server/tests/bench
	$(BENCH) 'Keys//10-columns/10-snapshots/updateTable' -benchtime 21x ./cmd/server
	$(BENCH) Guard -benchtime 50000x -count 5 ./runtime ./tests/middleware

.PHONY: bench-handlers
bench-handlers: export GOWORK = off
bench-handlers: ## compare the generated handlers with those of oapi-codegen and ogen
	cd tests/speed && go generate . && go test -bench . -cpu 1 -benchtime 30x

INTEROP_PACKAGES ?= ./internal/testkit/interop ./cmd/gen/interop ./cmd/proxy/interop ./cmd/server/tests/interop

.PHONY: interop
interop: ## tests with Spark, DuckDB, and the clients of Java, Python and Go; takes minutes
	@scripts/deps interop
	@scripts/deps minio
	go test -vet=off -tags interop -v -count=1 -timeout 60m -p 1 $(INTEROP_PACKAGES) -run '$(INTEROP)' $(TESTFLAGS)

.PHONY: production
production: export TMPDIR ?= $(shell scripts/tmpdir)
production: ## four engines with latency, expiring tokens and restarts; PROGRAMS is a folder with another server and proxy
	@scripts/deps interop
	@scripts/deps minio
	go test -vet=off -tags interop -v -count=1 -timeout 1h ./cmd/gen/interop -run TestProduction $(TESTFLAGS) -programs '$(abspath $(PROGRAMS))'

.PHONY: test-minio
test-minio: export TMPDIR ?= $(shell scripts/tmpdir)
test-minio: ## test the catalog server and the starter on MinIO: faults, conformance, and clients with vended credentials
	@scripts/deps interop
	@scripts/deps minio
	go test -vet=off -tags interop -count=1 -timeout 1h -parallel 4 -run 'TestMinIO|TestS3' ./cmd/server/tests/storage ./cmd/server/tests/interop ./cmd/gen/interop

.PHONY: test-clouds
test-clouds: export TMPDIR ?= $(shell scripts/tmpdir)
test-clouds: export GOGC ?= 400
test-clouds: ## test the catalog server on Azurite, fake-gcs-server, SeaweedFS and MinIO; compiles for minutes
	@scripts/deps interop
	@scripts/deps minio
	@scripts/object-stores
	go test -vet=off -tags gcs,azure -count=1 -timeout 1h -parallel 4 ./cmd/server/catalog/metadata/files ./cmd/server/tests/clouds $(TESTFLAGS)

SEQUENCES ?= 500
TABLES    ?= 30
SEED      ?= 1

.PHONY: differential
differential: ## compare SEQUENCES (500) of random updates and scans of TABLES (30) with Java and PyIceberg
	@scripts/deps interop
	go test -vet=off -tags interop -v -count=1 -timeout 6h ./cmd/server/tests/differential -seed $(SEED) -sequences $(SEQUENCES) -tables $(TABLES)

CHAOS ?= 20s

.PHONY: chaos
chaos: deps ## test while servers, network and database fail for CHAOS (20s) in each mode
	@scripts/deps minio
	CHAOS=$(CHAOS) go test -vet=off -v -count=1 -timeout 6h ./cmd/server/tests/chaos

.PHONY: oceanbase
oceanbase: deps ## the store's suite and both conformance suites on one node of OceanBase's engine; needs Linux and pip
	@scripts/download -deps -test ./store/bunstore ./cmd/server ./cmd/server/tests/deployments
	scripts/oceanbase go test -v -p 1 -parallel 2 -count=1 -timeout 2h ./store/bunstore ./cmd/server/tests/deployments \
		-run '^Test(Store|Transactional)$$/mysql|^TestDeployments$$/^mysql,_transactional$$|^TestCatalog$$/mysql'

CONFORM_PACKAGES ?= ./cmd/server/tests/faulty ./cmd/server/tests/deployments

.PHONY: conform
conform: export TMPDIR ?= $(shell scripts/tmpdir)
conform: deps ## the conformance suite against cmd/server in all deployments, and against servers with faults
	@scripts/deps gateway
	go test -vet=off -v -count=1 -timeout 1h $(CONFORM_PACKAGES) $(TESTFLAGS)

.PHONY: conform-java
conform-java: ## the conformance suite against Apache's RESTCatalogServer; needs Maven and Java 17
	go test -tags interop -v -count=1 -timeout 1h ./conformance/interop

.PHONY: fuzz
fuzz: ## run the fuzz targets that match FUZZ for FUZZTIME (10s) each
	@scripts/fuzz $(FUZZTIME) '$(FUZZ)'

VULN := go run golang.org/x/vuln/cmd/govulncheck@v1.11.0

.PHONY: vuln
vuln: ## look for known vulnerabilities
	@if curl --silent --fail --max-time 10 --output /dev/null https://vuln.go.dev/index/db.json; \
	then $(VULN) ./... && cd cmd/server && $(VULN) ./...; \
	else echo "Vulnerabilities were not checked: vuln.go.dev does not respond"; fi

.PHONY: tidy
tidy: export GOWORK = off
tidy: ## run go mod tidy in every module
	go mod tidy
	cd tools && go mod tidy
	cd tools/release && go mod tidy
	cd tools/collector && go mod tidy
	cd tests/routers && go mod tidy
	cd tests/gorm && go mod tidy
	cd tests/speed && GOFLAGS=-mod=mod go generate . && go mod tidy
	cd cmd/server && trap 'go mod edit -dropreplace $(MODULE)' EXIT && go mod edit -replace $(MODULE)=../.. && go mod tidy
	@echo "Commit the changes. On main, run make pin: it restores the library's checksums in cmd/server/go.sum"
