// Package graphql answers GraphQL at /bucket?graphql: queries for objects, and a subscription for their changes.
//
// It never reaches the node, and decides nothing about access. Each field is an inner request of the caller to the
// bucket's own chain. The package owns the schema, the transports, and the limits on what one operation may use.
//
// # Inner requests
//
// serve.Caller turns a field into a HEAD or GET, which rules, policy servers and observers see as such. An inner
// request holds no slot among its bucket's concurrent requests. At most 8 run at a time, and their points count in the
// rate limits. Each operation on a WebSocket is served as a POST, so it gets the present policy and all limits.
//
// # Limits
//
// The library bounds a query's text, but not its result, and after a cancellation it still makes an error for each
// remaining field. So a dry run (plan.go) first finds the shape of the result. Each resolver then counts its whole list
// against the budget (budget.go) before it returns the list. The first limit that is exceeded cancels the query, and
// the client gets only that error.
//
// # Gaps of the library
//
// The package reads the outline of a query itself (token.go, document.go), because the library:
//
//   - ignores the defaults of a subscription's variables;
//   - finds a null for "if", and a list or an object for a scalar, only while it executes;
//   - uses Go's scanner, which refuses "\/" and a byte order mark, and accepts Go's comments and escapes;
//   - lacks __Schema.description and __Type.isOneOf, and refuses null for includeDeprecated (introspection.go).
//
// "make test-graphql" runs the audit suite of graphql-http, and the clients graphql-ws and graphql-sse.
//
// # Points and sizes
//
// The language follows the specification of October 2021. Points are proportional to S3's prices, and each field is
// charged before it is resolved. Towards max_answer, each field counts as at least 48 bytes plus its text.
// Introspection is limited to about 9,000 fields (QueryTooComplex), and responses count against the memory for requests
// (503).
package graphql
