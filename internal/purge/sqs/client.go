package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	sdk "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"rookery/internal/origin/s3client"
)

const (
	// maxMessages is SQS's limit for one request.
	maxMessages = 10
	// visibility is how long SQS hides a received message. It bounds the delay of a purge whose node fails, whatever
	// the queue's own setting is.
	visibility = 30 * time.Second
	// requestTimeout limits a request, apart from the wait of a long poll.
	requestTimeout = 10 * time.Second
)

// Queue says where a queue is, and how to access it.
type Queue struct {
	URL, Region string
	// Credentials sign the requests. Without them, the SDK's default chain is used.
	Credentials    s3client.Credentials
	CAFile         string
	AllowLinkLocal bool
	Warm           bool // fetch new objects
	// Endpoint is that of the store that sends to the queue: a URL, a partition of AWS, or "" if it is unknown.
	Endpoint string
}

// IsFIFO reports whether the queue delivers nothing more of a group while one of its messages is in flight. SQS
// requires the suffix in the names of such queues.
func (q *Queue) IsFIFO() bool { return strings.HasSuffix(q.URL, ".fifo") }

// message is one delivery of a message.
type message struct {
	id, receipt, body string
	sent              time.Time // by SQS's clock; zero if unknown
}

// client sends the requests for one queue, without retries. Safe for concurrent use.
type client struct {
	url    string
	access *s3client.Access
	sdk    *sdk.Client
}

func newClient(ctx context.Context, q *Queue, o *Options) (*client, error) {
	u, err := url.Parse(q.URL)
	if err != nil {
		return nil, err
	}
	endpoint := u.Scheme + "://" + u.Host
	access, err := s3client.NewAccess(ctx, s3client.Options{
		Region: q.Region, Endpoint: endpoint, CAFile: q.CAFile, AllowLinkLocal: q.AllowLinkLocal,
		AccessKey: q.Credentials.AccessKey, SecretKey: q.Credentials.SecretKey,
		SessionToken: q.Credentials.SessionToken, Timeout: requestTimeout, Log: o.Log, Dial: o.Dial,
	})
	if err != nil {
		return nil, err
	}
	return &client{url: q.URL, access: access, sdk: sdk.New(sdk.Options{
		BaseEndpoint: &endpoint, Region: access.Region, Credentials: access.Credentials, HTTPClient: access.HTTP,
		Retryer: aws.NopRetryer{},
	})}, nil
}

// receive waits for messages. The SDK checks their MD5s.
func (c *client) receive(ctx context.Context, wait time.Duration) ([]message, error) {
	ctx, cancel := context.WithTimeout(ctx, wait+requestTimeout)
	defer cancel()
	const sentAt = types.MessageSystemAttributeNameSentTimestamp
	out, err := c.sdk.ReceiveMessage(ctx, &sdk.ReceiveMessageInput{
		QueueUrl: &c.url, MaxNumberOfMessages: maxMessages,
		WaitTimeSeconds: int32(wait.Seconds()), VisibilityTimeout: int32(visibility.Seconds()),
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{sentAt},
	})
	if err != nil {
		if res, ok := errors.AsType[*awshttp.ResponseError](err); ok && res.Response != nil &&
			(res.HTTPStatusCode() == http.StatusBadRequest || res.HTTPStatusCode() == http.StatusForbidden) {
			c.access.Refused()
		}
		return nil, err
	}
	all := make([]message, len(out.Messages))
	for i, m := range out.Messages {
		all[i] = message{
			id: aws.ToString(m.MessageId), receipt: aws.ToString(m.ReceiptHandle), body: aws.ToString(m.Body),
		}
		if ms, err := strconv.ParseInt(m.Attributes[string(sentAt)], 10, 64); err == nil {
			all[i].sent = time.UnixMilli(ms)
		}
	}
	return all, nil
}

// delete deletes up to maxMessages. It may fail for only some of them.
func (c *client) delete(ctx context.Context, messages []message) (deleted int, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	in := &sdk.DeleteMessageBatchInput{QueueUrl: &c.url}
	for i, m := range messages {
		in.Entries = append(in.Entries,
			types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: &m.receipt})
	}
	out, err := c.sdk.DeleteMessageBatch(ctx, in)
	switch {
	case err != nil:
		return 0, err
	case len(out.Failed) > 0:
		err = fmt.Errorf("%d of %d messages not deleted: %s",
			len(out.Failed), len(messages), aws.ToString(out.Failed[0].Code))
	}
	return len(out.Successful), err
}

// delay returns for how long the queue hides each new message.
func (c *client) delay(ctx context.Context) (time.Duration, error) {
	seconds, err := c.attribute(ctx, types.QueueAttributeNameDelaySeconds)
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(cmp.Or(seconds, "0") + "s")
}

// attribute returns a setting of the queue, or "".
func (c *client) attribute(ctx context.Context, name types.QueueAttributeName) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := c.sdk.GetQueueAttributes(ctx, &sdk.GetQueueAttributesInput{
		QueueUrl: &c.url, AttributeNames: []types.QueueAttributeName{name},
	})
	if err != nil {
		return "", err
	}
	return out.Attributes[string(name)], nil
}

// Check tries a queue and its credentials with one request, which receives no message.
func Check(ctx context.Context, q Queue) (hasDeadLetterRule bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c, err := newClient(ctx, &q, &Options{})
	if err != nil {
		return false, err
	}
	defer c.access.Close()
	rule, err := c.attribute(ctx, types.QueueAttributeNameRedrivePolicy)
	return rule != "", err
}
