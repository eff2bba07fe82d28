package config

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
)

// Queue is a queue of SQS with S3's notifications.
type Queue struct {
	URL    string
	Region string
	Warm   bool // fetch new objects
	// Endpoint names the store that sends the notifications: its URL, "aws", or "" if the file does not say.
	Endpoint string
	// AccessKey, SecretKey, Credentials and CAFile are those of a Location.
	AccessKey, SecretKey Secret
	Credentials          CredentialsFile
	CAFile               string
}

func (e *Events) queuesKey() keySpec {
	return nested("sqs", list(&e.Queues, (*Queue).keys, func(q *Queue, s *section) {
		new(Location).check(s) // of the keys for credentials
		q.Region = cmp.Or(q.Region, regionOfQueue(q.URL))
		if slices.ContainsFunc(e.Queues, func(other Queue) bool { return other.URL == q.URL && q.URL != "" }) {
			s.fail("url", "is the URL of another queue too")
		}
	}).live())
}

func (q *Queue) keys() keys {
	givesKeys := func() bool { return q.Credentials.Path == "" }
	return keys{
		key("url", text(&q.URL, queueURL, "").must().live(),
			"https://sqs.eu-central-1.amazonaws.com/111122223333/rookery",
			"A queue with [S3's notifications](../guide/purge.md#read-the-events-from-sqs)"),
		key("region", text(&q.Region, plainText, "").as("", "that in `url`, or else `us-east-1`").live(),
			"eu-central-1", "The queue's region"),
		key("access_key", secret(&q.AccessKey, anyText).as("", "the SDK's default chain").shownIf(givesKeys).live(),
			"${ACCESS_KEY}", "Credentials for SQS. Give both keys or none"),
		key("secret_key", secret(&q.SecretKey, anyText).as("", "the SDK's default chain").shownIf(givesKeys).live(),
			"${SECRET_KEY}", "The matching secret key"),
		key("credentials_file", credentialsFile(&q.Credentials, &q.AccessKey, &q.SecretKey).live(),
			"/secrets/s3/credentials", "As in `buckets[].s3`"),
		key("ca_file", text(&q.CAFile, filePath, "").as("", "the system's").live(), "/etc/rookery/minio-ca.pem",
			"CAs (PEM) that verify `url`"),
		key("endpoint", text(&q.Endpoint, notifyingStore, "").as("", "unknown").live(), "https://minio.internal:9000",
			"The origin that sends to this queue. Event streams need it if several origins could be meant"),
		key("warm", boolean(&q.Warm, false).live(), "true", "Prewarm each new object"),
	}
}

var queuePath = regexp.MustCompile(`^(/[\w.-]+)+$`)

var queueURL = checked("URL", func(text string) string {
	u, err := url.Parse(text)
	switch {
	case err == nil && u.User != nil:
		return "want no user or password in the URL: use access_key and secret_key"
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" ||
		!queuePath.MatchString(u.Path) || u.RawQuery != "" || u.Fragment != "":
		return "want a queue's URL, such as https://sqs.eu-central-1.amazonaws.com/111122223333/rookery"
	}
	return ""
})

// awsRegion matches the region in the hosts of SQS: the usual ones, those of VPC endpoints and the legacy ones.
var awsRegion = regexp.MustCompile(`^https?://(?:[^/]*\.)?([a-z]+(?:-[a-z]+)+-\d+)\.[^/]*(?:amazonaws|api)\.`)

func regionOfQueue(address string) string {
	if found := awsRegion.FindStringSubmatch(address); found != nil {
		return found[1]
	}
	return "us-east-1"
}
