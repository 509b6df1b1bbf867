# Unlisted aliases for scripts that use the targets of earlier releases. Each runs the job or the
# step of .ci/run that replaced it.
.PHONY: alerts attacks drivers gorm routers test-clouds test-full test-install test-long test-minio
.PHONY: test-platforms test-race test-server-race test-stores-race vuln

test-full: test-guard test-stores test-stores-race test-race test-long

test-stores-race: deps
	@scripts/test-group -race stores $(TESTFLAGS)

test-race: deps
	@scripts/test-group -race rest $(TESTFLAGS)
	@scripts/test-group -race examples -short $(TESTFLAGS)

test-long: deps
	@scripts/test-group long $(TESTFLAGS)

test-server-race: deps
	@scripts/test-group -race concurrent-server $(TESTFLAGS)

test-minio:
	@.ci/run storage

test-clouds test-install test-platforms:
	@.ci/run $(@:test-%=%)

drivers: deps
	go test -vet=off -count=1 -timeout 1h ./store/bunstore -run TestDrivers -drivers

gorm: deps
gorm routers:
	GOWORK=off go test -C tests/$@ -vet=off -timeout 1h ./...

attacks:
	go test -vet=off -count=1 -timeout 1h ./cmd/server/tests/attacks

alerts:
	@scripts/deps alerts
	promtool test rules deploy/prometheus-rules-test.yaml

vuln:
	@scripts/vulnerabilities
