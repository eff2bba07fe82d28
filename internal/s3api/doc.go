// Package s3api parses requests of the S3 API: the target, the query, the conditions, the length of a body, and
// the names in it. It also owns the table that turns errors into S3's error responses.
//
// One table turns a request into an Operation. A bucket's guard checks the Operation's rights, and the request for S3
// is encoded from the same value, so S3 cannot get another operation than the one that was authorised. No other
// package splits a client's query.
//
// The package does no I/O of its own and knows no configuration.
package s3api
