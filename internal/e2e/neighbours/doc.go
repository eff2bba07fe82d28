// Package neighbours tests each pair of a bucket's features behind nginx and Varnish. No client may get from a cache
// what the node would not give it, and no feature may show it a name or a byte that no S3 request does.
//
//   - Caches: a client gets through a cache what the node gives it. A cache cannot check credentials, so a refused
//     client or an S3 client may also get what it would get without them.
//   - Other ways: variants, playlists, rewrites, websites, GraphQL and events show a client no name, bytes, metadata or
//     tags that its S3 requests do not.
//   - Rules: S3 requests do not show what a feature denies or hides, and neither does a second bucket.
//
// The package has only tests, which `make test-neighbours` runs. A new feature joins them with a row in
// features_test.go.
package neighbours
