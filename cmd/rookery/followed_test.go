package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sqstest"
	"rookery/internal/testkit/stores"
)

// initFollowed runs init for the profile followed, and returns the folder of its files.
func initFollowed(t *testing.T, flags string) string {
	t.Helper()
	dir := t.TempDir()
	args := append([]string{"init", "--cache-profile", "followed", "--dir", dir, "--data-dir", dir}, strings.Fields(flags)...)
	if r := rookery(t, nil, args...); r.code != exitDone {
		t.Fatalf("%s: got %+v, want success", flags, r)
	}
	return dir
}

func TestInitAsksForTheAccountOfTheQueue(t *testing.T) {
	var urls []string
	for _, endpoint := range []string{"", "https://s3.cn-north-1.amazonaws.com.cn"} {
		var out bytes.Buffer
		dir, replies := t.TempDir(), "shop\ncn-north-1\n"+endpoint+"\n\n\n\nn\n\nfollowed\n111122223333\n"
		p := &process{stdin: strings.NewReader(replies), stdout: &out, stderr: &out, getenv: noVariables}
		if code := runCommand(t.Context(), []string{"init", "--dir", dir}, p); code != exitDone {
			t.Fatal(&out)
		}
		cfg, rights := written(t, dir, "rookery.yaml"), resourcesByAction(t, dir)
		q := cfg.Events.Queues[0]
		if !cfg.Buckets[0].IsFollowed() || q.Region != "cn-north-1" ||
			!strings.HasPrefix(q.URL, "https://sqs.cn-north-1.amazonaws.com.cn/111122223333/rookery-") {
			t.Errorf("got the profile %q and the queue %+v, want followed and a queue in China", cfg.Buckets[0].Profile, q)
		}
		arn := "arn:aws-cn:sqs:cn-north-1:111122223333:" + path.Base(q.URL)
		for right, want := range map[string]string{
			"sqs:ReceiveMessage": arn, "sqs:DeleteMessage": arn, "sqs:GetQueueAttributes": arn,
			"s3:GetBucketNotification": "arn:aws-cn:s3:::shop", "s3:ListenBucketNotification": "",
		} {
			if rights[right] != want {
				t.Errorf("got %s on %q, want it on %q", right, rights[right], want)
			}
		}
		if r := rookery(t, nil, "check", "--config", filepath.Join(dir, "rookery.yaml")); r.code != exitDone || r.stderr != "" {
			t.Errorf("check: got exit code %d and %q, want no remark", r.code, r.stderr)
		}
		urls = append(urls, q.URL)
	}
	if urls[0] == urls[1] {
		t.Errorf("two clusters share the queue %s", urls[0])
	}
}

func TestInitRefusesAQueueThatCannotWork(t *testing.T) {
	for flags, want := range map[string]string{
		"--bucket b":              "--account: want",
		"--bucket b --account 11": "--account: want",
		"--bucket b --account 111122223333 --region a;b":        "--region",
		"--bucket * --account 111122223333":                     "name each bucket",
		"--bucket b --account 111122223333 --endpoint http://s": "only for",
	} {
		dir := t.TempDir()
		r := rookery(t, nil, strings.Fields("init --cache-profile followed --dir "+dir+" "+flags)...)
		if files, _ := os.ReadDir(dir); r.code != exitFailed || !strings.Contains(r.stderr, want) || len(files) > 0 {
			t.Errorf("%s: got %+v, want %q and no files", flags, r, want)
		}
	}
}

// fakeAWS stands in for AWS's command. The bucket "used" has a topic, and "denied" cannot be read.
const fakeAWS = `#!/bin/sh
case "$2 $4" in
"get-bucket-notification-configuration used") echo '{"TopicConfigurations": [{"TopicArn": "theirs"}]}' ;;
"get-bucket-notification-configuration denied") exit 1 ;;
get-*) ;;
*) echo "$2 $4 $6" | tr -d '\n'; echo ;;
esac
`

func TestTheQueuesScriptKeepsOtherNotifications(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("the script needs jq")
	}
	dir := initFollowed(t, "--bucket new,used,denied --account 111122223333")
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "aws"), []byte(fakeAWS), 0o700))
	script := exec.Command("sh", filepath.Join(dir, "create-queue.sh"))
	script.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	out, err := script.CombinedOutput()
	calls := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err == nil || len(calls) != 4 {
		t.Fatalf("got %v and\n%s\nwant two queues, two buckets, and a failure at the third", err, out)
	}
	arn := resourcesByAction(t, dir)["sqs:ReceiveMessage"]
	for i, wants := range [][]string{
		{"create-queue", "-dead "},
		{"create-queue " + path.Base(written(t, dir, "rookery.yaml").Events.Queues[0].URL) + " ", arn + "-dead", "s3:::used"},
		{"configuration new", arn, "s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*", "s3:ObjectRetention:Put"},
		{"configuration used", arn, "theirs"},
	} {
		for _, want := range wants {
			if !strings.Contains(calls[i], want) {
				t.Errorf("got the call %s, want %q in it", calls[i], want)
			}
		}
	}
}

