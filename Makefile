# Rookery. `make` lists the targets. Building, the demo and the tests need only
# Go and make. The other targets install pinned tools into .tools/.

VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
COMMIT   ?= $(shell git describe --always --abbrev=40 --exclude '*' --dirty 2>/dev/null)
LDFLAGS   = -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)
PREFIX   ?= /usr/local
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
FUZZTIME ?= 1m
DURATION ?= 4m
SIZES    ?= 10,100,1000
OPS      ?= 1000000
IMAGE    ?= rookery:latest
ARCH     ?= $(shell go env GOARCH)
SEED     ?= 0
SEEDS    ?= 340
ARGS     ?=
# For go test, as the shell reads it: TESTARGS='-run ^TestKubernetes$/^helm$'
TESTARGS ?=
PACKAGES ?= ./...
# For test-compat: all, newest or older.
RELEASES ?= all
# For build and install: off, or auto for profile-guided optimisation, which compiles all packages again.
PGO      ?= off

export GOFLAGS := $(shell .ci/goflags)

# Property tests use the same cases in each run. 0 chooses new ones.
export RAPID_SEED ?= 1

# The linter caches its findings with their paths, which are wrong in another checkout.
export GOLANGCI_LINT_CACHE ?= $(CURDIR)/.tools/lint-cache

# .ci/cover sets ROOKERY_COVER to a directory for counts. Programs and tests get the same flags, so that each package
# is compiled once.
ifdef ROOKERY_COVER
COVER_TAG = ,cover
COVER_BUILD = -cover -coverpkg=./... -tags nodynamic$(COVER_TAG)
COVER_TEST = $(COVER_BUILD) -exec '"$(CURDIR)/.ci/cover-exec"'
endif

# make lint runs vet.
GOTEST = go test -vet=off $(COVER_TEST)

.DEFAULT_GOAL := help

# make lists these targets first. It lists each other target in the group of the last line before it that begins with ##@.
EVERYDAY = demo build install test test-slow test-race lint fmt ci plants bench clean

.PHONY: help
help:
	@awk -v everyday='$(EVERYDAY)' -f .ci/help.awk $(MAKEFILE_LIST)

##@ Build and release

BUILD = CGO_ENABLED=0 go build $(COVER_BUILD) -ldflags '$(LDFLAGS)'

.PHONY: build
build: ## Build bin/rookery, one static binary
	$(BUILD) -pgo=$(PGO) -o bin/rookery ./cmd/rookery

.PHONY: build-pgo
build-pgo: ## Build bin/rookery with profile-guided optimisation, as packages, images and benchmarks have it
	$(BUILD) -pgo=auto -o bin/rookery ./cmd/rookery

# VIPS is the prefix of a libvips that is not the system's. Go's build cache ignores PKG_CONFIG_PATH, but the flag
# for the linker keeps the builds apart.
VIPS ?=
VIPS_ENV = CGO_ENABLED=1 $(if $(VIPS),PKG_CONFIG_PATH='$(abspath $(VIPS))/lib/pkgconfig' CGO_LDFLAGS='-Wl$(comma)-rpath$(comma)$(abspath $(VIPS))/lib')
VIPS_TAGS = nodynamic,vips$(COVER_TAG)
VIPS_PACKAGES = ./cmd/rookery-vips ./internal/derive/image/vipsengine ./bench/images/thumbnail
comma := ,

.PHONY: build-vips
build-vips: ## Build bin/rookery-vips, the image engine with libvips 8.14 or later (Debian's libvips-dev, or VIPS=PREFIX)
	$(VIPS_ENV) go build $(COVER_BUILD) -tags $(VIPS_TAGS) -ldflags '$(LDFLAGS)' -o bin/rookery-vips ./cmd/rookery-vips

.PHONY: lint-vips
lint-vips: ## Check the code that needs libvips with the linter
	@.ci/tools golangci-lint
	$(VIPS_ENV) .tools/golangci-lint run --build-tags $(VIPS_TAGS) $(VIPS_PACKAGES)

