package config

import (
	"strings"
	"testing"
)

func TestAmbiguousNotificationsGiveAWarning(t *testing.T) {
	const (
		public  = "{name: public, events: true, s3: {bucket: data, endpoint: 'http://near'}, auth: {enabled: false}}"
		private = "{name: private, s3: {bucket: data}, auth: {enabled: false}}"
		queue   = "{url: 'https://sqs.example/1/a'"
	)
	for _, c := range []struct{ buckets, events, want string }{
		{public + "," + private, "", "events.webhook.endpoint"},
		{public + "," + private, "webhook: {endpoint: aws}", ""},
		{public + "," + private, "webhook: {endpoint: aws}, sqs: [" + queue + "}]", "events.sqs[].endpoint"},
		{public + "," + private, "sqs: [" + queue + ", endpoint: 'http://NEAR:80'}]", ""},
		{public + "," + private, "sqs: [" + queue + ", endpoint: 'http://typo'}]", "no bucket is at http://typo"},
		{public, "webhook: {endpoint: aws}", "no bucket is at aws"},
		{"{name: '*', events: true, s3: {endpoint: 'http://near'}, auth: {enabled: false}}," + private, "", `streams of "*"`},
		{public + ", {name: private, s3: {bucket: other}, auth: {enabled: false}}", "", ""},
		{"{name: public, s3: {bucket: data, endpoint: 'http://near'}, auth: {enabled: false}}," + private, "", ""},
		{"{name: b, events: true, s3: {bucket: data, replicas: [{name: far, bucket: data, endpoint: 'http://far'}]}, " +
			"auth: {enabled: false}}", "", ""},
	} {
		text := "node: {name: rook, data_dir: /data}\nevents: {" + c.events + "}\nbuckets: [" + c.buckets + "]"
		_, warnings, err := Parse("test", []byte(text+ttlLine), func(string) (string, bool) { return "", false })
		var got []string
		for _, w := range warnings {
			if strings.Contains(w.Message, "reset without keys") {
				got = append(got, w.Message)
			}
		}
		if err != nil || len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s\ngot %q, %v; want %q", text, got, err, c.want)
		}
	}
}
