package s3client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
)

// ProbeKey is the object that probes and checks request. It need not exist.
const ProbeKey = "rookery-health-probe"

// Checked is what S3's answers show about the settings of one replica.
type Checked struct {
	Replica string
	// Fault keeps the node from reading; nil if there is none.
	Fault *Fault
	// Warning is a wrong setting that the node works around; nil if there is none.
	Warning *Fault
	// Denied says that S3 has answered only with 403. It also does so for credentials that may read objects but not
	// list them, so this is no fault.
	Denied bool
	// Unreadable says why CheckReads could not read a listed object, or is nil. Other objects may be readable.
	Unreadable *Fault
}

// Check asks S3 about the bucket. The requests count as probes. Once ctx has ended, the result means nothing.
func (c *Client) Check(ctx context.Context) (found Checked) {
	switch other, isDialect := c.objects.(byDialect); {
	case isDialect:
		found.Fault = other.check(ctx, c)
	case c.every != nil:
		found = c.checkEvery(ctx)
	case c.view.isWebServer:
		found = c.checkWebServer(ctx)
	default:
		found = c.checkBucket(ctx)
	}
	found.Replica = c.standing.advisor.o.Replica
	return found
}

// checkBucket sends a HeadBucket. Its errors have no document, and it needs the right to list the whole bucket. So
// unless it succeeds, a GET below the bucket's prefix decides.
func (c *Client) checkBucket(ctx context.Context) Checked {
	head, fault := c.sendCheck(ctx, func(ctx context.Context) (*http.Response, error) {
		return c.sendHeadBucket(ctx, "")
	})
	switch {
	case fault != nil:
		return Checked{Fault: fault}
	case head.refused == nil && !head.isPage():
		return Checked{Warning: c.warning(head.header)}
	}
	get, fault := c.getFirstByte(ctx, c.view.Prefix+ProbeKey)
	if fault != nil {
		return Checked{Fault: fault}
	}
	switch a := c.standing.advisor; {
	case get.isPage():
		fault = a.notS3("the answer is a web page", "")
	case get.refused != nil:
		fault = a.ofAnswer(get.refused, get.header)
	}
	if fault != nil {
		return Checked{Fault: fault}
	}
	return Checked{
		Warning: c.warning(get.header), Denied: get.refused != nil && get.refused.Status == http.StatusForbidden,
	}
}

// checkWebServer only finds out whether the server responds: it has no way to say that a folder exists.
func (c *Client) checkWebServer(ctx context.Context) Checked {
	get, fault := c.getFirstByte(ctx, c.view.Prefix+ProbeKey)
	if fault == nil && get.refused != nil && get.refused.Status != http.StatusNotFound {
		fault = c.standing.advisor.ofAnswer(get.refused, get.header)
	}
	return Checked{Fault: fault}
}

// getFirstByte requests one byte of the object with a key at S3.
func (c *Client) getFirstByte(ctx context.Context, key string) (checkAnswer, *Fault) {
	return c.sendCheck(ctx, func(ctx context.Context) (*http.Response, error) {
		return c.objects.send(ctx, &request{http.MethodGet, object.Fetch{Key: object.Key{Name: key}, To: 1}})
	})
}

// checkAnswer is S3's answer to a request of a check.
type checkAnswer struct {
	header  http.Header
	refused *object.OriginError // nil for a 2xx
}

// isPage reports whether a web server has answered, such as the console of an S3.
func (a checkAnswer) isPage() bool {
	failed := a.refused != nil && (a.refused.Code != "" || a.refused.Status != http.StatusNotFound)
	return !failed && strings.HasPrefix(a.header.Get("Content-Type"), "text/html") &&
		a.header.Get("X-Amz-Request-Id") == ""
}

