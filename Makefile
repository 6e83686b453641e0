# Start with make demo or make test on Debian 12 with Go. Both install the packages that they need.
# make help lists all targets.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.ONESHELL:
.DEFAULT_GOAL := help

export CGO_ENABLED ?= 0
export GOTOOLCHAIN := local
# Go's version stamp fails if another user owns the checkout.
export GOFLAGS := $(GOFLAGS) -buildvcs=false

# The Debian suite of the nodes in all tests: bookworm or trixie.
SUITE ?= bookworm
export SUITE

BIN    := build/bin
LABCTL := $(BIN)/labctl
NODE   ?= 1
KEEP   ?=
N      ?= 10
COUNT  ?= 30
FAULTS ?= all
CONTINUE ?=
REPEAT ?= 5
VARIANTS ?=
# With PUBLISH=1, a target also writes its result into tests/evidence or into a guide.
PUBLISH ?=
CASES  ?=
CLUSTERS ?= 1
DURATION ?=
SEED   ?=
PARTIAL ?=

.PHONY: help
help: ## list all targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 24

.PHONY: demo
demo: ## start three nodes, cut the power of one, print the interruption; KEEP=1 keeps the cluster
	@packaging/preflight demo
	KEEP=$(KEEP) tests/demo/demo

.PHONY: demo-series
demo-series: ## run the demonstration N times and print a table; N=10, PUBLISH=1
	@packaging/preflight demo
	N=$(N) tests/demo/series
	$(if $(PUBLISH),rm -rf tests/evidence/demo-series && cp -r build/demo-series tests/evidence/)

.PHONY: campaign
campaign: ## inject all faults N times on the lab, results in build/chaos; N=5, FAULTS="power-cut ...", CONTINUE=1
	@packaging/preflight demo
	N=$(if $(filter command line environment,$(origin N)),$(N),5) FAULTS="$(FAULTS)" KEEP=$(KEEP) CONTINUE=$(CONTINUE) tests/demo/campaign

.PHONY: evidence
evidence: ## publish the campaign of build/chaos in tests/evidence; N=5, PARTIAL=1
	@packaging/preflight evidence
	N=$(if $(filter command line environment,$(origin N)),$(N),5) PARTIAL=$(PARTIAL) tests/demo/evidence

.PHONY: test
test: ## run all tests (see also test-all); SUITE=trixie for nodes with Debian 13
	@packaging/preflight test
	$(MAKE) --no-print-directory check deb conformance-deb cluster-test

.PHONY: check
check: ## check format, linters, scripts and manual pages, and run the unit tests
	@packaging/preflight test
	tests/check

.PHONY: build
build: ## build the binaries in build/bin
	@packaging/preflight build
	mkdir -p $(BIN)
	go build -v -trimpath -o $(BIN)/ ./agents/galera ./agents/announce ./agents/arbitrator ./crmbridge ./tests/chaos ./tests/crosscheck ./tests/lab/labctl
	go build -v -trimpath -o $(BIN)/IPaddr2 ./agents/ipaddr2

.PHONY: deb
deb: ## build the Debian packages in build/deb
	@packaging/preflight deb
	packaging/build-deb

.PHONY: conformance-deb
conformance-deb: ## run lintian, check that the packages build reproducibly, and build them on Debian 13
	@packaging/preflight test
	tests/package/check

# Several clusters run on this machine at the same time. With longer timeouts, no node is lost because of the load.
LONG_TIMEOUTS := TOKEN=1000 CONSENSUS=1200 LINK_TIMEOUT=2100 SUSPECT_TIMEOUT=1500

# These tests have targets of their own, because make test would take hours with them.
LONG_TESTS := TestTrixie|TestCrmbridgeUnderLoad|TestCrmbridgeAgainstChaos|TestNoFalseAlarms|TestRandomFaults|TestRoutine|TestClients
long-test = DURATION=$(DURATION) SEED=$(SEED) PUBLISH=$(PUBLISH) tests/failures-last go test -tags lab -count=1 -timeout 12h -run '^$(1)$$' -v ./tests/cluster

