package s3client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// storeError is an error response of a store.
type storeError struct {
	status        int
	code, message string
}

func (e storeError) handler() http.HandlerFunc { return s3test.Refusing(e.status, e.code, e.message) }

func (e storeError) origin() *object.OriginError {
	return &object.OriginError{Status: e.status, Code: e.code, Message: e.message}
}

var (
	spentCap    = storeError{403, "AccessDenied", "Cannot download file, download bandwidth or transaction (Class B) cap exceeded. See the"}
	revokedAtR2 = storeError{401, "Unauthorized", "Unauthorized"}
	regionAtR2  = storeError{400, "InvalidRegionName", "The region name 'eu-central-1' is not valid. Must be one of: wnam, auto"}
)

const oraclesRegion = "The secret key required to complete authentication could not be found. " +
	"The region must be specified if this is not the home region for the tenancy."

// knownErrors has at least one error for each row of the table, with the check's result.
var knownErrors = []struct {
	storeError
	allowsStale bool
	cause, cure string
}{
	{regionAtR2, true, "region", "set s3.region to auto"},
	{storeError{403, "SignatureDoesNotMatch", oraclesRegion}, true, "region", "set s3.region to the bucket's region"},
	{storeError{400, malformedHeader, "Authorization header malformed, unexpected scope: x"}, true, "region", "the s3_region"},
	{storeError{400, malformedHeader, "Credential is mal-formed"}, true, "credentials", "s3.access_key"},
	{storeError{400, "ExpiredToken", ""}, true, "credentials", "s3.access_key"},
	{storeError{403, "InvalidAccessKeyId", ""}, true, "credentials", "s3.access_key"},
	{storeError{403, "InvalidSecurity", ""}, true, "credentials", "s3.access_key"},
	{storeError{400, "InvalidToken", ""}, true, "credentials", "s3.access_key"},
	{storeError{403, "InvalidTokenId", ""}, true, "credentials", "s3.access_key"},
	{storeError{400, "InvalidSessionException", ""}, true, "credentials", "s3.access_key"},
	{storeError{400, "InvalidSignature", ""}, true, "credentials", "s3.access_key"},
	{storeError{400, "UnsupportedSignature", ""}, true, "credentials", "s3.access_key"},
	{storeError{403, "NotSignedUp", ""}, true, "credentials", "s3.access_key"},
	{storeError{403, "SignatureDoesNotMatch", ""}, true, "credentials", "s3.access_key"},
	{storeError{400, "TokenRefreshRequired", ""}, true, "credentials", "s3.access_key"},
	{storeError{404, "XAdminUserNotFound", ""}, true, "credentials", "s3.access_key"},
	{revokedAtR2, true, "credentials", "s3.access_key"},
	{storeError{403, "AccessDenied", "Forbidden: Invalid signature"}, true, "credentials", "s3.access_key"},
	{storeError{403, "AccessDenied", "Forbidden: No such key: GK1"}, true, "credentials", "s3.access_key"},
	{storeError{403, "AccessDenied", "Forbidden: Access key GK1 has expired"}, true, "credentials", "s3.access_key"},
	{storeError{400, "RequestExpired", ""}, true, "clock", "NTP"},
	{storeError{403, "RequestTimeTooSkewed", ""}, true, "clock", "NTP"},
	{spentCap, true, "cap", "download cap"},
	{storeError{403, "AccessDenied", "Forbidden: Garage does not support anonymous access yet"}, false, "credentials", "credentials"},
	{storeError{404, "NoSuchBucket", ""}, false, "bucket", "correct s3.bucket"},
	{storeError{400, "InvalidBucketName", ""}, false, "bucket", "correct s3.bucket"},
	{storeError{403, "AllAccessDisabled", ""}, false, "bucket", "disabled or suspended"},
	{storeError{403, "AccountProblem", ""}, false, "account", "disabled or suspended"},
	{storeError{403, "UserSuspended", ""}, false, "account", "disabled or suspended"},
	{storeError{403, "SecondLevelDomainForbidden", ""}, false, "endpoint", "set s3.path_style to false"},
	{storeError{403, "PathStyleDomainForbidden", ""}, false, "endpoint", "set s3.path_style to false"},
}