// sendCheck sends and counts one request. It returns a fault if there is no answer.
func (c *Client) sendCheck(
	ctx context.Context, send func(context.Context) (*http.Response, error),
) (checkAnswer, *Fault) {
	ctx, x := c.begin(ctx, probeKind, "")
	defer x.cancel(nil)
	res, err := send(ctx)
	if err != nil {
		return checkAnswer{}, x.checkUnanswered(err)
	}
	defer res.Body.Close()
	answer := checkAnswer{header: res.Header}
	if res.StatusCode >= http.StatusMultipleChoices {
		refused, document := c.responses.readRefusal(res)
		answer.refused, err = refused, refused
		if isWrongScope(refused) { // older versions of Garage name their region only in the document
			answer.header.Set(bucketRegion, document.region())
		}
	}
	x.answered(err)
	return answer, nil
}

// checkUnanswered ends the exchange of a check that got no answer.
func (x *exchange) checkUnanswered(err error) *Fault {
	a := x.client.standing.advisor
	if x.silenced() {
		err = ErrSilent
	}
	if errors.Is(x.unanswered(err), ErrCredentials) {
		return a.ofRefusal(&object.OriginError{Message: err.Error()}, nil)
	}
	return a.ofSilence(err)
}

// warning returns the setting that the client has corrected by itself; nil for none.
func (c *Client) warning(h http.Header) *Fault {
	a := c.standing.advisor
	if d, ok := c.objects.(*direct); ok && d.inRegion != nil && !d.anyRegion {
		if region := d.at.Load().region; region != a.o.Region {
			return a.inRegion(region, "AWS redirects to another region", "")
		}
	}
	if ahead := a.skew(h); ahead.Abs() >= notableSkew {
		return a.ofClock("the clocks differ", ahead, "")
	}
	return nil
}

// checkEvery lists one bucket, and then checks it, because some S3s list buckets for a signature of any region.
func (c *Client) checkEvery(ctx context.Context) Checked {
	names, fault := c.listOneBucket(ctx)
	if fault != nil || len(names) == 0 {
		return Checked{Fault: fault}
	}
	found := c.named(ctx, names[0]).checkBucket(ctx)
	// it was deleted just now, or is closed; the others are not
	if found.Fault != nil && found.Fault.Cause == WrongBucket {
		return Checked{}
	}
	return found
}

func (c *Client) listOneBucket(ctx context.Context) (names []string, fault *Fault) {
	ctx, x := c.begin(ctx, listKind, "")
	defer x.cancel(nil)
	out, err := c.sendListBuckets(ctx)
	answer, isAnswer := errors.AsType[*smithyhttp.ResponseError](err)
	switch {
	case err == nil:
		x.answered(nil)
		for _, b := range out.Buckets {
			if name := aws.ToString(b.Name); object.IsBucketName(name) {
				names = append(names, name)
			}
		}
		return names, nil
	case !isAnswer || answer.HTTPStatusCode() == 0:
		return nil, x.checkUnanswered(err)
	}
	a, refused := c.standing.advisor, &object.OriginError{Status: answer.HTTPStatusCode()}
	if said, ok := errors.AsType[smithy.APIError](err); ok {
		refused.Code, refused.Message = said.ErrorCode(), said.ErrorMessage()
	}
	x.answered(refused)
	if refused.Status == http.StatusForbidden && !refusesSignature(refused) {
		return nil, a.fault(WrongCredentials, symptomOf(refused),
			`allow the credentials s3:ListAllMyBuckets, which name: "*" needs`, refused.Message)
	}
	return nil, cmp.Or(a.ofAnswer(refused, answer.Response.Header), a.notS3(symptomOf(refused), refused.Message))
}

func (c *Client) sendListBuckets(ctx context.Context) (out *s3.ListBucketsOutput, err error) {
	defer noPanic(&err)
	return c.sdk.ListBuckets(ctx, &s3.ListBucketsInput{MaxBuckets: aws.Int32(1)})
}

// Probe sends a HEAD for an object, or lists the buckets if no single one is configured.
func (c *Client) Probe(ctx context.Context) error {
	if other, isDialect := c.objects.(byDialect); isDialect {
		return other.probeError(ctx, c)
	}
	if c.every != nil {
		_, err := c.listBuckets(ctx)
		return err
	}
	_, err := c.head(ctx, probeKind, object.Key{Name: ProbeKey}, "")
	return err
}
