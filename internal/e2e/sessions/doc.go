// Package sessions tests the sessions of tokens and of access keys with whole nodes: the routes, a session's rights and
// policy, versions without credentials, reloads, logs, and the renewal by SDKs. The tests with boto3, PyArrow,
// deltalake and mc, and the comparison of policies with MinIO, need `make test-sessions`.
//
// No test waits for a session to end. A front before the routes tells an SDK that its session ends soon. The token in
// the SDK's file is then replaced by one with other rights, and the SDK must come to use these.
//
// `make test-sessions` needs micromamba.
package sessions