.PHONY: cluster-test
cluster-test: ## run the end-to-end tests on the lab
	@packaging/preflight test
	tests/failures-last go test -tags lab -count=1 -timeout 30m -v ./tests/lab/...
	$(LONG_TIMEOUTS) tests/failures-last go test -tags lab -count=1 -timeout 55m -skip '^($(LONG_TESTS))$$' -v ./tests/cluster

.PHONY: trixie-test load-test false-alarms-test records-test random-faults
trixie-test: deb ## test a cluster of nodes with Debian 13; not in make test
	@packaging/preflight test
	$(call long-test,TestTrixie)
load-test: deb ## test crmbridge while a large CIB changes 20,000 times; 30 to 80 minutes, not in make test; PUBLISH=1
	@packaging/preflight test
	$(call long-test,TestCrmbridgeUnderLoad)
false-alarms-test: deb ## disturb a healthy cluster for an hour; not in make test; DURATION=20m
	@packaging/preflight test
	$(call long-test,TestNoFalseAlarms)
records-test: deb ## compare crmbridge with a client for each fault and for long incidents; half an hour, not in make test; PUBLISH=1
	@packaging/preflight test
	$(call long-test,TestCrmbridgeAgainstChaos)
random-faults: deb ## compare crmbridge with a client during an hour of random faults, not in make test; DURATION=20m, SEED=7, PUBLISH=1
	@packaging/preflight test
	$(call long-test,TestRandomFaults)

.PHONY: clients-test
clients-test: deb ## run the example clients through all single faults; half an hour, not in make test; FAULTS="power-cut ...", PUBLISH=1
	@packaging/preflight test
	rm -f build/clients.md
	status=0
	FAULTS="$(filter-out all,$(FAULTS))" $(call long-test,TestClients) || status=$$?
	cat build/clients.md || status=1
	exit $$status

# Debian has no package of Feast.
.PHONY: feast-test
feast-test: ## run the example store in Feast itself, from conda-forge; needs micromamba, not in make test
	@packaging/preflight feast
	HOME=$(CURDIR)/build micromamba create --yes --quiet --root-prefix $(CURDIR)/build/mamba --prefix $(CURDIR)/build/feast \
	  --override-channels --channel conda-forge feast=0.59 pymysql
	go test -tags slow,feast -count=1 -run '^TestFeast' -v ./tests/clients

.PHONY: routine-test
routine-test: deb ## test the tasks of administrators; hours, not in make test; CASES="name name", CLUSTERS=2 in parallel, CONTINUE=1, PUBLISH=1
	@packaging/preflight test
	$(if $(CONTINUE),test -e build/routine.txt || ! test -e tests/evidence/routine.txt || cp tests/evidence/routine.txt build/,rm -f build/routine.txt)
	status=0
	$(if $(filter-out 1,$(CLUSTERS)),$(LONG_TIMEOUTS)) CASES="$(CASES)" CLUSTERS=$(CLUSTERS) CONTINUE=$(CONTINUE) $(call long-test,TestRoutine) || status=$$?
	cat build/routine.txt || status=1
	$(if $(PUBLISH),$(if $(CASES),,cp build/routine.txt tests/evidence/))
	exit $$status

# With PUBLISH, clients-test changes a guide, and so the packages. That is why it is the last one.
TARGETS ?= test conformance feast-test trixie-test load-test false-alarms-test records-test random-faults routine-test clients-test

.PHONY: test-all
test-all: deb ## run make test and the tests that take hours; TARGETS="load-test ...", CONTINUE=1, PUBLISH=1
	@CONTINUE=$(CONTINUE) PUBLISH=$(PUBLISH) tests/run-targets $(TARGETS)

