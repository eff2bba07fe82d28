package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/testkit/gatewaytest"
)

// fixedTime signs at the tests' time.
type fixedTime struct{ *v4.Signer }

func (s fixedTime) SignHTTP(ctx context.Context, keys aws.Credentials, r *http.Request,
	hash, service, region string, _ time.Time, with ...func(*v4.SignerOptions),
) error {
	return s.Signer.SignHTTP(ctx, keys, r, hash, service, region, gatewaytest.Clock, with...)
}

// TestSlowResultsReachAnSDK compares what an SDK makes of an answer with what the logs and the metrics say.
func TestSlowResultsReachAnSDK(t *testing.T) {
	for _, c := range []struct {
		name           string
		after          time.Duration
		err            error
		want           string // the ETag, or the error
		onWire, logged int
	}{
		{"a result", time.Minute, nil, `"e-2"`, 200, 200},
		{"a late error", time.Minute, after200("InvalidPart", "No such part."), "InvalidPart: No such part.", 200, 502},
		{"a quick error in a 200", 0, after200("SlowDown", "Slow down."), "SlowDown: Slow down.", 200, 502},
		{
			"an error about S3's hosts", time.Minute, after200("InternalError", "at 10.0.0.1"),
			"InternalError: We encountered an internal error. Please try again.", 200, 502,
		},
		{"silence", time.Minute, &object.OriginError{Status: 504}, "ServiceUnavailable: The origin did not answer in time.", 200, 504},
		{"a quick refusal", 0, &object.OriginError{Status: 404, Code: "NoSuchUpload", Message: "None."}, "NoSuchUpload: None.", 404, 404},
	} {
		t.Run(c.name, func(t *testing.T) {
			var audited, access gatewaytest.Log
			log := audit.New(audit.Options{Outputs: []audit.Output{{To: &audited}}})
			f := newSlowFront(t, &slowWriter{blankAfter: c.after, err: c.err}, func(o *gatewaytest.Options) {
				o.Audit, o.AccessLog = log, slog.New(slog.NewTextHandler(&access, nil))
			})
			wire := &tappedClient{Client: f.Client}
			out, err := s3.New(s3.Options{
				BaseEndpoint: &f.Server.URL, UsePathStyle: true, Region: "eu-1", HTTPClient: wire, Retryer: aws.NopRetryer{},
				Credentials:  credentials.NewStaticCredentialsProvider(gatewaytest.Writer.AccessKey, gatewaytest.Writer.Secret, ""),
				HTTPSignerV4: fixedTime{v4.NewSigner()},
			}).CompleteMultipartUpload(t.Context(),
				&s3.CompleteMultipartUploadInput{Bucket: aws.String("written"), Key: aws.String("k"), UploadId: aws.String("u")})
			got := fmt.Sprint(err)
			if refused, ok := errors.AsType[smithy.APIError](err); ok {
				got = refused.ErrorCode() + ": " + refused.ErrorMessage()
			} else if err == nil {
				got = aws.ToString(out.ETag)
			}
			if got != c.want || wire.status != c.onWire {
				t.Errorf("%d %s, want %d %s", wire.status, got, c.onWire, c.want)
			}
			f.Server.Close() // waits for the handler
			if err := log.Close(); err != nil {
				t.Fatal(err)
			}
			if all := audited.Entries(t); len(all) != 1 || all[0].Status != c.logged || all[0].Bytes != wire.bytes {
				t.Errorf("audited %+v, want status %d and %d bytes", all, c.logged, wire.bytes)
			}
			var counted strings.Builder
			f.Metrics.WritePrometheus(&counted)
			if !strings.Contains(access.String(), fmt.Sprintf("status=%d bytes=%d", c.logged, wire.bytes)) ||
				!strings.Contains(counted.String(), fmt.Sprintf(`code="%dxx"} 1`, c.logged/100)) {
				t.Errorf("logged %s and counted %s", &access, &counted)
			}
		})
	}
}

// tappedClient records the status and the size of an answer.
type tappedClient struct {
	*http.Client
	status int
	bytes  int64
}

func (c *tappedClient) Do(r *http.Request) (*http.Response, error) {
	res, err := c.Client.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	tapped := *res
	c.status, c.bytes, tapped.Body = res.StatusCode, int64(len(body)), io.NopCloser(strings.NewReader(string(body)))
	return &tapped, err
}
