# The suites: tests that need the binary, other programs or much time. The Makefile in the root includes this file.
# One rule, at the end, runs them all. A suite adds its target to SUITES, and sets the variables that differ from these:

# Pinned programs that .ci/tools installs first.
tools =
# A shell command that must succeed before the tests. env may use the shell variables that it sets.
setup =
# The tests' environment. Tests skip themselves if their variables are not set.
env =
# The packages. test-NAME runs internal/e2e/NAME.
suite = ./internal/e2e/$(@:test-%=%)
# More flags for go test. TESTARGS follows them.
flags =
# The timeout; 0 for none.
limit = 10m

# All tests of these packages need their suite's environment, so make test does not compile them.
ONLY_SUITES = access acme apps compat crowds dashboards datatools events images imagesets model neighbours origins redis \
	video straight trino yatagarasu

SUITES =
PROGRAM = '$(CURDIR)/bin/rookery'
TOOLS = '$(CURDIR)/.tools'
# $(call need,VARIABLE,NOUN) is a shell command that fails if the variable is empty.
need = { test -n "$$$(1)" || { echo '$(1) names no $(2)'; exit 1; }; }

##@ Suites with real stores and clients

SUITES += test-real
test-real: build ## Test against two releases of MinIO, versitygw, SeaweedFS, rclone, Ceph, Garage and Swift (needs micromamba; step_real_origins in .ci/run has the packages)
test-real: tools = versitygw minio mc
test-real: setup = .ci/stores
test-real: env = ROOKERY_REAL_ORIGINS=$(TOOLS) ROOKERY_ACCESS=$(PROGRAM) ROOKERY_ORIGINS=$(PROGRAM)
test-real: suite = ./internal/origin/... ./admin ./cmd/rookery ./internal/e2e/inprocess ./internal/e2e/access ./internal/e2e/origins
test-real: flags = -run Real
test-real: limit = 20m

SUITES += test-clients
test-clients: build ## Test with aws-cli, boto3, rclone, s3cmd, mc, restic, docker-registry, the Go and JavaScript SDKs, at versitygw (STORE=ceph)
test-clients: tools = versitygw mc
test-clients: env = ROOKERY_CLIENTS=$(PROGRAM) ROOKERY_CLIENTS_TOOLS=$(TOOLS) ROOKERY_CLIENTS_STORE='$(STORE)'
test-clients: flags = -parallel 2

SUITES += test-data-tools
test-data-tools: build ## Test DuckDB, PyArrow, Polars, deltalake, PyIceberg, Lance, ClickHouse, Zarr, s3fs, s5cmd, TensorStore and OpenTofu while their files change, and the bills of GDAL and samtools
test-data-tools: tools = minio
test-data-tools: setup = .ci/data-tools && chdb=$$(.ci/chdb) && .tools/data-tools/bin/ruff check --no-cache $(suite)/testdata && \
	.tools/data-tools/bin/ruff format --no-cache --diff $(suite)/testdata
test-data-tools: env = ROOKERY_DATA_TOOLS=$(PROGRAM) ROOKERY_DATA_TOOLS_DIR=$(TOOLS) ROOKERY_CHDB=$$chdb
test-data-tools: suite = ./internal/e2e/datatools
test-data-tools: flags = -parallel 3

SUITES += test-followed
test-followed: build ## Test the profile followed at MinIO, beside a direct writer and under faults
test-followed: tools = minio
test-followed: env = ROOKERY_FOLLOWED=$(PROGRAM) ROOKERY_FOLLOWED_TOOLS=$(TOOLS)
test-followed: flags = -run Real

SUITES += test-apps
test-apps: build ## Test restic, duplicity, pgBackRest, barman, Litestream, docker-registry, s3fs, rclone and LanceDB behind nginx, and restic and deltalake behind HAProxy under faults (step_apps in .ci/run has the packages)
test-apps: tools = minio
test-apps: setup = .ci/apps && .tools/apps/bin/ruff check --no-cache $(suite)/testdata && \
	.tools/apps/bin/ruff format --no-cache --diff $(suite)/testdata
test-apps: env = ROOKERY_APPS=$(PROGRAM) ROOKERY_APPS_TOOLS=$(TOOLS)
test-apps: flags = -parallel 3
test-apps: limit = 20m

