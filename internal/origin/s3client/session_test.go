package s3client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func directoryBucket(o *Options) { o.Bucket = "dir--euc1-az1--x-s3" }

func giveSession(w http.ResponseWriter, token string, lifetime time.Duration) {
	fmt.Fprintf(w, `<CreateSessionResult><Credentials><AccessKeyId>A</AccessKeyId><SecretAccessKey>S</SecretAccessKey>`+
		`<SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials></CreateSessionResult>`,
		token, time.Now().Add(lifetime).UTC().Format(time.RFC3339))
}

// outcomesOfReads describes how a GET and queries end, and what the check finds.
func outcomesOfReads(t *testing.T, c *Client) string {
	key := object.Key{Name: "k"}
	_, getErr := c.Get(within(t), object.Fetch{Key: key}, Call{})
	_, listErr := c.Query(within(t), object.Query{Operation: object.ListObjectsV2}, Call{})
	_, tagsErr := c.Query(within(t), object.Query{Operation: object.GetObjectTagging, Key: key}, Call{})
	return fmt.Sprint(getErr, listErr, tagsErr, c.Refused(), summary(c.Check(within(t))))
}

func TestErrorOfASessionMeansTheSameAsForAGet(t *testing.T) {
	all := []storeError{{403, "AccessDenied", "Access Denied"}, {503, "SlowDown", "Slow down"}, {500, "InternalError", "Try again"}}
	for _, known := range knownErrors {
		all = append(all, storeError{known.status, known.code, cmp.Or(known.message, "A message")})
	}
	for _, e := range all {
		endpoint := serving(t, e.handler())
		c := connect(t, endpoint, directoryBucket)
		got, want := outcomesOfReads(t, c), outcomesOfReads(t, connect(t, endpoint, nil))
		if got != want {
			t.Errorf("%v:\n got %s\nwant %s", e, got, want)
		}
		if _, err := c.Head(within(t), object.Key{Name: "k"}, Call{}); err == nil || !strings.HasPrefix(want, err.Error()) {
			t.Errorf("%v: got %v for a HEAD, want the first error of %s", e, err, want)
		}
	}
}

// The SDK would invent a code for such an error, and read all of its body.
func TestErrorWithoutACodeMeansTheSameWithASession(t *testing.T) {
	for _, status := range []int{400, 401, 403, 404, 409, 503} {
		for name, write := range map[string]func(http.ResponseWriter){
			"no body": func(http.ResponseWriter) {},
			"a page":  func(w http.ResponseWriter) { fmt.Fprint(w, "<html><body>Refused</body></html>") },
			"a body without an end": func(w http.ResponseWriter) {
				for err := error(nil); err == nil; {
					_, err = fmt.Fprint(w, strings.Repeat(" ", 1<<10))
				}
			},
		} {
			endpoint := serving(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Query().Has("session") {
					giveSession(w, "token", time.Hour)
					return
				}
				w.WriteHeader(status)
				if r.Method != http.MethodHead {
					write(w)
				}
			})
			got, want := outcomesOfReads(t, connect(t, endpoint, directoryBucket)), outcomesOfReads(t, connect(t, endpoint, nil))
			if got != want {
				t.Fatalf("%d with %s:\n got %s\nwant %s", status, name, got, want)
			}
		}
	}
}

func TestSessionWithoutCredentialsNamesThem(t *testing.T) {
	sts := serving(t, storeError{403, "AccessDenied", "no role"}.handler())
	withAWSFile(t, "[default]\nrole_arn = arn:aws:iam::1:role/r\nsource_profile = default\n"+
		"aws_access_key_id = A\naws_secret_access_key = S\n", "AWS_ENDPOINT_URL_STS="+sts)
	for _, bucket := range []func(*Options){directoryBucket, everyBucket} {
		c := connect(t, sts, func(o *Options) { bucket(o); o.AccessKey, o.SecretKey = "", "" })
		if got := c.Check(within(t)).Fault; got == nil || got.Symptom != "no credentials" || !strings.Contains(got.Detail, "no role") {
			t.Errorf("%s: got %+v, want missing credentials with the message of STS", c.view.Bucket, got)
		}
	}
}