.PHONY: clock-test
clock-test: deb ## test crmbridge while the clock of this machine is changed by an hour; not in make test
	@packaging/preflight test
	tests/failures-last go test -tags lab,clock -count=1 -timeout 30m -run '^TestCrmbridgeClockSteps$$' -v ./tests/cluster

.PHONY: scenarios
scenarios: deb ## run only the galera scenarios of ra-tester
	@packaging/preflight test
	tests/failures-last go test -tags lab -run '^TestCluster$$/^agents$$/scenarios' -count=1 -timeout 40m -v ./tests/cluster

CAMPAIGN := $(wildcard build/chaos/bridge)

.PHONY: bridge-differences
bridge-differences: $(if $(CAMPAIGN),build,records-test) ## compare the records of crmbridge with the campaign in build/chaos, or else run records-test
	@$(if $(CAMPAIGN),$(BIN)/crosscheck build/chaos | tee build/chaos/differences.txt)

.PHONY: conformance
conformance: deb ## run Debian's ocf-tester and ocft with the agents; logs in build/conformance; PUBLISH=1
	@packaging/preflight lab
	mkdir -p $(BIN)
	go build -trimpath -o $(BIN)/ ./tests/contract
	$(BIN)/contract | tee build/conformance.txt
	$(if $(PUBLISH),cp build/conformance.txt tests/evidence/agents/)

.PHONY: bench-agents
bench-agents: deb ## compare the CPU time and memory of the agents with the heartbeat agents; COUNT=30, PUBLISH=1
	@packaging/preflight lab
	mkdir -p $(BIN) build/bench
	go build -trimpath -o $(BIN)/ ./tests/bench
	$(BIN)/bench --count $(COUNT) | tee build/bench/bench.txt
	$(if $(PUBLISH),cp build/bench/bench.txt build/bench/agents.json tests/evidence/agents/)

.PHONY: bench-failover
bench-failover: deb build ## compare failovers with the heartbeat agents; REPEAT=5, FAULTS="power-cut ...", VARIANTS="holdfast ...", CONTINUE=1, PUBLISH=1
	@packaging/preflight lab
	go build -trimpath -o $(BIN)/ ./tests/bench/failover
	$(BIN)/failover --repeat $(REPEAT) --faults "$(filter-out all,$(FAULTS))" --variants "$(VARIANTS)" $(if $(CONTINUE),--continue) $(if $(PUBLISH),--publish)

.PHONY: bench-waits
bench-waits: deb build ## measure failovers with one fixed wait changed at a time, 80 minutes; REPEAT=3, FAULTS, VARIANTS, CONTINUE=1, PUBLISH=1
	@packaging/preflight lab
	go build -trimpath -o $(BIN)/ ./tests/bench/failover
	$(BIN)/failover --waits --repeat $(if $(filter command line environment,$(origin REPEAT)),$(REPEAT),3) --faults "$(filter-out all,$(FAULTS))" --variants "$(VARIANTS)" $(if $(CONTINUE),--continue)
	$(if $(PUBLISH),install -D -m 0644 build/bench/waits.txt tests/evidence/failover/waits.txt)

.PHONY: lab-up lab-down lab-status lab-shell
lab-up: deb build ## start a cluster of three nodes; SUITE=trixie for Debian 13
	@packaging/preflight lab
	$(LABCTL) up --deb build/deb/holdfast-agents_*.deb --deb build/deb/holdfast-cluster_*.deb
	$(LABCTL) join
lab-down: ## remove the nodes and their data
	@[ ! -x $(LABCTL) ] || $(LABCTL) down
lab-status: ## show the nodes
	@$(LABCTL) status
lab-shell: ## open a shell on a node: make lab-shell NODE=2
	@$(LABCTL) shell db$(NODE)

.PHONY: clean
clean: lab-down ## delete build/; keep the image cache in /var/cache/holdfast
	rm -rf build