func anonymous(o *Options) { o.Anonymous, o.AccessKey, o.SecretKey = true, "", "" }

func everyBucket(o *Options) { o.Name, o.Bucket = object.Every, object.Every }

// wantRead checks that a GET's error is either the node's failure, which allows stale copies, or the store's own error.
func wantRead(t *testing.T, c *Client, e storeError, allowsStale bool) {
	t.Helper()
	_, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	want := map[bool]int{true: http.StatusBadGateway, false: e.status}[allowsStale]
	if got := asOriginError(err); got == nil || got.Status != want || errors.Is(err, ErrCredentials) != allowsStale {
		t.Errorf("%v: got %v, want status %d", e, err, want)
	}
	if isRefused := c.Refused() != ""; isRefused != allowsStale {
		t.Errorf("%v: got refused: %t, want %t", e, isRefused, allowsStale)
	}
}

func TestOnlyRefusalsOfTheNodeAllowStaleCopies(t *testing.T) {
	untested := map[*meaning]bool{}
	for i := range meanings {
		untested[&meanings[i]] = true
	}
	for _, c := range knownErrors {
		client := connect(t, serving(t, c.handler()), nil)
		delete(untested, client.standing.advisor.meaningOf(c.origin()))
		wantRead(t, client, c.storeError, c.allowsStale)
		if len(client.standing.doubts) == 0 {
			t.Errorf("%v: got no request for a check, want one", c.storeError)
		}
		found := client.Check(within(t))
		if got := summary(found); !strings.HasPrefix(got, c.cause+": "+c.code+": ") || !strings.Contains(got, c.cure) {
			t.Errorf("%v: got %q from the check, want %s and %q", c.storeError, got, c.cause, c.cure)
		}
		client.standing.checked(found)
		if client.Fault() == nil || (client.Refused() != "") != c.allowsStale {
			t.Errorf("%v: got the fault %v and the refusal %q after the check", c.storeError, client.Fault(), client.Refused())
		}
	}
	for m := range untested {
		t.Errorf("the row %+v has no test", *m)
	}
}

// A client chooses the key that a message quotes, so no text in a message may turn a denial into a refusal of the node.
func TestSimilarErrorsDoNotMatch(t *testing.T) {
	signed := advisor{&Options{}}
	for _, c := range knownErrors {
		row := signed.meaningOf(c.origin())
		similar := []storeError{
			{c.status, c.code + "Exception", c.message},
			{c.status, "", c.message},
			{403, "AccessDenied", c.code},
			{403, "AccessDenied", "not authorized to read b/" + c.code + ": " + c.message},
			{403, "AccessDenied", "not authorized to read b/\n" + c.message},
			{404, "NoSuchKey", c.message},
		}
		for _, e := range similar {
			if got := signed.meaningOf(e.origin()); got != nil {
				t.Errorf("%v: got the row %+v, want none", e, *got)
			}
		}
		if quoted := (storeError{c.status, c.code, "key " + c.message}); row.message != nil && signed.meaningOf(quoted.origin()) == row {
			t.Errorf("%v: got the row of the quoted message, want another or none", quoted)
		}
	}
	for _, e := range []storeError{
		{403, "Unauthorized", ""},
		{401, "UnauthorizedAccess", "bucket is not authorized"},
		{401, "", ""},
		{401, "Unauthorized", "This object has been withdrawn."},
		{401, "Unauthorized", "Unauthorized access to this object"},
		{403, "InvalidRegionName", ""},
		{403, "AccessDenied", "Cannot upload files, storage cap exceeded."},
		{403, "AccessDenied", "Forbidden: Operation is not allowed for this key."},
	} {
		wantRead(t, connect(t, serving(t, e.handler()), nil), e, false)
	}
}