func TestRenewalOfASessionOutlivesItsRequest(t *testing.T) {
	var created atomic.Int32
	var token atomic.Value
	requestEnded := make(chan struct{})
	c := connect(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !r.URL.Query().Has("session"):
			token.Store(r.Header.Get("X-Amz-S3session-Token"))
			w.Header().Set("Content-Length", "0")
		case created.Add(1) == 1:
			giveSession(w, "first", time.Minute) // the SDK renews a session in its last minute
		default:
			<-requestEnded
			giveSession(w, "second", time.Hour)
		}
	}), directoryBucket)
	head := func() {
		ctx, cancel := context.WithCancel(within(t))
		defer cancel()
		if _, err := c.Head(ctx, object.Key{Name: "k"}, Call{}); err != nil {
			t.Error(err)
		}
	}
	head()
	head()
	testkit.Until(t, "the renewal", func() bool { return created.Load() == 2 })
	close(requestEnded)
	testkit.Until(t, "the new session", func() bool { head(); return token.Load() == "second" })
	if got := created.Load(); got != 2 {
		t.Errorf("got %d sessions, want 2", got)
	}
}

func TestListsOfADirectoryBucketWithAPrefix(t *testing.T) {
	const (
		list   = "<ListBucketResult><Prefix>%s</Prefix><KeyCount>%d</KeyCount>%s</ListBucketResult>"
		folder = "<Contents><Key>team/</Key><Size>0</Size></Contents>"
		a, b   = "<Contents><Key>team/a</Key></Contents>", "<Contents><Key>team/b</Key></Contents>"
	)
	for _, contents := range []string{a + b, folder + a + b, b + folder + a, a + folder, folder, ""} {
		c := connect(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
			switch q := r.URL.Query(); {
			case q.Has("session"):
				giveSession(w, "token", time.Hour)
			case q.Has("start-after"):
				w.WriteHeader(http.StatusNotImplemented)
			default:
				fmt.Fprintf(w, list, q.Get("prefix"), strings.Count(contents, "<Key>"), contents)
			}
		}), func(o *Options) { directoryBucket(o); o.Prefix = "team/" })
		shown := strings.NewReplacer(folder, "", "team/", "").Replace(contents)
		want := fmt.Sprintf(list, "", strings.Count(shown, "<Key>"), shown)
		got, err := c.Query(within(t), object.Query{Operation: object.ListObjectsV2}, Call{})
		if err != nil {
			t.Fatal(err)
		}
		if string(got.Text) != want {
			t.Errorf("got %s, want %s", got.Text, want)
		}
	}
}

// TestSessionsThatFail uses a directory bucket whose sessions fail. The SDK creates them in its own
// goroutine, where a panic would end the process.
func TestSessionsThatFail(t *testing.T) {
	const session = `<CreateSessionResult><Credentials><AccessKeyId>A</AccessKeyId><SecretAccessKey>S</SecretAccessKey>` +
		`<SessionToken>T</SessionToken><Expiration>%s</Expiration></Credentials></CreateSessionResult>`
	for name, answer := range map[string]func(w http.ResponseWriter){
		"empty":  func(http.ResponseWriter) {},
		"no XML": func(w http.ResponseWriter) { fmt.Fprint(w, "hello") },
		"cut":    func(w http.ResponseWriter) { fmt.Fprint(w, session[:60]) },
		"without keys": func(w http.ResponseWriter) {
			fmt.Fprint(w, "<CreateSessionResult><Credentials/></CreateSessionResult>")
		},
		"another":       func(w http.ResponseWriter) { fmt.Fprint(w, "<ListBucketResult/>") },
		"no time":       func(w http.ResponseWriter) { fmt.Fprintf(w, session, "soon") },
		"ended":         func(w http.ResponseWriter) { fmt.Fprintf(w, session, "2001-01-01T00:00:00Z") },
		"refused":       func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) },
		"failed":        func(w http.ResponseWriter) { w.WriteHeader(http.StatusInternalServerError) },
		"redirected":    func(w http.ResponseWriter) { w.WriteHeader(http.StatusTemporaryRedirect) },
		"no content":    func(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent) },
		"no connection": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			s3 := newEverywhere(t)
			s3.session = answer
			client := s3.connect(t, func(o *Options) { o.Bucket = "dir--euc1-az1--x-s3" })
			key := object.Key{Name: "k"}
			_, headErr := client.Head(within(t), key, Call{})
			got, getErr := client.Get(within(t), object.Fetch{Key: key}, Call{})
			if getErr == nil {
				got.Body.Close()
			}
			_, queryErr := client.Query(within(t), object.Query{Operation: object.ListObjectsV2}, Call{})
			for _, err := range []error{headErr, getErr} {
				if name != "ended" && asOriginError(err) == nil {
					t.Errorf("got %v", err)
				}
			}
			failed(t, queryErr)
		})
	}
}
