package s3client

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"

	"rookery/internal/origin/roundtrip"
)

// Access provides the credentials and the HTTP client for an AWS service other than S3. The HTTP client refuses the
// same network addresses as a Client does. Safe for concurrent use.
type Access struct {
	Region      string
	Credentials aws.CredentialsProvider
	HTTP        aws.HTTPClient // follows no redirects

	found     *keys // nil if the configuration has the credentials, or if access is anonymous
	transport *roundtrip.Transport
}

// NewAccess returns an Access with the region, the credentials and the connection settings of o. Like New, it sends
// nothing, but may read the files and the environment of the default credential chain.
func NewAccess(ctx context.Context, o Options) (*Access, error) {
	o.fillDefaults()
	via, err := newConnections(&o)
	if err != nil {
		return nil, err
	}
	cfg, found, err := awsConfig(ctx, &o)
	if err != nil {
		return nil, fmt.Errorf("default credential chain: %w", err)
	}
	return &Access{
		Region: cfg.Region, Credentials: cfg.Credentials, HTTP: wire{via}, found: found, transport: via.Transport,
	}, nil
}

// Refused reloads the credentials of the default chain. Call it when the AWS service has refused the credentials,
// because a credentials file or a token may have been replaced since they were loaded.
func (a *Access) Refused() {
	if a.found != nil {
		a.found.renew()
	}
}

// Close closes the idle connections.
func (a *Access) Close() {
	a.found.close()
	a.transport.CloseIdleConnections()
}
