package config

import (
	"strings"
	"testing"
)

func TestRegionOfAQueue(t *testing.T) {
	for host, want := range map[string]string{
		"sqs.eu-central-1.amazonaws.com": "eu-central-1", "sqs.cn-north-1.amazonaws.com.cn": "cn-north-1",
		"sqs-fips.us-gov-west-1.amazonaws.com": "us-gov-west-1", "eu-west-1.queue.amazonaws.com": "eu-west-1",
		"vpce-0a1-b2.sqs.eu-west-2.vpce.amazonaws.com": "eu-west-2", "sqs.eu-north-1.api.aws": "eu-north-1",
		"my-queue-1.example.test": "us-east-1",
	} {
		if got := regionOfQueue("https://" + host + "/1/q"); got != want {
			t.Errorf("%s: got %s", host, got)
		}
	}
}

func TestRefusedQueues(t *testing.T) {
	const url = "url: 'https://sqs.example.test/1/q'"
	for queues, want := range map[string]string{
		"{warm: true}": "url", "{url: 'arn:aws:sqs:eu-west-1:1:q'}": "want a queue's URL",
		"{url: 'https://sqs.example.test'}": "want a queue's URL", "{url: 'https://a:b@sqs.example.test/1/q'}": "no user",
		"{" + url + ", access_key: a}": "secret_key is missing", "{" + url + "}, {" + url + "}": "another queue",
	} {
		text := "buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}}]\nevents: {sqs: [" + queues + "]}"
		_, _, err := Parse("test", []byte(text), func(string) (string, bool) { return "", false })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", queues, err, want)
		}
	}
}
