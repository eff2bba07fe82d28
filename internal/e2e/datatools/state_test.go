package datatools

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"rookery/internal/testkit"
)

// tofuModule uses only a built-in resource, so OpenTofu downloads no provider. The endpoint is in the environment.
const tofuModule = `
terraform {
  backend "s3" {
    bucket                      = %q
    key                         = %q
    use_lockfile                = true
    use_path_style              = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}
variable "n" { type = number }
resource "terraform_data" "item" { count = var.n }
output "ids" { value = terraform_data.item[*].id }
`

// tofu is a working directory of OpenTofu.
type tofu struct {
	world       *world
	home        string
	bucket, key string // of its state
}

func (o *tofu) try(t *testing.T, endpoint string, args ...string) (string, error) {
	cmd := o.world.command(t.Context(), o.home, mainEnvironment, "tofu", args...)
	cmd.Env = append(cmd.Env, "AWS_ENDPOINT_URL_S3="+endpoint, "TF_INPUT=0", "TF_CLI_ARGS=-no-color")
	return testkit.Output(cmd)
}

func (o *tofu) run(t *testing.T, endpoint string, args ...string) string {
	t.Helper()
	text, err := o.try(t, endpoint, args...)
	testkit.Must(t, err)
	return text
}

func (o *tofu) ids(t *testing.T, endpoint string) string {
	t.Helper()
	return o.run(t, endpoint, "output", "-json", "ids")
}

func applyArgs(resources int) []string {
	return []string{"apply", "-auto-approve", fmt.Sprint("-var=n=", resources)}
}

// newTofu returns a working directory whose state has one resource.
func (w *world) newTofu(t *testing.T, cluster, bucket, name string) *tofu {
	t.Helper()
	o := &tofu{world: w, home: t.TempDir(), bucket: bucket, key: "opentofu/" + name + ".tfstate"}
	testkit.Must(t, os.WriteFile(filepath.Join(o.home, "main.tf"), fmt.Appendf(nil, tofuModule, o.bucket, o.key), 0o600))
	o.run(t, cluster, "init")
	o.run(t, cluster, applyArgs(1)...)
	return o
}

// testOpenTofuInTurns lets one user go straight and one through default nodes. They add resources in turn, without a
// pause. Each resource must keep its id, because otherwise it was created twice.
func (w *world) testOpenTofuInTurns(t *testing.T) {
	cluster := w.startBalancer(t)
	o := w.newTofu(t, cluster, defaultBucket, "in-turns")
	for count := 2; count < 8; count++ {
		o.run(t, cluster, "plan", fmt.Sprint("-var=n=", count)) // caches the state
		was := o.ids(t, w.s3)
		o.run(t, []string{w.s3, cluster}[count%2], applyArgs(count)...)
		got := o.ids(t, w.s3)
		if kept := strings.TrimRight(was, "]\n"); !strings.HasPrefix(got, kept) || strings.Count(got, ",") != count-1 {
			t.Fatalf("S3's state has the resources %s, want one more than %s", got, was)
		}
	}
}

func (w *world) testOpenTofu(t *testing.T) {
	cluster := w.startBalancer(t)
	for _, s := range setups {
		t.Run(s.name, func(t *testing.T) {
			o := w.newTofu(t, cluster, s.bucket, s.name)
			o.testChanges(t, s, cluster)
			o.testLock(t, w.writer(s, cluster), cluster)
		})
	}
}

// testChanges lets another writer add a resource, and then re-create the state.
func (o *tofu) testChanges(t *testing.T, s setup, cluster string) {
	writer := o.world.writer(s, cluster)
	for _, recreate := range []bool{false, true} {
		was := o.ids(t, cluster)
		if recreate {
			remove(t, writer, o.bucket, o.key)
		}
		o.run(t, writer, applyArgs(2)...)
		awaitQuietSecond(t)
		want := o.ids(t, o.world.s3)
		if got := o.ids(t, cluster); got != want && (!s.mayBeOld() || got != was) {
			t.Fatalf("got %s\nwant %s\nwas %s", got, want, was)
		}
		if s.mayBeOld() {
			continue
		}
		o.run(t, cluster, applyArgs(2)...)
		if got := o.ids(t, o.world.s3); got != want {
			t.Fatalf("resources were created twice: %s, then %s", want, got)
		}
	}
}

