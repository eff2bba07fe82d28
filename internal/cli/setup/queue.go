package setup

import (
	_ "embed"
	"errors"
	"regexp"
	"slices"

	"rookery/internal/object"
)

//go:embed create-queue.sh.tmpl
var queueTemplate string

var (
	awsAccount = regexp.MustCompile(`^\d{12}$`)
	awsRegion  = regexp.MustCompile(`^[a-z0-9-]+$`)
)

// NeedsQueue reports whether the cluster follows the buckets at AWS, which sends its events only to a queue.
func (s *Settings) NeedsQueue() bool {
	return s.Profile == "followed" && object.IsAWS(object.StoreOf(s.Endpoint, s.Region))
}

// NeedsStream reports whether the cluster follows the buckets by MinIO's stream of events.
func (s *Settings) NeedsStream() bool { return s.Profile == "followed" && !s.NeedsQueue() }

func (s *Settings) checkQueue() error {
	switch {
	case !s.NeedsQueue() && s.Account != "":
		return errors.New("--account is only for --cache-profile followed at AWS")
	case !s.NeedsQueue():
		return nil
	case !awsAccount.MatchString(s.Account):
		return errors.New("--account: want the 12 digits of the buckets' AWS account, for the queue with their events")
	case !awsRegion.MatchString(s.Region): // the script has it without quotes
		return errors.New("--region: want a region of AWS, such as eu-central-1")
	case slices.Contains(s.Buckets, object.Every):
		return errors.New("--bucket: name each bucket, because AWS sends a bucket's events only if it is set up to")
	}
	return nil
}

// QueueARN returns the name that policies and notifications have for the queue.
func (n *node) QueueARN() string {
	return "arn:" + n.partition() + ":sqs:" + n.Region + ":" + n.Account + ":" + n.Queue
}

// QueueURL returns the address at which nodes read the queue.
func (n *node) QueueURL() string {
	return "https://sqs." + n.Region + object.PartitionOf(n.Region).Domain + "/" + n.Account + "/" + n.Queue
}
