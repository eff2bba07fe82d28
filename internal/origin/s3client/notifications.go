package s3client

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Notifications says where a bucket sends its events.
type Notifications struct {
	// Events has the kinds of events that each queue gets for all names below the prefix, by the queue's ARN.
	Events map[string][]string
	// IsRelayed says that events go to SNS, EventBridge or another store's target, which may pass them on.
	IsRelayed bool
}

// Notifications reads the bucket's notifications (GetBucketNotificationConfiguration).
func (c *Client) Notifications(ctx context.Context) (n Notifications, err error) {
	defer noPanic(&err)
	in := &s3.GetBucketNotificationConfigurationInput{Bucket: &c.view.Bucket}
	out, err := c.sdk.GetBucketNotificationConfiguration(ctx, in, c.inRegion)
	if err != nil {
		return n, err
	}
	n = Notifications{map[string][]string{}, len(out.TopicConfigurations) > 0 || out.EventBridgeConfiguration != nil}
	for _, q := range out.QueueConfigurations {
		arn := aws.ToString(q.QueueArn)
		n.IsRelayed = n.IsRelayed || !strings.HasPrefix(arn, "arn:aws")
		hasFilter := q.Filter != nil && q.Filter.Key != nil
		if hasFilter && slices.ContainsFunc(q.Filter.Key.FilterRules, c.view.isNarrowedBy) {
			continue
		}
		for _, kind := range q.Events {
			n.Events[arn] = append(n.Events[arn], string(kind))
		}
	}
	return n, nil
}

// isNarrowedBy reports whether a filter leaves out some names of the view. AWS wants filters form-encoded.
func (v *view) isNarrowedBy(rule types.FilterRule) bool {
	value, encoded := aws.ToString(rule.Value), strings.ReplaceAll(url.QueryEscape(v.Prefix), "%2F", "/")
	if strings.EqualFold(string(rule.Name), "prefix") {
		return !strings.HasPrefix(encoded, value)
	}
	return value != ""
}