func TestCheckWarnsWhereNoEventsCanArrive(t *testing.T) {
	const (
		atAWS     = "events: {sqs: [{url: 'https://sqs.us-east-1.amazonaws.com/1/q'}]}"
		elsewhere = "events: {sqs: [{url: 'http://127.0.0.1:1/1/q'}]}"
		store     = ", endpoint: 'http://127.0.0.1:1'"
	)
	for _, c := range []struct{ s3, events, want string }{
		{"", "", "only to a queue"},
		{"", elsewhere, "only to a queue"},
		{"", atAWS, ""},
		{", anonymous: true", atAWS, ""},
		{store, "", ""},
		{store + ", anonymous: true", "", "without credentials"},
		{store + ", anonymous: true", elsewhere, ""},
		{store + ", anonymous: true, web_server: true", "", "a web server"},
	} {
		file := writeConfig(t, "buckets: [{name: b, s3: {bucket: b"+c.s3+"}, auth: {enabled: false}, cache: {profile: followed}}]\n"+c.events)
		r := rookery(t, nil, "check", "--config", file)
		if r.code != exitDone || !strings.Contains(r.stderr, c.want) || strings.Contains(r.stderr, "followed") != (c.want != "") {
			t.Errorf("got exit code %d and %q, want %+v", r.code, r.stderr, c)
		}
	}
}

// checkFollowed runs check --connect for a store whose responses about events come from a handler.
func checkFollowed(t *testing.T, events string, handler http.HandlerFunc) result {
	t.Helper()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if q := r.URL.Query(); q.Has("events") || q.Has("notification") {
			handler(w, r)
		} else {
			fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
		}
	}))
	defer store.Close()
	return rookery(t, nil, "check", "--connect", "--config", writeConfig(t, fmt.Sprintf(`
node: {data_dir: %q}
buckets:
  - name: b
    s3: {bucket: b, prefix: day=1/, endpoint: %q, access_key: a, secret_key: b}
    auth: {enabled: false}
    cache: {profile: followed}
%s`, t.TempDir(), store.URL, events)))
}

func responding(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
}

// saysOfEvents expects a finding about events that matches a pattern, and the exit code that fits it.
func (r result) saysOfEvents(t *testing.T, name, want string) {
	t.Helper()
	says := regexp.MustCompile(", events: " + want).MatchString(r.stdout + r.stderr)
	if !says || (r.code == exitFailed) != strings.HasPrefix(want, "failed") {
		t.Errorf("%s: got %+v, want %q", name, r, want)
	}
}

func TestCheckSubscribes(t *testing.T) {
	const noStream = "failed: .*has no stream"
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"a ping after an event": {func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintln(w, `{"Records":[{"eventName":"s3:ObjectCreated:Put","s3":{"bucket":{"name":"b"},"object":{"key":"day=1/k"}}}]}`)
			fmt.Fprintln(w, `{"Records":null}`)
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}, "ok: subscribed"},
		"no right":        {s3test.Refusing(http.StatusForbidden, "AccessDenied", ""), "failed: .*s3:ListenBucketNotification"},
		"a list":          {responding("<ListBucketResult/>"), noStream},
		"not implemented": {s3test.Refusing(http.StatusNotImplemented, "NotImplemented", ""), "failed: the store does not send"},
		"an outage":       {s3test.Refusing(http.StatusServiceUnavailable, "SlowDown", ""), "failed: .*SlowDown"},
		"no ping":         {responding(""), "failed: .*has ended"},
	} {
		checkFollowed(t, "", c.handler).saysOfEvents(t, name, c.want)
	}
}

