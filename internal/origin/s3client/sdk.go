package s3client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
	"rookery/internal/origin/dialer"
	"rookery/internal/origin/roundtrip"
)

// Complete checks the options and fills in the defaults.
func (o *Options) Complete() error {
	if err := o.check(); err != nil {
		return err
	}
	o.fillDefaults()
	return nil
}

// prepare checks the options and fills in the defaults. It returns the SDK's configuration, the credentials from the
// default chain (found), and the connections. found is nil if the options do not use the default chain.
func (o *Options) prepare(ctx context.Context) (cfg aws.Config, found *keys, via connections, err error) {
	if err := o.Complete(); err != nil {
		return cfg, nil, via, err
	}
	if via, err = newConnections(o); err != nil {
		return cfg, nil, via, err
	}
	if cfg, found, err = awsConfig(ctx, o); err != nil {
		return cfg, nil, via, fmt.Errorf("origin: default credential chain: %w", err)
	}
	return cfg, found, via, nil
}

func (o *Options) check() error {
	switch {
	case o.Bucket == "":
		return errors.New("origin: no bucket")
	case (o.AccessKey == "") != (o.SecretKey == ""):
		return errors.New("origin: an access key and a secret key belong together")
	case o.Anonymous && o.AccessKey != "":
		return errors.New("origin: anonymous, but with keys")
	}
	return o.checkEndpoint()
}

func (o *Options) fillDefaults() {
	o.Replica = cmp.Or(o.Replica, Primary)
	if o.CAFile == "" && !strings.HasPrefix(o.Endpoint, "http:") {
		o.CAFile = os.Getenv(bundleVariable)
	}
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Used == nil {
		o.Used = func(string, string, Usage) {}
	}
	if o.Reserve == nil {
		o.Reserve = func(string, int64) (func(), bool) { return nil, false }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Dial == nil {
		o.Dial = dialer.New(o.dialer(), net.DefaultResolver.LookupIPAddr, o.Now).DialContext
	}
}

func newSDK(cfg aws.Config, o *Options, transport *roundtrip.Transport) *s3.Client {
	client := s3.NewFromConfig(cfg, func(so *s3.Options) {
		so.HTTPClient = wire{transport}
		so.UsePathStyle = o.PathStyle
		so.Retryer = aws.NopRetryer{}
		so.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		so.Logger = sdkLog{o.Log}
		so.APIOptions = append(so.APIOptions, encodingAfterSigning, beforeSigning("NoOperationName", dropOperationName))
		if o.RequesterPays {
			so.APIOptions = append(so.APIOptions, payAsRequester)
		}
		chooseEndpoint(so, o.Endpoint)
	})
	if object.HasSpecialSigning(o.Bucket) || o.Bucket == object.Every {
		return s3.New(client.Options(), withSessions(client, o.Timeout))
	}
	return client
}

// awsConfig returns the SDK's configuration. If the options select the default credential chain, it reads the files and
// the environment, and also returns the chain's credentials.
func awsConfig(ctx context.Context, o *Options) (aws.Config, *keys, error) {
	region := cmp.Or(o.Region, "us-east-1")
	switch {
	case o.Anonymous:
		return aws.Config{Region: region, Credentials: aws.AnonymousCredentials{}}, nil, nil
	case o.AccessKey != "":
		return aws.Config{
			Region: region, Credentials: newConfigured(Credentials{o.AccessKey, o.SecretKey, o.SessionToken}),
		}, nil, nil
	}
	if a := o.Ambient; a != nil {
		cfg, found := a.config, newKeys(o, a.config.Credentials, a.load)
		found.finish(a.first, nil)
		cfg.Region, cfg.Credentials = region, found
		return cfg, found, nil
	}
	with := loadOptions(o)
	load := func(ctx context.Context) (aws.Config, error) { return config.LoadDefaultConfig(ctx, with...) }
	cfg, err := load(ctx)
	if err != nil {
		return cfg, nil, err
	}
	found := newKeys(o, cfg.Credentials, load)
	cfg.Credentials = found
	return cfg, found, nil
}

type loadOption = func(*config.LoadOptions) error

// loadOptions returns the options with which the SDK loads the default credential chain.
func loadOptions(o *Options) []loadOption {
	with := []loadOption{
		config.WithLogger(sdkLog{o.Log}), // by default the SDK logs to stderr, where a write may block
		// Make the SDK's cache report the real expiry time, which keys.finish needs to schedule the next renewal.
		config.WithCredentialsCacheOptions(func(cache *aws.CredentialsCacheOptions) { cache.ExpiryWindow = 0 }),
		config.WithRegion(o.Region), config.WithDefaultRegion("us-east-1"),
	}
	// Give the SDK the decoded contents of the CA file. If the SDK read the file itself, it would not accept all the
	// text encodings in which editors save files.
	if text := bundle(); text != nil {
		with = append(with, func(l *config.LoadOptions) error { l.CustomCABundle = bytes.NewReader(text); return nil })
	}
	return with
}

// encodingAfterSigning sets Accept-Encoding after the request is signed. Google's S3 and other
// front ends change this header, which would invalidate a signature that includes it.
func encodingAfterSigning(stack *middleware.Stack) error {
	setter, err := stack.Finalize.Remove("DisableAcceptEncodingGzip")
	if err != nil {
		return err
	}
	return stack.Finalize.Insert(setter, "Signing", middleware.After)
}

// beforeSigning returns an option that lets edit change each request before it is signed.
func beforeSigning(id string, edit func(*smithyhttp.Request)) func(*middleware.Stack) error {
	return func(stack *middleware.Stack) error {
		return stack.Build.Add(middleware.BuildMiddlewareFunc(id, func(
			ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler,
		) (middleware.BuildOutput, middleware.Metadata, error) {
			edit(in.Request.(*smithyhttp.Request))
			return next.HandleBuild(ctx, in)
		}), middleware.After)
	}
}

// dropOperationName removes the SDK's query parameter x-id, which no store needs and some refuse.
func dropOperationName(r *smithyhttp.Request) {
	isName := func(pair string) bool { return strings.HasPrefix(pair, "x-id=") }
	r.URL.RawQuery = strings.Join(slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), isName), "&")
}

// payAsRequester adds x-amz-request-payer to the requests for a bucket, before they are signed. Requests that bypass
// the SDK's client get the header too, because direct copies its constant headers from a request that the SDK has
// built.
func payAsRequester(stack *middleware.Stack) error {
	if !slices.Contains([]string{"GetObject", "HeadObject", "HeadBucket", "ListObjectsV2"}, stack.ID()) {
		return nil
	}
	return smithyhttp.SetHeaderValue(requestPayer, "requester")(stack)
}

// noPanic turns a panic within the SDK into an error. Requests run in goroutines of the node, where
// a panic would end the process.
func noPanic(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("aws sdk: panic: %v\n%s", p, debug.Stack())
	}
}

// sdkLog passes the SDK's log to slog.
type sdkLog struct{ log *slog.Logger }

func (l sdkLog) Logf(c logging.Classification, format string, v ...any) {
	level := slog.LevelDebug
	if c == logging.Warn {
		level = slog.LevelWarn
	}
	l.log.Log(context.Background(), level, "aws sdk: "+fmt.Sprintf(format, v...))
}