.PHONY: image-media
image-media: ## Build the container image that also has rookery-vips and ffmpeg, with a Docker engine (IMAGE=rookery-media:latest)
	docker build -f deploy/docker/Dockerfile.media --build-arg VERSION='$(VERSION)' --build-arg COMMIT='$(COMMIT)' \
		-t '$(patsubst rookery:latest,rookery-media:latest,$(IMAGE))' .

.PHONY: image
image: ## Build the container image without Docker, and load it if Docker runs (IMAGE=rookery:latest, ARCH=arm64)
	CGO_ENABLED=0 GOOS=linux GOARCH=$(ARCH) go build -pgo=auto -ldflags '$(LDFLAGS)' -o bin/image/rookery ./cmd/rookery
	VERSION='$(VERSION)' deploy/packages/notices bin/image/rookery bin/image/doc
	CGO_ENABLED=0 go run ./deploy/docker -name '$(IMAGE)' -version '$(VERSION)' -commit '$(COMMIT)'
	@if docker version >/dev/null 2>&1; then docker load -i bin/image/rookery.tar; else echo 'No Docker engine runs here.'; fi

# The builds that make publish pushes. Go decides whether a binary is up to date. With git's state in the binary, an
# untracked file would make it other content.
PUBLISHED = bin/publish/amd64 bin/publish/arm64

.PHONY: $(PUBLISHED)
$(PUBLISHED):
	CGO_ENABLED=0 GOOS=linux GOARCH=$(@F) go build -pgo=auto -buildvcs=false -ldflags '$(LDFLAGS)' -o $@/rookery ./cmd/rookery
	VERSION='$(VERSION)' deploy/packages/notices $@/rookery $@/doc

.PHONY: publish
publish: ## Push the image for amd64 and arm64, and the Helm chart, without Docker (REGISTRY=registry.example.com/team)
	@test -n '$(REGISTRY)' || { echo 'Name a registry: make publish REGISTRY=registry.example.com/team' >&2; exit 2; }
	@.ci/tools go-licenses cyclonedx-gomod
	@$(MAKE) --no-print-directory $(PUBLISHED)
	CGO_ENABLED=0 go run ./deploy/docker -registry '$(REGISTRY)' -version '$(VERSION)' -commit '$(COMMIT)' $(PUBLISHED)

.PHONY: demo
demo: ## Run three nodes and an S3 on this machine (ARGS='--check', ARGS='--port 8090')
	@echo 'Compiling Rookery. The first run takes some minutes.'
	@$(MAKE) --no-print-directory build
	./bin/rookery demo $(ARGS)

.PHONY: install
install: build ## Install the binary, the man page and completions (PREFIX=/usr/local, PGO=auto)
	deploy/packages/stage bin/rookery '$(DESTDIR)$(PREFIX)'

.PHONY: dist
dist: build ## Build archives, Debian and RPM packages, and their checksums in dist/ (WITH_VIPS=yes adds rookery-vips)
	@.ci/tools nfpm
	VERSION='$(VERSION)' LDFLAGS='$(LDFLAGS)' deploy/packages/build $(PLATFORMS)

.PHONY: test-packages
test-packages: PLATFORMS = linux/$(shell go env GOARCH)
test-packages: dist ## Install each package in a clean root and run the demo there (root)
	deploy/packages/check

##@ Further checks

# $(call selected,LIST) keeps those packages of the list that PACKAGES names.
selected = $(filter $(PACKAGES:/=) $(PACKAGES:/...=) $(PACKAGES:...=%),$(1))