SUITES += test-straight
test-straight: build ## Test s5cmd, rclone, aws-cli and boto3 straight at MinIO and through three nodes, also with TLS and delays
test-straight: tools = minio
test-straight: setup = .ci/straight && .tools/straight/bin/ruff check --no-cache $(suite)/testdata && \
	.tools/straight/bin/ruff format --no-cache --diff $(suite)/testdata
test-straight: env = ROOKERY_STRAIGHT=$(PROGRAM) ROOKERY_STRAIGHT_TOOLS=$(TOOLS)
test-straight: limit = 15m

SUITES += test-trino
test-trino: build ## Compare Trino's rows and bills on Iceberg, Delta and Hive tables, straight at MinIO and through three nodes
test-trino: tools = minio
test-trino: setup = .ci/trino
test-trino: env = ROOKERY_TRINO=$(PROGRAM) ROOKERY_TRINO_TOOLS=$(TOOLS)
test-trino: limit = 25m

SUITES += test-hub
test-hub: build ## Test a mirror of Hugging Face with huggingface_hub, transformers, datasets, llama.cpp and seeded stories, against a stand-in for the Hub
test-hub: setup = .ci/hub && .tools/hub/bin/ruff check --no-cache $(suite)/testdata && \
	.tools/hub/bin/ruff format --no-cache --diff $(suite)/testdata
test-hub: env = ROOKERY_HUB=$(PROGRAM) ROOKERY_HUB_PYTHON=$(TOOLS)/hub/bin/python ROOKERY_HUB_LLAMA=$(TOOLS)/llama/bin/llama-completion
test-hub: flags = -parallel 4
test-hub: limit = 15m

SUITES += test-sessions
test-sessions: ## Test that boto3, PyArrow and the Go SDK get and renew sessions, that deltalake and mc get one, and policies against MinIO
test-sessions: setup = .ci/sessions && .tools/sessions/bin/ruff check --no-cache $(suite)/testdata && \
	.tools/sessions/bin/ruff format --no-cache --diff $(suite)/testdata
test-sessions: env = ROOKERY_SESSIONS_PYTHON=$(TOOLS)/sessions/bin/python ROOKERY_SESSIONS_MC=$(TOOLS)/sessions/bin/mc \
	ROOKERY_SESSIONS_TOOLS=$(TOOLS)
test-sessions: tools = minio

SUITES += test-fronts
test-fronts: ## Test behind Debian's nginx, haproxy and varnish
test-fronts: env = ROOKERY_FRONTS=1
test-fronts: suite = ./internal/e2e/inprocess ./internal/e2e/hooks
test-fronts: flags = -run 'Front|ThroughProxies|FromHAProxy'

##@ Suites of features

SUITES += test-vips
test-vips: ## Test the image engine with libvips (VIPS=PREFIX)
test-vips: env = $(VIPS_ENV)
test-vips: suite = $(VIPS_PACKAGES)
test-vips: flags = -v=false -tags $(VIPS_TAGS)

SUITES += test-image-memory
test-image-memory: ## Compare the memory that image jobs reserve with the peak of real processes
test-image-memory: env = ROOKERY_IMAGE_MEMORY=1
test-image-memory: suite = ./internal/derive/image/goengine
test-image-memory: flags = -run '^TestMemoryEstimate$$'

SUITES += test-images
test-images: build ## Test images and compression through nodes and workers, and in Chromium if it is installed
test-images: env = ROOKERY_IMAGES=$(PROGRAM)

SUITES += test-video
test-video: build ## Test video through three nodes with ffmpeg, VLC, GStreamer, and npm's hls.js in Chromium (step_video in .ci/run has the packages)
test-video: setup = script=$$(.ci/hls-js)
test-video: env = ROOKERY_HLS_JS=$$script ROOKERY_VIDEO=$(PROGRAM)
test-video: suite = ./internal/derive/video/... ./internal/e2e/video ./internal/e2e/videoaccess
test-video: limit = 15m

SUITES += test-events
test-events: build ## Follow events with mc, Chromium and npm's ws while nodes are killed (needs chromium and npm; TESTARGS='-writes 1000')
test-events: tools = mc
test-events: setup = ws=$$(.ci/ws) && browser=$$(command -v chromium)
test-events: env = ROOKERY_WS=$$ws ROOKERY_BROWSER=$$browser ROOKERY_MC=$(TOOLS)/mc ROOKERY_EVENTS=$(PROGRAM)
test-events: limit = 15m

