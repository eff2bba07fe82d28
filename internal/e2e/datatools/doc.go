// Package datatools tests what data tools read after their files have changed: DuckDB, PyArrow, Polars, deltalake,
// PyIceberg, Lance, Zarr, s3fs, s5cmd and OpenTofu, with MinIO behind three nodes in rotation.
//
// It has only tests. `make test-data-tools` runs them; elsewhere they are skipped.
package datatools