# $(call run-tests,COMMAND,PACKAGES,GATEWAY_PACKAGES) tests the packages. Those of the gateway run once more on
# net/http alone, unless NETHTTP is empty.
NETHTTP ?= yes
TEST_TIMEOUT = 20m
GATEWAY_PACKAGES = $(call selected,./gateway ./internal/serve ./internal/serve/upload)
define run-tests
	$(if $(2),$(1) -timeout $(TEST_TIMEOUT) $(value TESTARGS) $(2))
	$(if $(and $(NETHTTP),$(3)),ROOKERY_ENGINE=nethttp $(1) -timeout $(TEST_TIMEOUT) $(value TESTARGS) $(3))
endef

# Many tests wait more than they compute, so a small machine tests more packages at once than it has cores.
OVERLAP = $(if $(filter 1 2 3,$(shell getconf _NPROCESSORS_ONLN)),-p 4 -parallel 4)

# These packages take longest, so they start first.
LONGEST = $(call selected,./internal/e2e/inprocess ./internal/e2e/sim ./node ./cmd/rookery ./store)
TESTED = $(LONGEST) $(filter-out $(ONLY_SUITES:%=rookery/internal/e2e/%),$(shell CGO_ENABLED=0 go list -e -find $(PACKAGES)))

.PHONY: test
test: ## Run all tests except the slow ones (PACKAGES='./node ./store')
	$(call run-tests,CGO_ENABLED=0 $(GOTEST) $(OVERLAP) -short,$(TESTED),$(GATEWAY_PACKAGES))

# .ci/slow prints pairs of a package and a test.
SLOW = $(shell .ci/slow)
SLOW_PACKAGES = $(call selected,$(sort $(filter ./%,$(SLOW))))
SLOW_TESTS = $(shell echo $(filter Test%,$(SLOW)) | tr ' ' '|')

.PHONY: test-slow
test-slow: ## Run the tests that make test skips, because they are large or wait (PACKAGES='./node ./store')
	@.ci/slow >/dev/null
	$(call run-tests,CGO_ENABLED=0 $(GOTEST) $(OVERLAP) -run '^($(SLOW_TESTS))$$',$(SLOW_PACKAGES),$(filter $(SLOW_PACKAGES),$(GATEWAY_PACKAGES)))

# With the detector, internal/lib/sockets uses portable code, and tests that count allocations are skipped.
.PHONY: test-race
test-race: TEST_TIMEOUT = 40m
test-race: ## Run all tests with the race detector, which needs a C compiler (PACKAGES='./node ./store')
	$(call run-tests,CGO_ENABLED=1 $(GOTEST) -race,$(TESTED),$(GATEWAY_PACKAGES))

.PHONY: lint
lint: ## Check formatting, the linter's rules and the import rules
	@.ci/tools gofumpt golangci-lint
	@unformatted=$$(.tools/gofumpt -l .); [ -z "$$unformatted" ] || { echo "make fmt would change:"; echo "$$unformatted"; exit 1; }
	CGO_ENABLED=0 .tools/golangci-lint run ./...
	@.ci/sleeps

.PHONY: lint-page
lint-page: ## Check the scripts of the operators' page with ESLint and tsc (needs Node.js and npm)
	@.ci/lint-page

.PHONY: fmt
fmt: ## Format the code
	@.ci/tools gofumpt
	.tools/gofumpt -w .

.PHONY: fuzz
fuzz: ## Fuzz every target (FUZZTIME=1m each)
	@.ci/fuzz $(FUZZTIME)

.PHONY: plants
plants: ## Plant bugs and check that the tests detect them (ARGS='NAME...', ARGS=-check)
	.ci/plants $(ARGS)

.PHONY: cover
cover: ## Measure which statements the suites run, and fail at 90 % or less (ARGS='-add images ./ring', ARGS=-report)
	@.ci/cover $(ARGS)

.PHONY: ci
ci: ## Run the checks for each change (ARGS=all for a release, ARGS='STEP...' for some)
	bash .ci/run $(ARGS)

.PHONY: clean
clean: ## Remove all built files
	rm -rf bin dist .tools

include internal/e2e/suites.mk
include bench/targets.mk
