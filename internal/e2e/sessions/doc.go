// Package sessions tests the exchange of tokens for S3 credentials with whole nodes: the routes, a session's rights,
// versions without credentials, reloads, logs, and the renewal by SDKs. The tests with boto3, PyArrow, deltalake and mc
// need `make test-sessions`.
//
// No test waits for a session to end. A front before the routes tells an SDK that its session ends soon. The token in
// the SDK's file is then replaced by one with other rights, and the SDK must come to use these.
package sessions
