# Start with make demo or make test on Debian 12 or 13 with Go. Both install the packages that they need.
# make help lists the main targets; CONTRIBUTING.md has the others.

SHELL       := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.ONESHELL:
.DEFAULT_GOAL := help

export CGO_ENABLED ?= 0
export GOTOOLCHAIN := local
# Go's version stamp fails if another user owns the checkout.
# With -trimpath, the tests, the packages and other checkouts share what Go has compiled.
export GOFLAGS := $(GOFLAGS) -buildvcs=false -trimpath

# The Debian suite of the nodes: bookworm or trixie. The test other-release of make test uses the other one.
SUITE ?= bookworm
export SUITE

BIN    := build/bin
LABCTL := $(BIN)/labctl
NODE   ?= 1
KEEP   ?=
N      ?= 10
COUNT  ?= 30
FAULTS ?=
CONTINUE ?=
REPEAT ?= 1
VARIANTS ?=
# With PUBLISH=1, a target also writes its result into tests/evidence or into a guide.
PUBLISH ?=
ONLY   ?=
CASES  ?=
# One busy lab needs two cores. With less, its servers exclude each other.
CLUSTERS ?= $(shell [ "$$(nproc)" -ge 4 ] && echo 2 || echo 1)
DURATION ?=
SEED   ?=
VMS    ?=
PARTIAL ?=

.PHONY: help
help: ## list the main targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 16

.PHONY: demo
demo: ## start three nodes, cut the power of one, show a client with and without the proxy; KEEP=1 keeps the cluster
	@packaging/preflight demo
	KEEP=$(KEEP) tests/demo/demo

.PHONY: demo-series
# Run the demonstration N times and print a table; N=10.
demo-series:
	@packaging/preflight demo
	N=$(N) tests/demo/series

.PHONY: campaign
campaign: ## inject all faults N times on the lab, results in build/chaos; N=5, FAULTS="power-cut ...", CONTINUE=1
	@packaging/preflight demo
	N=$(if $(filter command line environment,$(origin N)),$(N),5) FAULTS="$(FAULTS)" KEEP=$(KEEP) CONTINUE=$(CONTINUE) tests/demo/campaign

.PHONY: evidence
# Publish the campaign of build/chaos in tests/evidence; N=5, PARTIAL=1.
evidence:
	@packaging/preflight evidence
	N=$(if $(filter command line environment,$(origin N)),$(N),5) PARTIAL=$(PARTIAL) tests/demo/evidence

# suite runs rows of tests/cluster/table_test.go; the comment of TestSuite explains the variables.
# Each process ends with its parent, so a kill of make also ends the tests and their labs.
with-parent := setpriv --pdeathsig TERM
suite = FAULTS="$(FAULTS)" DURATION=$(DURATION) SEED=$(SEED) PUBLISH=$(PUBLISH) CONTINUE=$(CONTINUE) \
  exec $(with-parent) tests/failures-last $(with-parent) go test -exec '$(with-parent)' -tags lab -count=1 -v ./tests/cluster

.PHONY: test
test: ## run the linters, the unit tests and the main lab tests, in about 20 minutes; SUITE=trixie for Debian 13
	@packaging/preflight test
	ONLY= TIER=quick CLUSTERS=$(CLUSTERS) $(suite) -timeout 80m

.PHONY: test-all
test-all: deb ## run all tests, for hours, or only some: ONLY="name ...", CLUSTERS=2 in parallel, CONTINUE=1, PUBLISH=1
	@packaging/preflight test
	$(if $(TARGETS),$(MAKE) --no-print-directory --keep-going TARGETS= $(TARGETS),ONLY="$(ONLY)" TIER=long CLUSTERS=$(CLUSTERS) $(suite) -timeout 24h)

.PHONY: test-vm
test-vm: deb ## crash the kernel and cut the power of a virtual machine with Debian 13; VMS="db1 db2 db3" for three
	@packaging/preflight vm
	SUITE=trixie VMS="$(VMS)" ONLY=virtual-machines $(suite) -run '^TestSuite$$' -timeout 4h

# Short forms of make test-all ONLY=...
cluster-test:      rows = lab scenario
scenarios:         rows = ra-tester
routine-test:      rows = $(or $(CASES),routine)
load-test:         rows = load
false-alarms-test: rows = false-alarms
records-test:      rows = records
clients-test:      rows = clients
clock-test:        rows = clock
short-forms := cluster-test scenarios routine-test load-test false-alarms-test records-test clients-test clock-test
.PHONY: $(short-forms)
$(short-forms):
	@$(MAKE) --no-print-directory test-all ONLY="$(rows)" TARGETS=

