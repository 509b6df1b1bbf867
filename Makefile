# `make help` lists the everyday targets. The suites that only CI needs are .ci/run jobs.

SHELL := /bin/bash
# Apart from the race detector and the release archives, no target or test overrides the build
# settings, so each package is compiled once and your own go commands share the build cache.

LINT = "$$("$(CURDIR)/scripts/tool" tools github.com/golangci/golangci-lint/v2/cmd/golangci-lint)"
# If .golangci.yml enabled the formatters, "golangci-lint run" would format each file a second time.
FORMAT = $(LINT) fmt --enable gofumpt,goimports
# The targets need this clone's go.work, and workspaces reject -mod=mod. An empty value selects the
# default mode and, unlike an empty GOFLAGS, also overrides "go env -w".
export GOWORK := auto
USER_GOFLAGS := $(shell go env GOFLAGS 2>/dev/null)
ifneq ($(findstring -mod=mod,$(USER_GOFLAGS)),)
export GOFLAGS := $(subst -mod=mod,-mod=,$(USER_GOFLAGS))
endif
unexport CDPATH
# Run slow tests at full size, and fail instead of skipping when a test's program is missing. Only
# "make test" leaves that choice to its caller.
CALLER_TEST_FULL := $(ONCEBERG_TEST_FULL)
export ONCEBERG_TEST_FULL := 1
# Each test runs in its package's directory, so make a relative path absolute.
ifneq ($(filter-out /%,$(firstword $(ONCEBERG_SPEC_DIR))),)
override ONCEBERG_SPEC_DIR := $(CURDIR)/$(ONCEBERG_SPEC_DIR)
export ONCEBERG_SPEC_DIR
endif
# Property tests use a fixed seed. For fresh inputs, add RAPID_SEED=0 GOFLAGS=-count=1.
export RAPID_SEED ?= 1
# Tests have small heaps, so by default they spend a quarter of their time collecting garbage.
# Targets that measure memory or speed keep the default.
corpus conform compat compat-generated interop production differential: export GOGC ?= 400
FUZZTIME ?= 10s
FUZZ    ?= .
INTEROP ?= .
# TESTFLAGS passes extra flags to go test, such as -short or -run.
TESTFLAGS ?=
MODULE := github.com/onceberg/onceberg

# The targets that "make help" lists, in order. "make help-all" adds the rest.
EVERYDAY := demo test lint fmt generate build install test-guard test-stores test-server conform compat

.PHONY: help
help:
	@awk -v everyday='$(EVERYDAY)' -f scripts/help.awk $(MAKEFILE_LIST)
	@echo
	@echo "Run make help-all for the remaining targets, or .ci/run --list for the CI jobs."

.PHONY: help-all
help-all:
	@awk -v everyday='$(EVERYDAY)' -v all=1 -f scripts/help.awk $(MAKEFILE_LIST)

.PHONY: demo
demo: ## generate handlers, start a small catalog, drop responses, and retry
	@scripts/download -deps ./cmd/demo ./cmd/gen ./examples/catalog
	@echo "Building the demo (the first run also compiles most of the standard library)"
	@go run ./cmd/demo

.PHONY: test
test: ## test the generator, the guard, the README, and the stores on SQLite and PostgreSQL
	@echo "Running the short tests. If PostgreSQL or curl is missing, it will be installed with apt where possible."
	@echo "Slow tests (see .ci/run --all) and conformance cases that don't apply are skipped."
	@ONCEBERG_TEST_FULL=$(CALLER_TEST_FULL) scripts/test-quick $(TESTFLAGS)

.PHONY: test-guard
test-guard: deps ## test the guard and a subset of the fault matrix, with the race detector
	@scripts/test-group -race guard $(TESTFLAGS)

.PHONY: test-stores
test-stores: deps ## test the stores on MySQL, PostgreSQL, PgBouncer and SQLite
	@scripts/test-group stores $(TESTFLAGS)

.PHONY: test-server
test-server: deps ## test the catalog server
	@scripts/test-group server $(TESTFLAGS)

.PHONY: corpus
corpus: ## generate and compile the public specs under ONCEBERG_SPEC_DIR
	@test -d "$$ONCEBERG_SPEC_DIR" || { echo "Set ONCEBERG_SPEC_DIR to the directory containing the public specs; see spec/README.md" >&2; exit 1; }
	go test -vet=off -tags corpus -count=1 -timeout 1h -run '^TestCorpus' \
		./spec ./conformance ./generator/report ./tests/golden ./cmd/gen

.PHONY: deps
deps: ## install the tools that the tests need
	@scripts/deps

.PHONY: generate
generate: ## regenerate the code in generated/ and examples/ from their specs
	go generate ./generated ./examples/...

.PHONY: check
check: ## check that the generated code is up to date
	go run ./cmd/gen check
	go run ./cmd/gen check --config examples/orders/onceberg.yaml
	go run ./cmd/gen check --config examples/catalog/onceberg.yaml
	go run ./cmd/gen check --config examples/app/onceberg.yaml

