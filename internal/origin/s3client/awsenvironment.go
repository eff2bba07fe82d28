package s3client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// metadataWait limits the wait for the credentials of an EC2 instance role. The limit is needed because outside of EC2
// the metadata service never answers.
const metadataWait = 3 * time.Second

var errMFA = errors.New("the profile has mfa_serial, and a node cannot ask for a code whenever its session ends. " +
	`To do: run eval "$(aws configure export-credentials --format env --profile NAME)", and start again without ` +
	"--profile; for a public bucket, add --anonymous")

// Ambient holds the settings that AWS's tools read from the environment and from the files in ~/.aws.
type Ambient struct {
	Region          string // us-east-1 if none is set
	Endpoint        string // "" for AWS
	CAFile          string // the profile's ca_bundle; "" if there is none, or if AWS_CA_BUNDLE overrides it
	AddressingStyle string // "path" or "virtual"; any other value leaves the choice to the client

	config aws.Config
	load   func(context.Context) (aws.Config, error) // reads config again
	// first holds the result of HasCredentials. Clients begin with it, so that a credential_process runs only once.
	first aws.Credentials
}

// ReadAmbient reads AWS's settings from the environment and from the files in ~/.aws. It sends no request. A region and
// a profile that are not empty override these settings. With anonymous, the profile's credentials may be unusable, and
// the caller must not call HasCredentials.
func ReadAmbient(ctx context.Context, region, profileName string, anonymous bool) (*Ambient, error) {
	env, err := config.NewEnvConfig()
	if err != nil {
		return nil, fmt.Errorf("read the settings of AWS: %w", err)
	}
	p := readAWSFiles(&env).asForCommand().profile(cmp.Or(profileName, env.SharedConfigProfile, "default"))
	a := &Ambient{AddressingStyle: p["s3.addressing_style"]}
	if env.CustomCABundle == "" {
		a.CAFile = p["ca_bundle"]
	}
	o := &Options{Region: region}
	o.fillDefaults()
	with := loadOptions(o)
	a.load = func(ctx context.Context) (aws.Config, error) { return loadAsCommand(ctx, profileName, with) }
	switch a.config, err = a.load(ctx); {
	case err == nil:
		a.Region, a.Endpoint = a.config.Region, aws.ToString(s3.NewFromConfig(a.config).Options().BaseEndpoint)
	case anonymous && len(p) > 0: // the SDK returns no settings of a profile whose credentials it cannot use
		a.Region, a.Endpoint = cmp.Or(region, env.Region, p["region"], "us-east-1"), p.endpoint(&env)
	case errors.Is(err, config.AssumeRoleTokenProviderNotSetError{}):
		return nil, errMFA
	default:
		return nil, fmt.Errorf("read the settings of AWS: %w", err)
	}
	return a, nil
}

// HasCredentials reports whether the default credential chain provides credentials. It returns an error if credentials
// are set up but cannot be used, for example because an SSO session has ended. Call it before a Client uses a.
func (a *Ambient) HasCredentials(ctx context.Context) (has bool, err error) {
	source, ok := a.config.Credentials.(aws.CredentialProviderSource)
	if !ok || !slices.Equal(source.ProviderSources(), []aws.CredentialSource{aws.CredentialSourceIMDS}) {
		a.first, err = a.config.Credentials.Retrieve(ctx)
		return err == nil, err
	}
	// No credentials are set up, so the chain has fallen back to the EC2 instance role. Limit the wait for that role,
	// because this machine may not be an EC2 instance.
	limited, cancel := context.WithTimeout(ctx, metadataWait)
	defer cancel()
	a.first, err = a.config.Credentials.Retrieve(limited)
	return err == nil, ctx.Err()
}