.PHONY: check
check: ## check format, linters, scripts and manual pages, and run the unit tests
	@packaging/preflight test
	tests/check

.PHONY: build
build: ## build all programs in build/bin
	@packaging/preflight build
	mkdir -p $(BIN)
	go build -v -o $(BIN)/ ./agents/{galera,announce,arbitrator,notify,takeover,unblock} ./cluster/galera-certificate \
	  ./crmbridge ./chaos ./tests/crosscheck ./tests/lab/labctl
	go build -v -o $(BIN)/IPaddr2 ./agents/ipaddr2
	for program in cluster backup proxy; do go build -v -o $(BIN)/holdfast-$$program ./$$program; done

.PHONY: deb
deb: ## build the Debian packages in build/deb
	@packaging/preflight deb
	packaging/build-deb

REPOSITORY := build/repository
# The architecture that this machine does not have.
CROSS = $(filter-out $(shell dpkg --print-architecture),amd64 arm64)

.PHONY: repository repository-packages repository-test
repository: repository-packages ## build a signed apt repository in build/repository; REPOSITORY_URL=https://..., SIGNING_KEY=name
	@go run ./packaging/repository --key "$${SIGNING_KEY:-}" --url "$${REPOSITORY_URL:-}" \
		$(REPOSITORY) build/deb/*.deb build/deb-cross/*.deb
repository-packages: deb
	@packaging/preflight repository
	echo "Building the packages for $(CROSS); the first build takes some minutes"
	DEB_BUILD_OPTIONS="nocheck noautodbgsym" packaging/build-deb build/deb-cross $(CROSS)
# Install from a repository of these packages, for both releases and both architectures. It signs with a key of its own.
repository-test: repository-packages
	@packaging/preflight emulation
	go test -tags repository -count=1 -timeout 30m -run '^TestRealPackages' -v ./packaging/repository

.PHONY: arm64-test
# Run the unit tests that depend on the architecture under qemu-user.
arm64-test:
	@packaging/preflight emulation
	tests/check arm64

.PHONY: conformance-deb
# Run lintian, check that the packages build reproducibly, and build them on the other release of Debian.
conformance-deb: deb
	@packaging/preflight test
	tests/package/check

# Debian has no package of Feast.
.PHONY: feast feast-test
# Install Feast from conda-forge in build/feast; needs micromamba.
feast: build/feast/bin/feast
build/feast/bin/feast:
	@packaging/preflight feast
	HOME=$(CURDIR)/build micromamba create --yes --quiet --root-prefix $(CURDIR)/build/mamba --prefix $(CURDIR)/build/feast \
	  --override-channels --channel conda-forge feast=0.59 pymysql
# Run the example store in Feast itself.
feast-test: feast
	@packaging/preflight feast
	go test -tags slow,feast -count=1 -run '^TestFeast' -v ./tests/clients

# Debian has no package of MLflow either. The lab test applications runs its migrations.
.PHONY: mlflow
mlflow: build/mlflow/bin/mlflow
build/mlflow/bin/mlflow:
	@packaging/preflight mlflow
	HOME=$(CURDIR)/build micromamba create --yes --quiet --root-prefix $(CURDIR)/build/mamba --prefix $(CURDIR)/build/mlflow \
	  --override-channels --channel conda-forge mlflow-skinny=3.10 alembic cryptography flask numpy pandas pymysql sqlalchemy

.PHONY: recipes-test
# Follow the manual's recipes for the mysqld exporter and for slow queries, with a real server.
recipes-test:
	@packaging/preflight recipes
	go test -tags recipes -count=1 -run 'Recipe$$' -v ./packaging

# Debian has no package of MinIO. Its restic is 0.14 in Debian 12, and 0.18 in Debian 13.
.PHONY: s3-test
build/s3/bin/minio:
	@packaging/preflight s3
	HOME=$(CURDIR)/build micromamba create --yes --quiet --root-prefix $(CURDIR)/build/mamba --prefix $(CURDIR)/build/s3 \
	  --override-channels --channel conda-forge minio-server restic=0.18
# Use a backup store on MinIO, with the restic of this machine and with that of conda-forge; SNAPSHOTS=26000 is a month of archives.
s3-test: build/s3/bin/minio
	@packaging/preflight s3
	for path in "$$PATH:$(CURDIR)/$(<D)" "$(CURDIR)/$(<D):$$PATH"; do
	  SNAPSHOTS=$(or $(SNAPSHOTS),800) PATH=$$path go test -tags s3 -count=1 -timeout 1h -parallel 8 -run '^TestS3' -v ./backup/store
	done

# Debian 12 has old drivers, so they come from npm, from conda-forge, and from a root file system of Debian 13.
.PHONY: drivers drivers-test
# Install the drivers of Node.js, Python, PHP, Ruby, Perl and Java in build/drivers; needs Node.js 26 and micromamba.
drivers: build/drivers/installed
build/drivers/installed: $(wildcard tests/proxied/clients/drivers/package*.json)
	@packaging/preflight drivers
	rm -rf $(@D)
	install -D -t $(@D)/node $^
	npm ci --prefix $(@D)/node --engine-strict --ignore-scripts --no-audit --no-fund
	# mysql-client has the plugin for mysql_native_password, which MySQL's library no longer includes.
	HOME=$(CURDIR)/build micromamba create --yes --quiet --root-prefix $(CURDIR)/build/mamba --prefix $(CURDIR)/$(@D)/conda \
	  --override-channels --channel conda-forge mysqlclient=2.2 sqlalchemy=2.1 mysql-client
	unshare --mount mmdebstrap --quiet --variant=essential --include=php-cli,php-mysql,ruby-mysql2,ruby-activerecord \
	  --include=libdbd-mysql-perl,libdbd-mariadb-perl,libmariadb-java,libhikaricp-java trixie $(@D)/debian
	touch $@
# Run each driver and its pool through the proxy, with failovers.
drivers-test: drivers
	@packaging/preflight drivers
	go test -tags drivers -count=1 -run '^TestRealDrivers' -v ./proxy

.PHONY: conformance
# Run Debian's ocf-tester and ocft with the agents; logs in build/conformance.
conformance: deb
	@packaging/preflight lab
	mkdir -p $(BIN)
	go build -trimpath -o $(BIN)/ ./tests/contract
	$(BIN)/contract | tee build/conformance.txt

.PHONY: bench-agents
bench-agents: deb ## compare the CPU time and memory of the agents with the heartbeat agents; COUNT=30, PUBLISH=1
	@packaging/preflight lab
	mkdir -p $(BIN) build/bench
	go build -trimpath -o $(BIN)/ ./tests/bench
	$(BIN)/bench --count $(COUNT) | tee build/bench/bench.txt
	$(if $(PUBLISH),cp build/bench/bench.txt tests/evidence/agents/)

.PHONY: bench-failover
bench-failover: deb build ## compare failovers with the heartbeat agents and keepalived; REPEAT=1, FAULTS="power-cut ...", VARIANTS="holdfast ...", CONTINUE=1, PUBLISH=1
	@packaging/preflight lab
	go build -trimpath -o $(BIN)/ ./tests/bench/failover
	$(BIN)/failover --repeat $(REPEAT) --faults "$(filter-out all,$(FAULTS))" --variants "$(VARIANTS)" $(if $(CONTINUE),--continue) $(if $(PUBLISH),--publish)

.PHONY: bench-proxy
bench-proxy: deb ## measure holdfast-proxy with sysbench, against HAProxy and a direct connection; LAB=build/lab uses a running lab, PUBLISH=1
	@packaging/preflight test
	LAB=$(abspath $(LAB)) ONLY=bench-proxy $(suite) -run '^TestSuite$$' -timeout 30m

.PHONY: lab-up lab-down lab-status lab-shell
lab-up: deb build ## start a cluster of three nodes; SUITE=trixie for Debian 13, ROUTED=1 for a subnet per node, with DELAY=1ms
	@packaging/preflight lab
	$(LABCTL) up --deb build/deb/holdfast-agents_*.deb --deb build/deb/holdfast-cluster_*.deb \
	  $(if $(ROUTED),--routed) $(if $(DELAY),--delay $(DELAY))
	$(LABCTL) join
lab-down: ## remove the nodes and their data
	@[ ! -x $(LABCTL) ] || $(LABCTL) down
# Show the nodes.
lab-status:
	@$(LABCTL) status
lab-shell: ## open a shell on a node: make lab-shell NODE=2
	@$(LABCTL) shell db$(NODE)

.PHONY: clean
clean: lab-down ## delete build/; keep the image cache in /var/cache/holdfast
	rm -rf build
