// Package apps runs applications that keep their data in S3: restic, duplicity, pgBackRest, barman, Litestream,
// Docker's registry, s3fs, rclone mount and LanceDB. Their requests go through nginx to three nodes in front of MinIO.
// The nodes have the files of `rookery init --writes --exclusive`, in which only addresses and directories are changed.
// The configuration of nginx comes from docs/guide/proxies.md, and the applications' settings from
// docs/guide/clients.md.
//
// The package has only tests. `make test-apps` runs them. Otherwise they are skipped.
//
// Each application has a bucket of its own, and changes it through the cluster in three stages: it stores its first
// data, it runs several writers at once, and it deletes what is no longer needed. After each stage it reads all its
// data, once through the cluster and once straight at MinIO. Both reads must return exactly what was written. They
// also fill the cache, so the next stage has cached objects, lists and 404s to invalidate. Each read begins without
// the application's own cache.
//
// After the last stage the application reads through the cluster a second time. A proxy in front of MinIO prices the
// requests: a GET or HEAD costs 1, a list or a write 12.5, and a DELETE nothing. The second read may cost at most 5 %
// of the read straight at MinIO. Requests for restic's locks count on neither side. No node may report a change that
// bypassed the cluster.
//
// Further tests put the same nodes behind deploy/compose/haproxy.cfg, in which only addresses are changed. They run
// restic and a counter in deltalake. When the proxy in front of MinIO has the whole of a chosen write, it strikes the
// node that has sent it and then passes the write on, or it responds with SlowDown. restic must lose no snapshot, and
// the counter must equal the updates that succeeded. It may be higher by one only if the fault has struck a commit, and
// either the node was killed or it kept its 503 because S3's response came after its lease had ended. A struck node is
// killed, stalled or cut off from the other nodes, which needs root. Another test checks that nginx passes large
// bodies, unusual keys and metadata unchanged.
//
// PostgreSQL refuses to run as root, so root runs it and its backup programs as the user nobody. The mounts are skipped
// without access to /dev/fuse. conda-forge's LanceDB is older than S3's conditional writes, so each of its racing
// writers has a table of its own. ClickHouse is missing, because neither Debian nor conda-forge has a build with S3.
//
// A new application needs a section in the manual's page, a row in apps_test.go, and a type with its three stages and
// its read. TESTARGS='-run HAProxy' selects the tests in which faults strike writes.
//
// The suite needs micromamba.
package apps
