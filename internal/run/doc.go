// Package run builds a node from its configuration, reloads it and closes it. It converts the configuration into the
// options of other packages, and so holds the rules that concern several of them: how the memory is divided, which
// defaults follow from other settings, and which handlers a bucket gets. Several nodes can run in one process. Signals,
// the memory limit and the exit code belong to main.
//
// # Parts
//
// A part gets what it needs from its constructor, and calls a later part only through a callback. None refers to Node.
//
//	lifecycle    the steps of the shutdown, and whether the node is ready or draining
//	current      the generation in use: a configuration with its origins, Redis and guards
//	clientCAs    the CAs and revocation lists for certificates of clients
//	identity     the keys and certificates between nodes
//	certificate  the certificate that clients see, from files or from ACME
//	purges       the purge state, and the membership in the council
//	telemetry    the audit log, the tracer, and the counts of traffic and savings
//	membership   the rings, gossip, and the connections between nodes
//	origins      opens the S3 clients and Redis of a generation
//	workers      the worker processes and ffmpeg
//	media        what the handlers of images and video keep across reloads
//	routes       turns a configuration into a serve.Policy
//	views        what the admin listener shows
//	clients      the clients' server and the limits of its connections
//	generations  prepares the next generation, puts it into use, and retires the previous one
//	reloader     runs one reload at a time, and records the results
//
// # Start and close
//
// [Start] opens, in this order: the audit log and tracer, both ports, the store, the savings ledger, origins and Redis,
// the cache, workers, gossip, the feed of events, the council, writes, prewarming, the admin server, the policy, the
// clients' server, the place in the ring, queues, and reloads. Each registers a step with the lifecycle, and
// [Node.Close] runs the steps in reverse. TestOrderOfClosing lists them all.
//
// # Generations
//
// A generation begins as a draft. origins.open gives it its S3 clients and Redis, and routes.prepare its policy. The
// start, a reload and [Check] run both steps; [PolicyWithoutNode] runs the second.
//
// To add a handler with a setting, add it to a list in routes.routeOf or routes.addVariants, in policy.go.
//
// # Fixed limits
//
// An HTTP/2 upload may buffer 1/2,048 of cache.memory, between 512 KiB and 8 MiB. All uploads of one connection may
// buffer 1/32 of it, up to 256 MiB, unless a bucket's pool is so small that uploads may have to queue.
//
// After server.body_drain, each component has 5 s to close.
package run
