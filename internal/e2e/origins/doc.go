// Package origins runs one table of requests at seven real stores: MinIO, versitygw, SeaweedFS, rclone, Ceph, Garage
// and Swift. `make test-real` runs it, and TESTARGS='-run RealStores/Ceph' selects a store.
//
// TestRealStores plays each row of rows_test.go straight at the store and then through three nodes, which take turns.
//
//   - The store must answer with the statuses of AWS.
//   - The nodes must give the store's statuses, error codes, bodies and object headers.
//   - A second pass of a read or a list must give the same results, and send nothing to the store.
//   - The revalidation of an unchanged object must cost one request, and no byte of a body.
//   - Afterwards every node must be healthy.
//
// differences_test.go has each exception with its reason. The test fails if an exception no longer applies. After
// you update a store, correct that file and the section "Tested stores" of docs/guide/stores.md.
//
// TestRealCephNotifications configures a node with `rookery init`, and Ceph's notifications with the manual's commands,
// for a bucket of a tenant and for one without.
//
// The suite needs micromamba, and Debian's Ceph, Swift, memcached and awscli.
package origins
