package run

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/purge/follow"
)

func TestEachPartitionHasItsOwnObjectsAndQueues(t *testing.T) {
	const file = `
node: {name: n, data_dir: /unused}
events:
  sqs:
    - {url: "https://sqs.eu-west-1.%[2]s/1/q"%[1]s}
    - {url: "https://sqs.cn-north-1.amazonaws.com.cn/1/q"%[1]s}
    - {url: "https://sqs.eusc-de-east-1.amazonaws.eu/1/q"%[1]s}
    - {url: "https://queue.example/1/q"}
cache: {ttl: 1h}
buckets:
  - {name: usual, s3: {bucket: b, region: us-east-1}, auth: {enabled: false}}
  - {name: china, s3: {bucket: b, region: cn-northwest-1}, auth: {enabled: false}}
  - {name: europe, s3: {bucket: b, region: eusc-de-east-1}, auth: {enabled: false}}
  - {name: minio, s3: {bucket: b, region: cn-north-1, endpoint: "https://minio.example"}, auth: {enabled: false}}
`
	for _, c := range [][2]string{{"", "amazonaws.com"}, {"", "api.aws"}, {", endpoint: aws", "amazonaws.com"}} {
		sender, domain := c[0], c[1]
		cfg, _, err := config.Parse("", fmt.Appendf(nil, file, sender, domain), func(string) (string, bool) { return "", false })
		if err != nil {
			t.Fatal(err)
		}
		for i := range cfg.Buckets {
			b := &cfg.Buckets[i]
			if got, want := queuesFor(cfg, b), cfg.Events.Queues[i].URL; len(got) != 1 || got[0].URL != want {
				t.Errorf("%s%s: got the queues %v, want %s", b.Name, sender, got, want)
			}
			for _, other := range cfg.Buckets[:i] {
				isSameStore := cfg.StoreViews().SharesStore(b.Name, other.Name) || cfg.SameS3(cfg.Views(), b.Name, other.Name)
				if other.OriginID() == b.OriginID() || isSameStore {
					t.Errorf("got one origin or store for %s and %s, want two", b.Name, other.Name)
				}
			}
		}
	}
}

func TestBucketsWhoseEventsCannotArriveAreNotFollowed(t *testing.T) {
	for _, bucket := range []string{"b--use1-az4--x-s3", "point--use1-az4--xa-s3", "point-abc-s3alias", "lambda-abc--ol-s3"} {
		watch := notificationWatch{bucket: bucket, states: new(sync.Map)}
		err := watch.Subscribe(t.Context(), func(time.Time) { t.Fatalf("%s is followed", bucket) })
		if !errors.Is(err, follow.ErrRefused) {
			t.Errorf("%s: got %v, want follow.ErrRefused", bucket, err)
		}
	}
}
