package trace

import (
	"context"
	"strings"
)

// Client is whom a read is for, so that the bill can charge its requests to S3 to that client.
type Client interface {
	// ClientName returns the client's name in the bill; "" for an anonymous client.
	ClientName() string
}

// ClientKey is the context key of a Client, for types that implement context.Context.
var ClientKey any = clientKey{}

type clientKey struct{}

// Named is a Client that is known by its name.
type Named string

// ClientName implements Client.
func (n *Named) ClientName() string { return string(*n) }

// ClientOf returns the name of the client of a context's read. ok is false for a node's own work.
func ClientOf(ctx context.Context) (name string, ok bool) {
	c, ok := ctx.Value(ClientKey).(Client)
	if !ok {
		return "", false
	}
	return c.ClientName(), true
}

// ForClient returns base with the client of ctx, for work that may outlive the read.
func ForClient(base, ctx context.Context) context.Context {
	name, ok := ClientOf(ctx)
	if !ok {
		return base
	}
	return &clientContext{base, Named(strings.Clone(name))} // the copy frees the request's header
}

// clientContext is context.WithValue for a client, in one allocation.
type clientContext struct {
	context.Context
	client Named
}

func (c *clientContext) Value(key any) any {
	if key == ClientKey {
		return &c.client
	}
	return c.Context.Value(key)
}
