# The benchmarks. The Makefile in the root includes this file.

##@ Benchmarks

BENCH = CGO_ENABLED=0 go run ./bench

.PHONY: bench
bench: build-pgo ## Compare with nginx, Varnish and Traffic Server, and cold reads with S3 (ARGS='-only 4k,64k')
	@bench/speed/install
	$(BENCH) speed $(ARGS)

# Go optimises cmd/rookery and its packages for the functions that default.pgo shows as busy.
.PHONY: profile
profile: build-pgo ## Renew the CPU profile for which builds are optimised, in about ten minutes
	rm -rf bin/profiles && mkdir -p bin/profiles
	$(BENCH) speed -profiles bin/profiles -rounds 2 -for 3s $(ARGS)
	go tool pprof -proto -output=cmd/rookery/default.pgo bin/profiles/*

.PHONY: bench-traces
bench-traces: build-pgo ## Replay data tools' requests straight to a simulated S3, cold and warm (ARGS='-dir DIR -only NAME')
	$(BENCH) traces $(ARGS)

.PHONY: bench-ratio
bench-ratio: ## Compare the hit ratios of memory and disk with simulated LRU, S3-FIFO, SIEVE and W-TinyLFU
	$(BENCH) ratio $(ARGS)

.PHONY: bench-hop
bench-hop: build-pgo ## Compare hits through another node with hits at their owner (the rows hop* of make bench)
	$(BENCH) speed -only hop,hop-first,hop-clear $(ARGS)

.PHONY: bench-wide
bench-wide: build-pgo ## Compare HEADs, lists, small PUTs, deletes, 404s, tokens and prewarming with nginx, and time purges
	@bench/speed/install
	$(BENCH) speed -only wide -rounds 5 -for 400ms $(ARGS)

.PHONY: bench-store
bench-store: ## Measure reads from the store (Go benchmarks; the comparison with Pebble is in docs/dev/benchmarks.md)
	CGO_ENABLED=0 $(GOTEST) -run '^$$' -bench '^BenchmarkDisk' ./node

.PHONY: bench-memory
bench-memory: build-pgo ## Show that a node's memory stays within its bound under 200 slow readers
	$(BENCH) memory $(ARGS)

.PHONY: bench-uploads
bench-uploads: build-pgo ## Upload 200 objects of 64 MiB at once, and compare the processor time with nginx
	$(BENCH) uploads $(ARGS)

.PHONY: bench-herd
bench-herd: build-pgo ## Show what 5,000 simultaneous cold reads of one object cost S3 and the nodes
	$(BENCH) herd $(ARGS)

.PHONY: bench-lease
bench-lease: ## Measure a hit without purge marks and with 10,000 (Go benchmarks)
	CGO_ENABLED=0 $(GOTEST) -run '^$$' -bench '^BenchmarkHotHit4K' ./node

.PHONY: bench-images
bench-images: build-pgo ## Compare both image engines with libvips 8.18, from conda-forge or VIPS=PREFIX (ARGS='-photo FILE')
ifeq ($(VIPS),)
	@.ci/vips
	@$(MAKE) --no-print-directory -o build-pgo bench-images VIPS=.tools/vips
else
	@$(MAKE) --no-print-directory build-vips
	$(VIPS_ENV) go build -tags $(VIPS_TAGS) -o bin/thumbnail ./bench/images/thumbnail
	$(BENCH) images $(ARGS)
endif

.PHONY: bench-events
bench-events: build-pgo ## Measure the memory of 5,000 idle streams, and the delay of events (ARGS='-only delay')
	$(BENCH) events $(ARGS)

.PHONY: bench-cost
bench-cost: build-pgo ## Compare S3's bill without and with a cluster, for a web site's day and for data tools (ARGS='-only web')
	$(BENCH) cost $(ARGS)

.PHONY: bench-ledger
bench-ledger: ## Measure what the savings ledger needs to count a read (a Go benchmark)
	CGO_ENABLED=0 $(GOTEST) -run '^$$' -bench '^BenchmarkCountRead$$' ./internal/cost/savings

.PHONY: bench-slow
bench-slow: build-pgo ## Show that 5,000 slow readers are all answered, and that slow connections do not slow down others
	$(BENCH) slow $(ARGS)

.PHONY: bench-purge
bench-purge: ## Measure the duration of a purge on three nodes with real disks, and the cost of purge marks for a lookup
	CGO_ENABLED=0 $(GOTEST) -run '^$$' -bench 'Purge|Judge|Events' -benchtime 2s ./internal/purge/council ./internal/purge ./admin

.PHONY: bench-parts
bench-parts: build-pgo ## Compare a cold object read in parts with the same reads from the origin
	$(BENCH) parts $(ARGS)

.PHONY: bench-tail
bench-tail: build-pgo ## Show what hedging saves and costs at an S3 whose headers or bodies are sometimes late
	$(BENCH) tail $(ARGS)

.PHONY: bench-routing
bench-routing: build-pgo ## Compare routing by priority and by latency, with a far primary and a near replica
	$(BENCH) routing $(ARGS)

.PHONY: bench-prefetch
bench-prefetch: build-pgo ## Compare real clients' first reads with prefetching and straight at S3; needs micromamba (ARGS='-only hls')
	@bench/prefetch/install
	@.tools/prefetch/bin/ruff check -q --no-cache bench/prefetch/testdata
	$(BENCH) prefetch $(ARGS)

.PHONY: bench-wire
bench-wire: build-pgo ## Compare reads over links with delay and loss with plain downloads and the last release; needs root (ARGS='-only hop')
	$(BENCH) wire $(ARGS)

.PHONY: bench-fleet
bench-fleet: build-pgo ## Measure the council of 3 to 48 nodes, and 12 and 24 nodes that read one file; needs root and nft (ARGS='-part fanout')
	$(BENCH) fleet $(ARGS)

.PHONY: bench-scale
bench-scale: ## Simulate the ring and the gossip of 10, 100 and 1,000 nodes
	CGO_ENABLED=0 $(GOTEST) -count=1 -v -timeout 60m ./internal/e2e/scale -args -keys 4000000 -sizes $(SIZES)
