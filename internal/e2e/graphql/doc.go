// Package graphql tests the GraphQL endpoint of a running node: against the S3 API's answers, past each limit, and with
// npm's clients (make test-graphql).
package graphql