SUITES += test-redis
test-redis: build ## Test the third tier with Redis and Valkey: empty nodes, failovers, restores, damage, TLS (needs redis-server)
test-redis: setup = .ci/valkey && redis=$$(command -v redis-server)
test-redis: env = ROOKERY_REDIS_SERVERS="$$redis":$(TOOLS)/valkey/bin/valkey-server ROOKERY_REDIS=$(PROGRAM)
test-redis: flags = -parallel 4
test-redis: limit = 15m

SUITES += test-graphql
test-graphql: ## Test GraphQL with npm's graphql-http, graphql-ws and graphql-sse (needs npm)
test-graphql: setup = modules=$$(.ci/graphql-js)
test-graphql: env = ROOKERY_GRAPHQL_JS=$$modules

SUITES += test-acme
test-acme: build ## Order and renew certificates at Pebble, the test CA of Let's Encrypt, on loopback
test-acme: tools = pebble pebble-challtestsrv
test-acme: env = ROOKERY_ACME=$(PROGRAM) ROOKERY_ACME_TOOLS=$(TOOLS)
test-acme: flags = -parallel 3

SUITES += test-certificates
test-certificates: build ## Test certificates of clients with Debian's curl, rclone, python3-boto3, chromium, libnss3-tools, haproxy and nginx
test-certificates: env = ROOKERY_CERTIFICATES=$(PROGRAM)

SUITES += test-neighbours
test-neighbours: ## Test each pair of a bucket's features behind Debian's nginx and varnish (TESTARGS='-seed 2')
test-neighbours: env = ROOKERY_NEIGHBOURS=1
test-neighbours: limit = 20m

SUITES += test-page
test-page: ## Test the operators' page in Debian's Chromium (SHOTS=DIR saves screenshots)
test-page: env = ROOKERY_BROWSER="$$(command -v chromium)" ROOKERY_SHOTS='$(abspath $(SHOTS))'
test-page: suite = ./internal/e2e/inprocess
test-page: flags = -run '^TestPage'
test-page: limit = 20m

SUITES += test-dashboards
test-dashboards: build ## Test all dashboards and alerts with Debian's Prometheus
test-dashboards: env = ROOKERY_DASHBOARDS=$(PROGRAM)

SUITES += test-image-sets
test-image-sets: build ## Read public sets of test images through a node (ROOKERY_IMAGE_SETS=FOLDER)
test-image-sets: setup = $(call need,ROOKERY_IMAGE_SETS,folder)
test-image-sets: env = ROOKERY_IMAGE_SETS='$(abspath $(ROOKERY_IMAGE_SETS))' ROOKERY_IMAGE_PROGRAM=$(PROGRAM)
test-image-sets: suite = ./internal/e2e/imagesets
test-image-sets: flags = -v=false
test-image-sets: limit = 15m

##@ Suites of installation and upgrades

SUITES += test-compose
test-compose: image ## Test docker-compose.cluster.yml with a Docker engine
test-compose: tools = versitygw
test-compose: env = ROOKERY_COMPOSE=1

SUITES += test-publish
test-publish: $(PUBLISHED) ## Run make publish against Debian's docker-registry, pull the images, and render the chart with helm
test-publish: env = ROOKERY_PUBLISH=1
test-publish: suite = ./deploy/docker
test-publish: flags = -run RealRegistry

.PHONY: test-arm64
test-arm64: bin/publish/arm64 ## Run the demo's check with the build for arm64, in Debian's qemu-user-static (Linux 6.7)
	AWS_EC2_METADATA_DISABLED=true .ci/arm64 '$(CURDIR)/bin/publish/arm64/rookery' demo --check

SUITES += test-k8s
test-k8s: ## Install, scale, upgrade and break nodes in KUBECONFIG's cluster (ROOKERY_K8S_LOAD='kind load image-archive')
test-k8s: setup = $(call need,KUBECONFIG,cluster) && \
	if [ -n "$$ROOKERY_K8S_LOAD" ]; then $(MAKE) image IMAGE=rookery:test && $$ROOKERY_K8S_LOAD bin/image/rookery.tar; \
	else echo 'ROOKERY_K8S_LOAD is not set: the cluster must have the image rookery:test.'; fi
test-k8s: suite = ./internal/e2e/kubernetes
test-k8s: limit = 60m

