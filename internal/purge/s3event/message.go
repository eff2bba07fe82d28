// Package s3event turns the notifications of S3, SNS, EventBridge and MinIO into purges. It parses messages, drops
// duplicates and counts records. Receiving messages is left to its callers.
package s3event

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
)

// maxRecords bounds the events of one message.
const maxRecords = 1000

// message is a message of S3, SNS, EventBridge or MinIO, with the fields that matter here.
// Senders may add others. The formats are described at docs.aws.amazon.com in "Event message
// structure", "Parsing Amazon SNS message formats" and "Amazon S3 event notification message
// structure for EventBridge".
type message struct {
	Records []json.RawMessage
	// S3's test event.
	Event, Bucket string
	// SNS.
	Type, Message, SubscribeURL, TopicArn string
	// EventBridge, which sends one event in each message.
	DetailType string `json:"detail-type"`
}

func parseMessage(body []byte) (message, error) {
	var m message
	if err := json.Unmarshal(body, &m); err != nil {
		return m, malformed(err)
	}
	return m, nil
}

func malformed(err error) error { return fmt.Errorf("malformed JSON: %w", err) }

// Records returns the records of a message from S3 or MinIO, directly or in an envelope
// of SNS, or the single event of EventBridge. Test messages of S3 and confirmations of SNS
// have no records, and are logged.
func Records(body []byte, log *slog.Logger) ([]json.RawMessage, error) {
	m, err := parseMessage(body)
	if err != nil {
		return nil, err
	}
	switch m.Type {
	case "Notification":
		body = []byte(m.Message)
		if m, err = parseMessage(body); err != nil {
			return nil, fmt.Errorf("parse the Message of SNS: %w", err)
		}
	case "SubscriptionConfirmation", "UnsubscribeConfirmation":
		// The node never fetches the URL: a sender of events must not be able to choose where
		// the node sends requests.
		log.Info("SNS requests a confirmation: open SubscribeURL to confirm", "type", m.Type,
			"topic", clip(m.TopicArn), "SubscribeURL", clip(m.SubscribeURL))
		return nil, nil
	}
	switch {
	case m.Event == "s3:TestEvent":
		log.Info("received a test event from S3", "bucket", clip(m.Bucket))
		return nil, nil
	case m.DetailType != "":
		return []json.RawMessage{body}, nil
	case m.Records == nil:
		return nil, errors.New("the message has no Records: it is not an S3 event")
	case len(m.Records) > maxRecords:
		return nil, fmt.Errorf("%d records: send at most %d at once", len(m.Records), maxRecords)
	}
	return m.Records, nil
}

// clip bounds the length of a received text in the log.
func clip(s string) string { return s[:min(len(s), 2048)] }
