// Package trino tests Trino straight at MinIO and through three nodes (make test-trino).
//
// One Trino server has a catalog for each table format (Iceberg, Delta, Hive), each of its two file systems for S3, and
// each endpoint. The catalogs of a format share their tables, and take the file system's settings from
// docs/guide/clients.md. Each test has a bucket of its own with the profile lakehouse, and a meter in front of MinIO
// records the bills.
//
//   - writes: the same statements give the same rows at both endpoints, and each endpoint reads what the other wrote.
//     Trino overwrites no file that the profile keeps, and writes cost at most 1.1 times as much as straight.
//   - bills: a second run of some queries saves 85 % of the bill. For Hive it saves 90 %, after the test has applied
//     the advice of rookery savings --why.
//   - large-file: a cold scan of some columns of a large Parquet file fetches at most 1.1 times the bytes that it
//     fetches without prefetching, and the manual is right about a response that breaks off.
//
// The suite runs Trino 434, and logs the bills that the manual quotes. To test another kind of catalog, add a row to
// pairs in catalogs_test.go. Each catalog lengthens Trino's start. TESTARGS='-run /bills/delta' selects some tests.
//
// The suite needs micromamba, Java 17 and 5 GB of memory.
package trino