.PHONY: report
report: ## list the spec's operations, their idempotency keys, and the repairs made to it
	@go run ./cmd/gen report

.PHONY: build
build: ## build bin/gen, bin/server, bin/conform and bin/proxy
	@mkdir -p bin
	go build -ldflags=-s -o bin/ ./cmd/gen ./cmd/server ./cmd/conform ./cmd/proxy
	@# Compile the other packages too. Unlike go build, this doesn't link each command again.
	go list -export ./... ./cmd/server/... >/dev/null

# gen needs the path of this clone, which -trimpath would hide. -ldflags has no escapes, so use a
# quote that the path doesn't contain.
INSTALL_FROM_CLONE = if [[ $$PWD == *\'* ]]; then quote=\"; else quote=\'; fi; \
	go install -ldflags "-s -X $${quote}$(MODULE)/internal/version.checkout=$$PWD$$quote"

.PHONY: install-gen
install-gen: ## install only gen
	@scripts/download -deps ./cmd/gen
	@scripts/check-install-folder ./cmd/gen
	@$(INSTALL_FROM_CLONE) ./cmd/gen
	@echo "Installed $$(go list -f '{{.Target}}' ./cmd/gen)"

.PHONY: install
install: ## install gen, conform, proxy and server into Go's bin directory
	@scripts/download -deps ./cmd/gen ./cmd/conform ./cmd/proxy ./cmd/server
	@scripts/check-install-folder ./cmd/gen ./cmd/conform ./cmd/proxy ./cmd/server
	@echo "Building gen, conform and proxy"
	@$(INSTALL_FROM_CLONE) ./cmd/gen ./cmd/conform ./cmd/proxy
	@echo "Building server (slow the first time)"
	@go install -ldflags=-s ./cmd/server
	@folder=$$(dirname "$$(go list -f '{{.Target}}' ./cmd/gen)"); echo "Installed gen, conform, proxy and server in $$folder"; \
	[[ :$$PATH: == *:"$$folder":* ]] || echo "Add this directory to your PATH: export PATH=\"$$folder:\$$PATH\""

.PHONY: dist
dist: ## build Linux and macOS release archives and their checksums in dist/
	scripts/dist '$(VERSION)'

.PHONY: pin
pin: ## pin cmd/server's library dependency to HEAD (run on main)
	@scripts/library-version pin

.PHONY: compat
compat: deps compat-generated ## test the previous release's programs and nodes, and every stored format
	go test -vet=off -tags compat -count=1 -timeout 1h ./cmd/server/tests/compat

.PHONY: compat-generated
compat-generated: ## compare the generated Go API with the previous release's, or between commits OLD and NEW
	go test -vet=off -tags compat -count=1 -timeout 1h \
		./cmd/server/tests/compat/generatedapi $(TESTFLAGS) $(if $(OLD),-old $(OLD)) $(if $(NEW),-new $(NEW))

.PHONY: weight
weight: build ## report module counts, binary sizes and lines of code; WEIGHT=build adds build times
	@scripts/weight $(WEIGHT)

.PHONY: vet
vet: ## type-check and vet the code, and check the GitHub workflows
	go vet ./... ./cmd/server/...
	cd tests/routers && GOWORK=off go vet ./...
	cd tests/gorm && GOWORK=off go vet ./...
	cd examples/etcd && GOWORK=off go vet ./...
	cd tests/otelmetrics && GOWORK=off go vet ./...
	@"$$(scripts/tool tools/release github.com/rhysd/actionlint/cmd/actionlint)" .github/workflows/*.yml

# The tags are those of .golangci.yml.
FIX := go fix -tags corpus,interop,chaos,compat,install,platforms,gcs,azure

.PHONY: fix
fix: ## modernize the code with go fix; FIXFLAGS=-diff only checks
	$(FIX) $(FIXFLAGS) ./... ./cmd/server/...
	cd tests/routers && GOWORK=off $(FIX) $(FIXFLAGS) ./...
	cd tests/gorm && GOWORK=off $(FIX) $(FIXFLAGS) ./...
	cd examples/etcd && GOWORK=off $(FIX) $(FIXFLAGS) ./...
	cd tests/otelmetrics && GOWORK=off $(FIX) $(FIXFLAGS) ./...

.PHONY: fmt
fmt: ## format the code
	@$(FORMAT)

.PHONY: lint
lint: ## check formatting and run the linters
	@$(FORMAT) --diff
	@$(LINT) run --allow-parallel-runners
	@cd cmd/server && $(LINT) run --allow-parallel-runners
	@cd tests/routers && GOWORK=off $(LINT) run --allow-parallel-runners
	@cd tests/gorm && GOWORK=off $(LINT) run --allow-parallel-runners
	@cd examples/etcd && GOWORK=off $(LINT) run --allow-parallel-runners
	@cd tests/otelmetrics && GOWORK=off $(LINT) run --allow-parallel-runners

BENCH := go test -run '^$$' -timeout 1h -bench

.PHONY: bench
bench: deps ## run the benchmarks in docs/testing.md (slow; needs Linux, Maven and Java 25)
	@scripts/deps interop && scripts/deps minio
	$(BENCH) 'Streaming|SlowLink' -benchtime 9x ./cmd/server/tests/bench
	$(BENCH) 'Commits|HotTable' -benchtime 5x ./cmd/server/tests/bench
	$(BENCH) TableSize -benchtime 3x ./cmd/server/tests/bench
	$(BENCH) Replay -benchtime 50x ./cmd/server/tests/bench
	$(BENCH) ManyTables -benchtime 10x ./cmd/server/tests/bench
	$(BENCH) 'Planning|Distance' -benchtime 1x ./cmd/server/tests/bench
	$(BENCH) Upgrade -benchtime 1x ./cmd/server/tests/bench
	$(BENCH) Memory -benchtime 1x -count 3 ./cmd/server/tests/bench
	$(BENCH) 'Keys//10-columns/10-snapshots/updateTable' -benchtime 21x ./cmd/server
	$(BENCH) Guard -benchtime 50000x -count 5 ./runtime ./tests/middleware

.PHONY: bench-handlers
bench-handlers: export GOWORK = off
bench-handlers: ## compare the CPU per request with ogen, oapi-codegen and a hand-written key table (needs Linux)
	@scripts/deps quick
	cd tests/speed && go generate . && go test -bench . -cpu 1 -benchtime 200x

INTEROP_PACKAGES ?= ./internal/testkit/interop ./cmd/gen/interop ./cmd/proxy/interop ./cmd/server/tests/interop

.PHONY: interop
interop: ## test with Spark, DuckDB, and the Java, Python and Go clients (slow)
	@scripts/deps interop
	@scripts/deps minio
	go test -vet=off -tags interop -v -count=1 -timeout 60m -p 1 $(INTEROP_PACKAGES) -run '$(INTEROP)' $(TESTFLAGS)

.PHONY: production
production: export TMPDIR ?= $(shell scripts/tmpdir)
production: ## test four engines under latency, token expiry and restarts; PROGRAMS=DIR uses the server and proxy in DIR
	@scripts/deps interop
	@scripts/deps minio
	go test -vet=off -tags interop -v -count=1 -timeout 1h ./cmd/gen/interop -run TestProduction $(TESTFLAGS) -programs '$(abspath $(PROGRAMS))'

SEQUENCES ?= 500
TABLES    ?= 30
SEED      ?= 1

.PHONY: differential
differential: ## compare random update SEQUENCES (500) and scans of TABLES (30) against Java and PyIceberg
	@scripts/deps interop
	go test -vet=off -tags interop -v -count=1 -timeout 6h ./cmd/server/tests/differential -seed $(SEED) -sequences $(SEQUENCES) -tables $(TABLES)

CHAOS ?= 20s

.PHONY: chaos
chaos: deps ## inject server, network and database failures for CHAOS (20s) per mode
	@scripts/deps minio
	CHAOS=$(CHAOS) go test -vet=off -v -count=1 -timeout 6h ./cmd/server/tests/chaos

.PHONY: oceanbase
oceanbase: deps ## run the store and conformance suites on single-node OceanBase (needs Linux and pip)
	@scripts/download -deps -test ./store/bunstore ./cmd/server ./cmd/server/tests/deployments
	scripts/oceanbase go test -v -p 1 -parallel 2 -count=1 -timeout 2h ./store/bunstore ./cmd/server/tests/deployments \
		-run '^Test(Store|Transactional)$$/mysql|^TestDeployments$$/^mysql,_transactional$$|^TestCatalog$$/mysql'

CONFORM_PACKAGES ?= ./cmd/server/tests/faulty ./cmd/server/tests/deployments

.PHONY: conform
conform: export TMPDIR ?= $(shell scripts/tmpdir)
conform: deps ## run both conformance suites against the catalog server and faulty servers
	@scripts/deps gateway
	go test -vet=off -v -count=1 -timeout 1h $(CONFORM_PACKAGES) $(TESTFLAGS)

.PHONY: conform-java
conform-java: ## run the conformance suite against Apache's RESTCatalogServer (needs Maven and Java 25)
	go test -tags interop -v -count=1 -timeout 1h ./conformance/interop

.PHONY: fuzz
fuzz: ## run the fuzz targets that match FUZZ for FUZZTIME (10s) each
	@scripts/fuzz $(FUZZTIME) '$(FUZZ)'

.PHONY: tidy
tidy: export GOWORK = off
tidy: ## run go mod tidy in every module
	go mod tidy
	cd tools && go mod tidy
	cd tools/release && go mod tidy
	cd tools/collector && go mod tidy
	cd tests/routers && go mod tidy
	cd tests/gorm && go mod tidy
	cd examples/etcd && go mod tidy
	cd tests/otelmetrics && go mod tidy
	cd tests/speed && GOFLAGS=-mod=mod go generate . && go mod tidy
	cd cmd/server && trap 'go mod edit -dropreplace $(MODULE)' EXIT && go mod edit -replace $(MODULE)=../.. && go mod tidy
	@echo "Commit the changes, then run make pin on main to restore the library's checksums in cmd/server/go.sum."
