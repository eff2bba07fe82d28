# The benchmarks. The Makefile in the root includes this file.

.PHONY: bench
bench: build ## Compare with nginx, Varnish and Traffic Server, and cold reads with S3 (ARGS='-only 4k,64k')
	@bench/speed/install
	CGO_ENABLED=0 go run ./bench/speed $(ARGS)

# Go optimises cmd/rookery and its packages for the functions that default.pgo shows as busy.
.PHONY: profile
profile: build ## Renew the CPU profile for which builds are optimised, in about three minutes
	rm -rf bin/profiles && mkdir -p bin/profiles
	CGO_ENABLED=0 go run ./bench/speed -profiles bin/profiles -rounds 2 -for 3s $(ARGS)
	go tool pprof -proto -output=cmd/rookery/default.pgo bin/profiles/*

.PHONY: bench-traces
bench-traces: build ## Replay data tools' requests straight to a simulated S3, cold and warm (ARGS='-dir DIR -only NAME')
	CGO_ENABLED=0 go run ./bench/traces $(ARGS)

.PHONY: bench-ratio
bench-ratio: ## Compare the hit ratios of memory and disk with simulated LRU, S3-FIFO, SIEVE and W-TinyLFU
	CGO_ENABLED=0 go run ./bench/ratio $(ARGS)

.PHONY: bench-hop
bench-hop: build ## Compare hits through another node with hits at their owner
	CGO_ENABLED=0 go run ./bench/hop $(ARGS)

.PHONY: bench-store
bench-store: ## Measure the store beside Pebble with inline values
	CGO_ENABLED=0 go run ./bench/store $(ARGS)

.PHONY: bench-memory
bench-memory: build ## Show that a node's memory stays within its bound under 200 slow readers
	CGO_ENABLED=0 go run ./bench/memory $(ARGS)

.PHONY: bench-uploads
bench-uploads: build ## Upload 200 objects of 64 MiB at once, and compare the processor time with nginx
	CGO_ENABLED=0 go run ./bench/uploads $(ARGS)

.PHONY: bench-herd
bench-herd: build ## Show what 5,000 simultaneous cold reads of one object cost S3 and the nodes
	CGO_ENABLED=0 go run ./bench/herd $(ARGS)

.PHONY: bench-skew
bench-skew: build ## Show that one very popular key makes no node a bottleneck
	CGO_ENABLED=0 go run ./bench/skew $(ARGS)

.PHONY: bench-lease
bench-lease: ## Measure the cost of the lease and of purge marks for a hit, in paired rounds
	CGO_ENABLED=0 go run ./bench/lease $(ARGS)

.PHONY: bench-identity
bench-identity: ## Measure the cost of a cached token for a hit, in paired rounds
	CGO_ENABLED=0 go run ./bench/identity $(ARGS)

.PHONY: bench-savings
bench-savings: build ## Compare the reported savings with the access logs, or with S3's count (ARGS='-trace FILE')
	CGO_ENABLED=0 go run ./bench/savings $(ARGS)

.PHONY: bench-estimate
bench-estimate: build ## Measure the CPU time and memory of rookery estimate for ten million lines
	CGO_ENABLED=0 go run ./bench/estimate $(ARGS)

.PHONY: bench-ledger
bench-ledger: ## Measure the cost of the savings ledger for a hit, in paired rounds
	CGO_ENABLED=0 go run ./bench/ledger $(ARGS)

.PHONY: bench-zones
bench-zones: build ## Compare the settings of cluster.spread in three network namespaces, and lose one (root, iproute2, the kernel's netem)
	CGO_ENABLED=0 go run ./bench/zones $(ARGS)

.PHONY: bench-regions
bench-regions: build ## Compare ways to choose a replica in two and three regions, and let regions fail (ARGS='-only latency')
	CGO_ENABLED=0 go run ./bench/regions $(ARGS)

.PHONY: bench-slow
bench-slow: build ## Show that 2,000 slow connections do not slow down other clients
	CGO_ENABLED=0 go run ./bench/slow $(ARGS)

.PHONY: bench-purge
bench-purge: ## Measure the duration of a purge on three nodes with real disks, and the cost of purge marks for a lookup
	CGO_ENABLED=0 $(GOTEST) -run '^$$' -bench 'Purge|Judge|Events' -benchtime 2s ./internal/council ./internal/purge ./admin

.PHONY: bench-parts
bench-parts: build ## Compare a cold object read in parts with the same reads from the origin
	CGO_ENABLED=0 go run ./bench/parts $(ARGS)

.PHONY: bench-scale
bench-scale: ## Simulate the ring and the gossip of 10, 100 and 1,000 nodes
	CGO_ENABLED=0 $(GOTEST) -count=1 -v -timeout 60m ./internal/e2e/scale -args -keys 4000000 -sizes $(SIZES)
