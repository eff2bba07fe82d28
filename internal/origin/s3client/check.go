package s3client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
)

// ProbeKey is the key of the object that is requested by probes and checks. The object need not exist.
const ProbeKey = "rookery-health-probe"

// Checked is the result of checking the settings of one replica against S3.
type Checked struct {
	Replica string
	// Fault is the wrong setting that prevents the node from reading; nil if there is none.
	Fault *Fault
	// Warning is a wrong setting that the node works around; nil if there is none.
	Warning *Fault
	// Unreadable says why CheckReads has read no object, or is nil. Objects may be readable all the same.
	Unreadable *Fault
	// Info has the headers of the object that CheckReads has read, and Name is that object's name as clients see it.
	// Info is nil if no object with a body was read.
	Info *object.Info
	Name string
}

// Check sends requests to S3 to detect mistakes in the bucket's settings. The metrics count these requests as probes.
// If ctx has ended, the result is not valid.
func (c *Client) Check(ctx context.Context) (found Checked) {
	switch other, isDialect := c.objects.(byDialect); {
	case isDialect:
		found.Fault = other.check(ctx, c, Call{})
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

// checkBucket checks a single bucket, first with HeadBucket. A failed HeadBucket proves little, because the request
// needs permission to list the whole bucket, and its error responses have no body. After a failure, checkBucket
// therefore sends a GET for ProbeKey under the bucket's prefix, and uses that response instead.
func (c *Client) checkBucket(ctx context.Context) Checked {
	head, fault := c.sendCheck(ctx, Call{}, func(ctx context.Context) (*http.Response, error) {
		return c.sendHeadBucket(ctx, "")
	})
	switch {
	case fault != nil:
		return Checked{Fault: fault}
	case head.refused == nil && !head.isPage() && !c.standing.hasSpentCap(): // a cap only stops reads of objects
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
	return Checked{Warning: c.warning(get.header)}
}

// checkWebServer only checks that the server responds, because a web server cannot confirm that a folder exists.
func (c *Client) checkWebServer(ctx context.Context) Checked {
	get, fault := c.getFirstByte(ctx, c.view.Prefix+ProbeKey)
	if fault == nil && get.refused != nil && get.refused.Status != http.StatusNotFound {
		fault = c.standing.advisor.ofAnswer(get.refused, get.header)
	}
	return Checked{Fault: fault}
}

// getFirstByte requests the first byte of an object. key is the full key at S3.
func (c *Client) getFirstByte(ctx context.Context, key string) (checkAnswer, *Fault) {
	r := c.beginRead(ctx, probeKind, http.MethodGet, object.Fetch{Key: object.Key{Name: key}, To: 1}, Call{})
	r.name = "" // a check is not charged to an object
	return r.finishCheck(c.objects.send(r))
}

// checkAnswer is S3's response to one of the requests that Check sends.
type checkAnswer struct {
	header  header
	refused *object.OriginError // S3's error response; nil if the status is 2xx
}

// isPage reports whether the response is a web page, such as the console of an S3 server.
func (a checkAnswer) isPage() bool {
	failed := a.refused != nil && (a.refused.Code != "" || a.refused.Status != http.StatusNotFound)
	return !failed && strings.HasPrefix(a.header.Get("Content-Type"), "text/html") &&
		a.header.Get("X-Amz-Request-Id") == ""
}

// sendCheck sends one request for a check, and counts the request as a probe in the metrics. It returns a Fault if no
// response arrives.
func (c *Client) sendCheck(
	ctx context.Context, call Call, send func(context.Context) (*http.Response, error),
) (checkAnswer, *Fault) {
	ctx, x := c.begin(ctx, probeKind, "", call)
	return x.finishCheck(converted(send(ctx)))
}

// finishCheck ends the exchange of a check's request, and returns the results of sendCheck.
func (x *exchange) finishCheck(res *response, err error) (checkAnswer, *Fault) {
	defer x.cancel(nil)
	if err != nil {
		return checkAnswer{}, x.checkUnanswered(err)
	}
	defer res.Body.Close()
	answer := checkAnswer{header: res.Header}
	if res.StatusCode >= http.StatusMultipleChoices {
		refused, document := x.client.responses.readRefusal(res)
		answer.refused, err = refused, refused
		if garageScope.MatchString(refused.Message) { // older versions of Garage name their region only in the document
			answer.header.Set(bucketRegion, document.region())
		}
	}
	x.answered(err)
	return answer, nil
}

// checkUnanswered ends a check's request that got no response, and returns the Fault that explains why.
func (x *exchange) checkUnanswered(err error) *Fault {
	a := x.client.standing.advisor
	if x.silenced(err) {
		err = ErrSilent
	}
	if errors.Is(x.unanswered(err), ErrCredentials) {
		return a.noCredentials(err)
	}
	return a.ofSilence(err)
}

// warning returns a Fault for a wrong region or clock that the client works around, or nil if there is none.
func (c *Client) warning(h header) *Fault {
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

// checkEvery gets one bucket's name from ListBuckets, and then checks that bucket. ListBuckets alone is not enough,
// because some S3s accept a signature for any region in that request.
func (c *Client) checkEvery(ctx context.Context) Checked {
	names, fault := c.listOneBucket(ctx)
	if fault != nil || len(names) == 0 {
		return Checked{Fault: fault}
	}
	found := c.named(ctx, names[0]).checkBucket(ctx)
	// The sampled bucket has just been deleted or disabled. That says nothing about the other buckets, so report no
	// fault.
	if found.Fault != nil && found.Fault.Cause == WrongBucket {
		return Checked{}
	}
	return found
}

func (c *Client) listOneBucket(ctx context.Context) (names []string, fault *Fault) {
	ctx, x := c.begin(ctx, listKind, "", Call{})
	defer x.cancel(nil)
	out, err := x.sendListBuckets(ctx, &s3.ListBucketsInput{MaxBuckets: aws.Int32(1)})
	refused, header := refusalInSDK(err)
	switch {
	case err == nil:
		x.answered(nil)
		for _, b := range out.Buckets {
			if name := aws.ToString(b.Name); object.IsBucketName(name) {
				names = append(names, name)
			}
		}
		return names, nil
	case refused == nil:
		return nil, x.checkUnanswered(err)
	}
	a := c.standing.advisor
	x.answered(refused)
	if refused.Status == http.StatusForbidden && a.meaningOf(refused) == nil {
		return nil, a.fault(WrongCredentials, symptomOf(refused),
			`allow the credentials s3:ListAllMyBuckets, which name: "*" needs`, refused.Message)
	}
	return nil, cmp.Or(a.ofAnswer(refused, header), a.notS3(symptomOf(refused), refused.Message))
}

// Probe tests the origin's health with a HEAD of ProbeKey. A Client for all buckets (object.Every) lists the buckets
// instead.
func (c *Client) Probe(ctx context.Context, call Call) error {
	if other, isDialect := c.objects.(byDialect); isDialect {
		return other.probeError(ctx, c, call)
	}
	if c.every != nil {
		_, err := c.listBuckets(ctx, call)
		return err
	}
	call.isProbe = true
	_, err := c.Head(ctx, object.Key{Name: ProbeKey}, call)
	return err
}