// testLock checks that OpenTofu sees each new holder of the lock, and gets the lock once it is free.
func (o *tofu) testLock(t *testing.T, writer, cluster string) {
	lock := o.key + ".tflock"
	for _, holder := range []string{"first-holder", "second-holder"} {
		if err := put(t, writer, &s3.PutObjectInput{Bucket: &o.bucket, Key: &lock, IfNoneMatch: aws.String("*")},
			fmt.Sprintf(`{"ID": %q}`, holder)); err != nil {
			t.Fatal(err)
		}
		awaitQuietSecond(t)
		if _, err := o.try(t, cluster, applyArgs(3)...); err == nil || !strings.Contains(err.Error(), holder) {
			t.Errorf("want an error that names %s, got %v", holder, err)
		}
		remove(t, writer, o.bucket, lock)
	}
	awaitQuietSecond(t)
	o.run(t, cluster, applyArgs(3)...)
}

// testTensorStoreInTurns lets one program go straight and one through default nodes. They write the elements of one
// chunk in turn, and each reads the chunk first.
func (w *world) testTensorStoreInTurns(t *testing.T) {
	script, err := filepath.Abs("testdata/turns_tensorstore.py")
	testkit.Must(t, err)
	text, err := testkit.Output(w.command(t.Context(), t.TempDir(), "data-tools-tensorstore", "python", script,
		defaultBucket, w.s3, w.startBalancer(t)))
	testkit.Must(t, err)
	if got, want := strings.TrimSpace(text), "[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]"; got != want {
		t.Errorf("S3 has the array %s, want %s", got, want)
	}
}

// testCompareAndSwap checks that a client whose cached version is old loses one attempt at most.
func (w *world) testCompareAndSwap(t *testing.T) {
	cluster := w.startBalancer(t)
	for _, s := range setups {
		key := "compare-and-swap/" + s.name
		for _, text := range []string{"old", "new"} {
			testkit.Must(t, put(t, w.writer(s, cluster), &s3.PutObjectInput{Bucket: &s.bucket, Key: &key}, text))
			for range 2 * len(w.nodes) {
				get(t, cluster, s.bucket, key)
			}
		}
		awaitQuietSecond(t)
		swap := func() error {
			text, etag := get(t, cluster, s.bucket, key)
			return put(t, cluster, &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, IfMatch: etag}, text+", swapped")
		}
		err := swap()
		if refused, ok := errors.AsType[smithy.APIError](err); ok && refused.ErrorCode() == "PreconditionFailed" && s.mayBeOld() {
			err = swap()
		}
		if text, _ := get(t, w.s3, s.bucket, key); err != nil || text != "new, swapped" {
			t.Errorf("%s: S3 has %q: %v", s.name, text, err)
		}
	}
}

func put(t *testing.T, endpoint string, input *s3.PutObjectInput, text string) error {
	input.Body = strings.NewReader(text)
	_, err := client(endpoint).PutObject(t.Context(), input)
	return err
}

func get(t *testing.T, endpoint, bucket, key string) (text string, etag *string) {
	t.Helper()
	object, err := client(endpoint).GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	testkit.Must(t, err)
	defer object.Body.Close()
	body, err := io.ReadAll(object.Body)
	testkit.Must(t, err)
	return string(body), object.ETag
}

func remove(t *testing.T, endpoint, bucket, key string) {
	t.Helper()
	if _, err := client(endpoint).DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key}); err != nil {
		t.Fatal(err)
	}
}