func TestErrorsOfProvidersDependOnTheOrigin(t *testing.T) {
	for _, e := range []storeError{revokedAtR2, regionAtR2, spentCap, {403, "AccessDenied", "Forbidden: Invalid signature"}} {
		url := serving(t, e.handler())
		wantRead(t, connect(t, url, anonymous), e, e == spentCap)
		wantRead(t, connect(t, url, webServer), e, false)
		if got := (advisor{&Options{Dialect: struct{ Dialect }{}}}).meaningOf(e.origin()); got != nil {
			t.Errorf("%v: got the row %+v for a dialect, want none", e, *got)
		}
	}
}

func TestRefusalsOfAClientsCredentialsStayDenials(t *testing.T) {
	for _, c := range knownErrors {
		url := serving(t, c.handler())
		client := connect(t, url, nil)
		_, err := client.Permit(within(t), &object.Write{
			Method: http.MethodGet, Key: object.Key{Name: "k"},
			Signed: &object.Signed{Host: strings.TrimPrefix(url, "http://"), Path: "/b/k"},
		}, Call{})
		if got := asOriginError(err); got == nil || got.Status != c.status || got.Code != c.code || client.Fault() != nil {
			t.Errorf("%v: got %v and the fault %v, want the store's error and no fault", c.storeError, err, client.Fault())
		}
	}
}

// B2 still answers HeadBucket when the cap is spent, and its error for a HEAD has no message.
func TestASpentCapLastsUntilAReadWorks(t *testing.T) {
	for _, change := range []func(*Options){nil, anonymous} {
		client := connect(t, serving(t, atPath("/b", answering(200, "", ""), spentCap.handler())), change)
		wantRead(t, client, spentCap, true)
		client.standing.checked(client.Check(within(t)))
		if f := client.Fault(); f == nil || f.Cause != SpentCap {
			t.Errorf("got the fault %v after a check, want the cap", f)
		}
		if _, err := client.Head(within(t), object.Key{Name: "k"}, Call{}); !errors.Is(err, ErrCredentials) {
			t.Errorf("got %v for a HEAD, want the node's failure", err)
		}
	}
}

func TestBucketsAreListedAgainWithoutMaxBuckets(t *testing.T) {
	for _, c := range []struct {
		storeError
		isOnlyForTheParameter bool
		wantRequests          int32
	}{
		{storeError{501, "NotImplemented", ""}, true, 2},
		{storeError{400, "InvalidArgument", ""}, true, 2},
		{storeError{400, "InvalidArgument", ""}, false, 2},
		{storeError{403, "AccessDenied", ""}, false, 1},
		{storeError{503, "SlowDown", ""}, false, 1},
		{regionAtR2, false, 1},
		{revokedAtR2, false, 1},
	} {
		var requests atomic.Int32
		client := connect(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if r.URL.Query().Has("max-buckets") || !c.isOnlyForTheParameter {
				c.handler()(w, r)
				return
			}
			fmt.Fprint(w, bucketPage("first", ""))
		}), everyBucket)
		names, err := client.Buckets(within(t))
		if slices.Equal(names, []string{"first"}) != c.isOnlyForTheParameter || requests.Load() != c.wantRequests {
			t.Errorf("%+v: got %q and %v after %d requests", c, names, err, requests.Load())
		}
		if want := c.storeError == regionAtR2 || c.storeError == revokedAtR2; errors.Is(err, ErrCredentials) != want {
			t.Errorf("%+v: got %v, want a refusal of the node: %t", c, err, want)
		}
		if got := summary(client.Check(within(t))); (got == "ok") != c.isOnlyForTheParameter {
			t.Errorf("%+v: got %q from the check", c, got)
		}
	}
}
