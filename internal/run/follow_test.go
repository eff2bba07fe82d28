package run

import (
	"fmt"
	"testing"

	"rookery/internal/config"
)

func TestEachPartitionHasItsOwnObjectsAndQueues(t *testing.T) {
	const file = `
node: {name: n, data_dir: /unused}
events:
  sqs:
    - {url: "https://sqs.eu-west-1.amazonaws.com/1/q"%[1]s}
    - {url: "https://sqs.cn-north-1.amazonaws.com.cn/1/q"%[1]s}
    - {url: "https://sqs.eusc-de-east-1.amazonaws.eu/1/q"%[1]s}
    - {url: "https://queue.example/1/q"}
buckets:
  - {name: usual, s3: {bucket: b, region: us-east-1}, auth: {enabled: false}}
  - {name: china, s3: {bucket: b, region: cn-northwest-1}, auth: {enabled: false}}
  - {name: europe, s3: {bucket: b, region: eusc-de-east-1}, auth: {enabled: false}}
  - {name: minio, s3: {bucket: b, region: cn-north-1, endpoint: "https://minio.example"}, auth: {enabled: false}}
`
	for _, sender := range []string{"", ", endpoint: aws"} {
		cfg, _, err := config.Parse("", fmt.Appendf(nil, file, sender), func(string) (string, bool) { return "", false })
		if err != nil {
			t.Fatal(err)
		}
		for i := range cfg.Buckets {
			b := &cfg.Buckets[i]
			if got, want := queuesFor(cfg, b), cfg.Events.Queues[i].URL; len(got) != 1 || got[0].URL != want {
				t.Errorf("%s%s: got the queues %v, want %s", b.Name, sender, got, want)
			}
			for _, other := range cfg.Buckets[:i] {
				isSameStore := cfg.StoreViews().SharesStore(b.Name, other.Name) || cfg.SameS3(b.Name, other.Name)
				if other.OriginID() == b.OriginID() || isSameStore {
					t.Errorf("got one origin or store for %s and %s, want two", b.Name, other.Name)
				}
			}
		}
	}
}