SUITES += test-tutorials
test-tutorials: build ## Follow the README and the tutorials for machines to the letter, in namespaces (root)
test-tutorials: tools = minio mc
test-tutorials: env = ROOKERY_TUTORIALS=$(PROGRAM) ROOKERY_TUTORIALS_TOOLS=$(TOOLS)
test-tutorials: flags = -exec 'unshare --net'

SUITES += test-compat
test-compat: build ## Compare with the previous release, upgrade from it and roll back; open the disks of all releases (RELEASES=newest)
test-compat: env = ROOKERY_COMPAT=$(PROGRAM) ROOKERY_COMPAT_RELEASES='$(RELEASES)'
test-compat: limit = 25m

SUITES += test-yatagarasu
test-yatagarasu: build ## Start nodes on configuration files of Yatagarasu (ROOKERY_YATAGARASU_FILES=FOLDER adds files)
test-yatagarasu: env = ROOKERY_YATAGARASU=$(PROGRAM)

##@ Suites with faults and load

SUITES += test-crowds
test-crowds: build ## Stall more clients than a node accepts on each route, and check its memory and its hits
test-crowds: env = ROOKERY_CROWDS=$(PROGRAM)
test-crowds: flags = -parallel 6

SUITES += test-model
test-model: build ## Compare reads through three nodes with reads straight at an S3 that has faults (TESTARGS='-seed 2')
test-model: env = ROOKERY_MODEL=$(PROGRAM)

SUITES += test-cluster
test-cluster: build ## Kill, stop and disconnect nodes under load (root; DURATION=4m, FAULTS='kill -9,stop', HOP=clear or unchecked)
test-cluster: env = ROOKERY_FAULTS=$(PROGRAM) ROOKERY_FAULTS_DURATION='$(DURATION)' ROOKERY_FAULTS_ONLY='$(FAULTS)' ROOKERY_FAULTS_HOP='$(HOP)'
test-cluster: suite = ./internal/e2e/faults
test-cluster: limit = 0

SUITES += test-purge
test-purge: build ## Purge, overwrite and read while nodes are killed and stopped (DURATION=4m; as root also with network failures)
test-purge: env = ROOKERY_PURGE=$(PROGRAM) ROOKERY_PURGE_DURATION='$(DURATION)'
test-purge: suite = ./internal/e2e/faults
test-purge: flags = -run '^TestPurge$$'
test-purge: limit = 0

# The default of DURATION is for the shorter tests.
SUITES += soak
soak: build ## Run three nodes under load and faults, with a report and plots in bin/soak (root; DURATION=1h, DISKS=2)
soak: env = ROOKERY_SOAK=$(PROGRAM) ROOKERY_SOAK_REPORT='$(CURDIR)/bin/soak' ROOKERY_SOAK_DISKS='$(DISKS)' \
	ROOKERY_SOAK_DURATION='$(if $(filter file,$(origin DURATION)),1h,$(DURATION))'
soak: suite = ./internal/e2e/faults
soak: flags = -run '^TestSoak$$'
soak: limit = 0

SUITES += purge-sim
purge-sim: ## Simulate purges, overwrites and reads with failures, and an hour of churn (OPS=1000000; SEED=0 uses the time)
purge-sim: suite = ./internal/e2e/purgesim
purge-sim: flags = -operations=$(OPS) -churn=1h -seed=$(SEED)
purge-sim: limit = 0

SUITES += sim
sim: ## Simulate reads on whole nodes with faults (DURATION=4m; SEED=0 uses the time)
sim: suite = ./internal/e2e/sim
sim: flags = -run TestLongRun -duration=$(DURATION) -seed=$(SEED)
sim: limit = 0

SUITES += test-harm
test-harm: ## Look for stores and clients with which nodes are worse than no cache (SEEDS=340, SEED=7, TESTARGS='-run /queue/crowd')
test-harm: flags = -seeds=$(SEEDS) -seed=$(SEED)
test-harm: limit = 0

.PHONY: $(SUITES)
$(SUITES):
	$(if $(tools),@.ci/tools $(tools))
	$(if $(setup),$(setup) && )AWS_EC2_METADATA_DISABLED=true CGO_ENABLED=0 $(env) \
		$(GOTEST) -count=1 -timeout $(limit) -v $(suite) $(flags) $(value TESTARGS)