func TestCheckComparesTheNotificationsWithTheQueue(t *testing.T) {
	const (
		arn                   = "arn:aws:sqs:eu-central-1:111122223333:events"
		all                   = "ObjectCreated:* ObjectRemoved:* LifecycleExpiration:*"
		ok, lacking, indirect = "ok", "failed: the bucket does not send all", "warning: not compared"
	)
	to := func(arn, kinds string, filter ...any) string {
		text := "<Queue>" + arn + "</Queue>"
		for kind := range strings.FieldsSeq(kinds) {
			text += "<Event>s3:" + kind + "</Event>"
		}
		if filter != nil {
			text += fmt.Sprintf("<Filter><S3Key><FilterRule><Name>%s</Name><Value>%s</Value></FilterRule></S3Key></Filter>", filter...)
		}
		return "<QueueConfiguration>" + text + "</QueueConfiguration>"
	}
	events := fmt.Sprintf("events: {sqs: [{url: %q, region: %s, access_key: %s, secret_key: %s}]}",
		sqstest.Start(t).URL, sqstest.Region, sqstest.AccessKey, sqstest.SecretKey)
	for rules, want := range map[string]string{
		to(arn, all): ok,
		to(arn, "ObjectCreated:*") + to(arn, "ObjectRemoved:Delete ObjectRemoved:DeleteMarkerCreated LifecycleExpiration:*"): ok,
		to(arn, all, "Prefix", "day%3D1/"):           ok,
		to(arn, all, "prefix", "day"):                ok,
		to(arn, all, "Suffix", ""):                   ok,
		to(arn, all) + "<EventBridgeConfiguration/>": ok,

		"":                lacking,
		to(arn+"-2", all): lacking,
		to(strings.Replace(arn, "1111", "9999", 1), all):                   lacking,
		to(strings.Replace(arn, "central", "west", 1), all):                lacking,
		to(arn, "ObjectCreated:* ObjectRemoved:*"):                         lacking,
		to(arn, "ObjectCreated:Put ObjectRemoved:* LifecycleExpiration:*"): lacking,
		to(arn, all, "Prefix", "day%3D1/img/"):                             lacking,
		to(arn, all, "Prefix", "day=1/"):                                   lacking,
		to(arn, all, "Suffix", ".jpg"):                                     lacking,

		"<TopicConfiguration><Topic>t</Topic></TopicConfiguration>": indirect,
		"<EventBridgeConfiguration/>":                               indirect,
		to("arn:minio:sqs::1:webhook", all):                         indirect,
	} {
		r := checkFollowed(t, events, responding("<NotificationConfiguration>"+rules+"</NotificationConfiguration>"))
		r.saysOfEvents(t, rules, want)
	}
	checkFollowed(t, events, s3test.Refusing(http.StatusForbidden, "AccessDenied", "")).saysOfEvents(t, "no right",
		"warning: the bucket's notifications cannot be read. To do: allow s3:GetBucketNotification")
}

func TestRealMinIOIsFollowedWithThePolicyOfInit(t *testing.T) {
	asNewUser(t)
	const secret = "rookery-test-secret"
	minio := stores.Options{
		Program: stores.MinIO, AccessKey: "root", SecretKey: secret,
		Policies: map[string]string{"node": `{"Version": "2012-10-17", "Statement": [
			{"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::none"}]}`},
	}
	address := stores.Start(t, minio)
	endpoint, bucket := "http://"+address, "acme"
	writer := s3.New(s3.Options{
		BaseEndpoint: &endpoint, Region: "us-east-1", UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider("root", secret, ""),
	})
	put := func(text string) {
		_, err := writer.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: new("a"), Body: strings.NewReader(text)})
		testkit.Must(t, err)
	}
	_, err := writer.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket})
	testkit.Must(t, err)
	t.Setenv("AWS_ACCESS_KEY_ID", "node")
	t.Setenv("AWS_SECRET_ACCESS_KEY", secret)

	for name, right := range map[string]string{bucket: "s3:ListenBucketNotification", "*": "s3:ListenNotification"} {
		put("old")
		dir := initFollowed(t, "--writes --disk 512MiB --endpoint "+endpoint+" --bucket "+name)
		policy := string(testkit.ReadFile(t, filepath.Join(dir, "iam-policy.json")))
		check := []string{"check", "--connect", "--write", "--config", filepath.Join(dir, "rookery.yaml")}
		store := &s3test.Server{URL: endpoint}

		minio.SetPolicy(t, address, "node", strings.Replace(policy, right, "s3:GetBucketLocation", 1))
		rookery(t, nil, check...).saysOfEvents(t, name, "failed: .*"+right)
		node := servingBucket(t, store, "s3://"+name, "--cache-profile", "followed")
		node.printed("(do not arrive now: .*" + right + ")")
		node.signal(syscall.SIGINT)
		node.exits(exitDone)

		minio.SetPolicy(t, address, "node", policy)
		rookery(t, nil, check...).saysOfEvents(t, name, "ok")
		node = servingBucket(t, store, "s3://"+name, "--cache-profile", "followed")
		url := node.printed(`Serving \S+ at (http://[^/]+)`) + "/acme/a"
		testkit.Until(t, "a read is a hit", func() bool { return secondRead(t, url) == "200 HIT" })
		put("new")
		testkit.Until(t, "the direct write shows", func() bool {
			res, err := http.Get(url)
			testkit.Must(t, err)
			defer res.Body.Close()
			body, _ := io.ReadAll(res.Body)
			return string(body) == "new"
		})
		if hints := node.stdout.String(); strings.Contains(hints, "do not arrive") || strings.Contains(hints, " purge --") {
			t.Errorf("got the hints\n%s\nwant no warning and no command to purge", hints)
		}
	}
}
