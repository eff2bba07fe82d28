package s3client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// metadataWait limits the wait for the credentials of an EC2 instance role. The limit is needed because outside of EC2
// the metadata service never answers.
const metadataWait = 3 * time.Second

// Ambient holds the settings that AWS's tools read from the environment and from the files in ~/.aws.
type Ambient struct {
	Region   string // us-east-1 if none is set
	Endpoint string // "" for AWS

	credentials aws.CredentialsProvider
}

// ReadAmbient reads AWS's settings from the environment and from the files in ~/.aws. It sends no request.
func ReadAmbient(ctx context.Context) (*Ambient, error) {
	o := new(Options)
	o.fillDefaults()
	cfg, found, err := awsConfig(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("read the settings of AWS: %w", err)
	}
	endpoint := aws.ToString(s3.NewFromConfig(cfg).Options().BaseEndpoint)
	return &Ambient{Region: cfg.Region, Endpoint: endpoint, credentials: found.provider}, nil
}

// HasCredentials reports whether the default credential chain provides credentials. It returns an error if credentials
// are set up but cannot be used, for example because an SSO session has ended.
func (a *Ambient) HasCredentials(ctx context.Context) (bool, error) {
	source, ok := a.credentials.(aws.CredentialProviderSource)
	if !ok || !slices.Equal(source.ProviderSources(), []aws.CredentialSource{aws.CredentialSourceIMDS}) {
		_, err := a.credentials.Retrieve(ctx)
		return err == nil, err
	}
	// No credentials are set up, so the chain has fallen back to the EC2 instance role. Limit the wait for that role,
	// because this machine may not be an EC2 instance.
	limited, cancel := context.WithTimeout(ctx, metadataWait)
	defer cancel()
	_, err := a.credentials.Retrieve(limited)
	return err == nil, ctx.Err()
}
