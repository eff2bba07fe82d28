package sigv4_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

// The credentials in AWS's examples.
const (
	exampleKey    = "AKIAIOSFODNN7EXAMPLE"
	exampleSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
	emptyHash     = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

var exampleTime = time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)

func newSigV4(t *testing.T, at time.Time) *sigv4.Verifier {
	t.Helper()
	s, err := sigv4.New([]sigv4.Key{
		{AccessKey: exampleKey, Secret: exampleSecret, Subject: "ann"},
		{AccessKey: "AKIDOTHER", Secret: "another secret of enough bytes"},
	}, func() time.Time { return at })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// exampleRequest returns an example request of S3's documentation ("Examples: Signature
// Calculations").
func exampleRequest(target, signedHeaders, signature string, more ...string) *auth.Request {
	header := http.Header{"X-Amz-Date": {"20130524T000000Z"}, "X-Amz-Content-Sha256": {emptyHash}}
	for i := 0; i < len(more); i += 2 {
		header.Add(more[i], more[i+1])
	}
	header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+exampleKey+
		"/20130524/us-east-1/s3/aws4_request,SignedHeaders="+signedHeaders+",Signature="+signature)
	return &auth.Request{Method: "GET", Target: target, Host: "examplebucket.s3.amazonaws.com", Header: header}
}

const examplePresigned = "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&" +
	"X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request" +
	"&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host" +
	"&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"

// TestS3SignatureExamples accepts the examples of the S3 API reference.
func TestS3SignatureExamples(t *testing.T) {
	const usual = "host;x-amz-content-sha256;x-amz-date"
	s := newSigV4(t, exampleTime)
	for _, r := range []*auth.Request{
		exampleRequest("/test.txt", "host;range;x-amz-content-sha256;x-amz-date",
			"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41", "Range", "bytes=0-9"),
		exampleRequest("/?lifecycle", usual, "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
		exampleRequest("/?max-keys=2&prefix=J", usual, "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"),
		{Method: "GET", Target: examplePresigned, Host: "examplebucket.s3.amazonaws.com", Header: http.Header{}},
		{Method: "GET", Target: "https://examplebucket.s3.amazonaws.com" + examplePresigned, Host: "proxy", Header: http.Header{}},
	} {
		who, err := s.Identify(t.Context(), r)
		if err != nil || who == nil || who.Scheme != "sigv4" || who.Subject != "ann" {
			t.Errorf("%s: %+v, %v", r.Target, who, err)
		}
	}
}

// TestAWSSignatureSuite runs the vectors of AWS's test suite for Signature Version 4 that apply
// to requests a gateway can receive.
func TestAWSSignatureSuite(t *testing.T) {
	for _, c := range []struct {
		name, target, signature string
		header                  []string // the values of My-Header1
	}{
		{"get-vanilla", "/", "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31", nil},
		{
			"get-header-key-duplicate", "/", "c9d5ea9f3f72853aea855b47ea873832890dbdd183b4468f858259531a5138ea",
			[]string{"value2", "value2", "value1"},
		},
		{
			"get-header-value-order", "/", "08c7e5a9acfcfeb3ab6b2185e75ce8b1deb5e634ec47601a50643f830c755c01",
			[]string{"value4", "value1", "value3", "value2"},
		},
		{
			"get-unreserved", "/-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz",
			"07ef7494c76fa4850883e2b006601f940f8a34d404d0cfa977f52a65bbf5f24f", nil,
		},
		{"get-utf8", "/\u1234", "8318018e0b0f223aa2bbf98705b62bb787dc9c0e678f255a891fd03141be5d85", nil},
		{"get-vanilla-empty-query-key", "/?Param1=value1", "a67d582fa61cc504c4bae71f336f98b97f1ea3c7a6bfe1b6e45aec72011b9aeb", nil},
		{
			"get-vanilla-query-order-key-case", "/?Param2=value2&Param1=value1",
			"b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500", nil,
		},
		{
			"get-vanilla-query-unreserved", "/?-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz=" +
				"-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz",
			"9c3e54bfcdf0b19771a7f523ee5669cdf59bc7cc0884027167c21bb143a40197", nil,
		},
		{"get-vanilla-utf8-query", "/?\u1234=bar", "2cdec8eed098649ff3a119c94853b13c643bcf08f8b0a1d91e12c9027818dd04", nil},
	} {
		r := &auth.Request{
			Method: "GET", Target: c.target, Host: "example.amazonaws.com", Header: http.Header{"X-Amz-Date": {"20150830T123600Z"}},
		}
		signed := "host;x-amz-date"
		if c.header != nil {
			r.Header.(http.Header)["My-Header1"], signed = c.header, "host;my-header1;x-amz-date"
		}
		got, err := sigv4.SuiteSignature(r, "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "20150830T123600Z", signed)
		if err != nil || got != c.signature {
			t.Errorf("%s: %s, %v", c.name, got, err)
		}
	}
}

// TestInvalidSignedRequests makes one change at a time to a valid request. S3 refuses each of
// them.
func TestInvalidSignedRequests(t *testing.T) {
	good := func() *auth.Request {
		return exampleRequest("/?max-keys=2&prefix=J", "host;x-amz-content-sha256;x-amz-date",
			"34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")
	}
	s := newSigV4(t, exampleTime)
	if why := authtest.Refused(t, s, good()); why != "" {
		t.Fatal(why)
	}
	replace := func(old, new string) func(*auth.Request, http.Header) {
		return func(_ *auth.Request, h http.Header) {
			if !strings.Contains(h.Get("Authorization"), old) {
				t.Errorf("nothing to replace: %s", old)
			}
			h.Set("Authorization", strings.Replace(h.Get("Authorization"), old, new, 1))
		}
	}
	for name, c := range map[string]struct {
		change func(*auth.Request, http.Header)
		reason string
	}{
		"no signature at all": {func(_ *auth.Request, h http.Header) { h.Del("Authorization") }, "no credentials"},
		"a bearer token":      {func(_ *auth.Request, h http.Header) { h.Set("Authorization", "Bearer x") }, "no credentials"},
		"SigV2": {func(_ *auth.Request, h http.Header) {
			h.Set("Authorization", "AWS AKID:c2ln")
		}, sigv4.Unsupported},
		"SigV4A": {replace("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256"), sigv4.Unsupported},
		"nothing after the algorithm": {func(_ *auth.Request, h http.Header) {
			h.Set("Authorization", "AWS4-HMAC-SHA256")
		}, authn.BadRequestSignature},
		"two Authorizations":         {func(_ *auth.Request, h http.Header) { h.Add("Authorization", "Bearer x") }, auth.TwoCredentials},
		"and a presigned URL":        {func(r *auth.Request, _ http.Header) { r.Target += "&X-Amz-Signature=0" }, auth.TwoCredentials},
		"a session token":            {func(_ *auth.Request, h http.Header) { h.Set("X-Amz-Security-Token", "t") }, sigv4.Unsupported},
		"an unknown key":             {replace(exampleKey, "AKIDNOBODY"), authn.UnknownKey},
		"another's key":              {replace(exampleKey, "AKIDOTHER"), authn.BadSignature},
		"another service":            {replace("/s3/", "/sts/"), authn.BadRequestSignature},
		"another terminator":         {replace("aws4_request", "aws5_request"), authn.BadRequestSignature},
		"another region":             {replace("us-east-1", "us-east-2"), authn.BadSignature},
		"no region":                  {replace("us-east-1", ""), authn.BadRequestSignature},
		"another day":                {replace("/20130524/", "/20130523/"), authn.BadRequestSignature},
		"a longer scope":             {replace("/s3/", "/s3/s3/"), authn.BadRequestSignature},
		"host not signed":            {replace("host;", ""), authn.BadRequestSignature},
		"date not signed":            {replace(";x-amz-date", ""), authn.BadRequestSignature},
		"upper case":                 {replace("host;", "Host;"), authn.BadRequestSignature},
		"not sorted":                 {replace("host;x-amz-content-sha256;", "x-amz-content-sha256;host;"), authn.BadRequestSignature},
		"host twice":                 {replace("host;", "host;host;"), authn.BadRequestSignature},
		"a header that is not there": {replace("host;", "host;range;"), authn.BadRequestSignature},
		"an unsigned x-amz header":   {func(_ *auth.Request, h http.Header) { h.Set("X-Amz-Meta-A", "b") }, authn.BadRequestSignature},
		"a field twice":              {replace("SignedHeaders=", "SignedHeaders=host,SignedHeaders="), authn.BadRequestSignature},
		"a field more":               {replace("SignedHeaders=", "Extra=x,SignedHeaders="), authn.BadRequestSignature},
		"no signature": {
			replace("Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7", "Signature="), authn.BadRequestSignature,
		},
		"upper case hex":      {replace("Signature=34b4", "Signature=34B4"), authn.BadSignature},
		"a shorter signature": {replace("dc6f7", "dc6f"), authn.BadSignature},
		"no date":             {func(_ *auth.Request, h http.Header) { h.Del("X-Amz-Date") }, authn.BadRequestSignature},
		"two dates": {func(_ *auth.Request, h http.Header) {
			h.Add("X-Amz-Date", "20130524T000000Z")
		}, authn.BadRequestSignature},
		"a finer date": {func(_ *auth.Request, h http.Header) {
			h.Set("X-Amz-Date", "20130524T000000.5Z")
		}, authn.BadRequestSignature},
		"no hash": {func(_ *auth.Request, h http.Header) { h.Del("X-Amz-Content-Sha256") }, authn.BadRequestSignature},
		"another hash": {func(_ *auth.Request, h http.Header) {
			h.Set("X-Amz-Content-Sha256", strings.Repeat("0", 64))
		}, authn.BadSignature},
		"another constant": {func(_ *auth.Request, h http.Header) {
			h.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		}, authn.BadSignature},
		"an unknown constant": {func(_ *auth.Request, h http.Header) {
			h.Set("X-Amz-Content-Sha256", "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD")
		}, authn.BadRequestSignature},
		"HEAD":               {func(r *auth.Request, _ http.Header) { r.Method = "HEAD" }, authn.BadSignature},
		"another host":       {func(r *auth.Request, _ http.Header) { r.Host = "other.s3.amazonaws.com" }, authn.BadSignature},
		"a port":             {func(r *auth.Request, _ http.Header) { r.Host += ":80" }, authn.BadSignature},
		"another path":       {func(r *auth.Request, _ http.Header) { r.Target = "/o" + r.Target[1:] }, authn.BadSignature},
		"one parameter more": {func(r *auth.Request, _ http.Header) { r.Target += "&x" }, authn.BadSignature},
		"an invalid escape":  {func(r *auth.Request, _ http.Header) { r.Target += "&x=%zz" }, authn.BadRequestSignature},
		"a version":          {func(r *auth.Request, _ http.Header) { r.Target += "&versionId=3" }, authn.BadSignature},
		"an override":        {func(r *auth.Request, _ http.Header) { r.Target += "&response-content-type=text/html" }, authn.BadSignature},
	} {
		r := good()
		c.change(r, r.Header.(http.Header))
		if why := authtest.Refused(t, s, r); why != c.reason {
			t.Errorf("%s: refused for %q, want %q", name, why, c.reason)
		}
	}
}

// TestSignatureDate uses Date, in both of its formats, if X-Amz-Date is missing.
func TestSignatureDate(t *testing.T) {
	for _, value := range []string{"Fri, 24 May 2013 00:00:00 GMT", "Fri, 24 May 2013 00:00:00 -0000", "20130524T000000Z"} {
		r := &auth.Request{
			Method: "GET", Target: "/b/o", Host: "h", Header: http.Header{"Date": {value}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}},
		}
		signature := signByHand(r, "date;host;x-amz-content-sha256", "/b/o", "", "UNSIGNED-PAYLOAD")
		r.Header.(http.Header).Set("Authorization", "AWS4-HMAC-SHA256 Credential="+exampleKey+
			"/20130524/eu/s3/aws4_request, SignedHeaders=date;host;x-amz-content-sha256, Signature="+signature)
		if why := authtest.Refused(t, newSigV4(t, exampleTime), r); why != "" {
			t.Errorf("%s: %s", value, why)
		}
		if why := authtest.Refused(t, newSigV4(t, exampleTime.Add(time.Hour)), r); why != sigv4.Skewed {
			t.Errorf("%s, an hour later: %s", value, why)
		}
	}
}

// TestSignatureValidity checks when signatures are valid: in a header, for as long as clocks
// may differ; in a URL, from its date until it expires.
func TestSignatureValidity(t *testing.T) {
	header := exampleRequest("/?lifecycle", "host;x-amz-content-sha256;x-amz-date",
		"fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543")
	presigned := &auth.Request{Method: "GET", Target: examplePresigned, Host: "examplebucket.s3.amazonaws.com", Header: http.Header{}}
	const skew = 15 * time.Minute
	for _, c := range []struct {
		after             time.Duration
		header, presigned string
	}{
		{-skew - time.Second, sigv4.Skewed, sigv4.Skewed},
		{-skew, "", ""},
		{0, "", ""},
		{skew, "", ""},
		{skew + time.Second, sigv4.Skewed, ""},
		{24*time.Hour - time.Second, sigv4.Skewed, ""},
		{24 * time.Hour, sigv4.Skewed, authn.Expired},
	} {
		s := newSigV4(t, exampleTime.Add(c.after))
		if why := authtest.Refused(t, s, header); why != c.header {
			t.Errorf("header, after %v: %q, want %q", c.after, why, c.header)
		}
		if why := authtest.Refused(t, s, presigned); why != c.presigned {
			t.Errorf("presigned, after %v: %q, want %q", c.after, why, c.presigned)
		}
	}
}

// TestInvalidPresignedURLs makes one change at a time to a valid URL. S3 refuses each of them.
func TestInvalidPresignedURLs(t *testing.T) {
	for name, c := range map[string]struct{ old, new, reason string }{
		"another path":          {"/test.txt", "/text.txt", authn.BadSignature},
		"another signature":     {"Signature=aeee", "Signature=aeef", authn.BadSignature},
		"a later expiry":        {"86400", "86401", authn.BadSignature},
		"expiry 0":              {"86400", "0", authn.BadRequestSignature},
		"negative expiry":       {"86400", "-1", authn.BadRequestSignature},
		"more than a week":      {"86400", "604801", authn.BadRequestSignature},
		"expiry overflows":      {"86400", "99999999999999999999", authn.BadRequestSignature},
		"expiry in words":       {"86400", "1d", authn.BadRequestSignature},
		"empty expiry":          {"86400", "", authn.BadRequestSignature},
		"expiry missing":        {"&X-Amz-Expires=86400", "", authn.BadRequestSignature},
		"expiry twice":          {"&X-Amz-Expires=86400", "&X-Amz-Expires=86400&X-Amz-Expires=86400", authn.BadRequestSignature},
		"another date":          {"20130524T000000Z", "20130524T000001Z", authn.BadSignature},
		"another day":           {"20130524T000000Z", "20130523T235959Z", authn.BadRequestSignature},
		"an unknown key":        {"EXAMPLE%2F", "NOBODY%2F", authn.UnknownKey},
		"SigV4A":                {"AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256", sigv4.Unsupported},
		"SigV2":                 {"X-Amz-Algorithm=AWS4-HMAC-SHA256", "AWSAccessKeyId=AKID&Signature=x&Expires=1", sigv4.Unsupported},
		"a session token":       {"&X-Amz-Date", "&X-Amz-Security-Token=t&X-Amz-Date", sigv4.Unsupported},
		"other headers":         {"SignedHeaders=host", "SignedHeaders=host%3Brange", authn.BadRequestSignature},
		"no host":               {"SignedHeaders=host", "SignedHeaders=range", authn.BadRequestSignature},
		"a line break":          {"SignedHeaders=host", "SignedHeaders=host%0Ax:y", authn.BadRequestSignature},
		"one parameter more":    {"&X-Amz-Date", "&x=y&X-Amz-Date", authn.BadSignature},
		"a version":             {"&X-Amz-Date", "&versionId=1&X-Amz-Date", authn.BadSignature},
		"an override":           {"&X-Amz-Date", "&response-content-type=text/html&X-Amz-Date", authn.BadSignature},
		"a hash":                {"&X-Amz-Date", "&X-Amz-Content-Sha256=UNSIGNED-PAYLOAD&X-Amz-Date", authn.BadSignature},
		"other spelling":        {"X-Amz-Signature", "x-amz-signature", authn.BadRequestSignature},
		"the signature alone":   {examplePresigned, "/test.txt?X-Amz-Signature=x", authn.BadRequestSignature},
		"the key alone, hidden": {examplePresigned, "/test.txt?X%2DAmz-Credential=x", authn.BadRequestSignature},
	} {
		if !strings.Contains(examplePresigned, c.old) {
			t.Errorf("%s: nothing to replace", name)
		}
		r := &auth.Request{
			Method: "GET", Target: strings.ReplaceAll(examplePresigned, c.old, c.new),
			Host: "examplebucket.s3.amazonaws.com", Header: http.Header{},
		}
		if why := authtest.Refused(t, newSigV4(t, exampleTime.Add(time.Minute)), r); why != c.reason {
			t.Errorf("%s: refused for %q, want %q", name, why, c.reason)
		}
	}
	head := &auth.Request{Method: "HEAD", Target: examplePresigned, Host: "examplebucket.s3.amazonaws.com", Header: http.Header{}}
	if why := authtest.Refused(t, newSigV4(t, exampleTime), head); why != authn.BadSignature {
		t.Errorf("HEAD: %s", why)
	}
	head.Method = "GET"
	head.Header.(http.Header).Set("X-Amz-Security-Token", "t")
	if why := authtest.Refused(t, newSigV4(t, exampleTime), head); why != sigv4.Unsupported {
		t.Errorf("a session token: %s", why)
	}
}

func TestInvalidSigV4Keys(t *testing.T) {
	for name, keys := range map[string][]sigv4.Key{
		"no access key": {{Secret: "s"}},
		"no secret":     {{AccessKey: "a"}},
		"one twice":     {{AccessKey: "a", Secret: "s"}, {AccessKey: "a", Secret: "t"}},
	} {
		if _, err := sigv4.New(keys, nil); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// rawHeader is a header as the HTTP/1 front keeps it: it takes names in any case, and lists them without allocating.
type rawHeader struct {
	names  []string
	fields http.Header
}

func (h *rawHeader) RawNames() []string { return h.names }

func (h *rawHeader) Values(name string) []string {
	for _, own := range h.names {
		if strings.EqualFold(own, name) {
			return h.fields[own]
		}
	}
	return nil
}

func TestVerifyingDoesNotAllocate(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("with the race detector, pools drop what is put into them")
	}
	s, ctx := newSigV4(t, exampleTime), t.Context()
	r := exampleRequest("/test.txt", "host;range;x-amz-content-sha256;x-amz-date",
		"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41", "Range", "bytes=0-9")
	fields := r.Header.(http.Header)
	r.Header = &rawHeader{slices.Collect(maps.Keys(fields)), fields}
	allocations := testing.AllocsPerRun(100, func() {
		if who, err := s.Identify(ctx, r); who == nil {
			t.Fatalf("refused: %v", err)
		}
	})
	if allocations != 0 {
		t.Errorf("%.0f allocations", allocations)
	}
}

// mc watch repeats a parameter, and does not sort its values before it signs.
func TestRepeatedParametersMayBeSignedAsSent(t *testing.T) {
	const headers = "host;x-amz-content-sha256;x-amz-date"
	s := newSigV4(t, exampleTime)
	for _, c := range []struct {
		sent, signed string
		valid        bool
	}{
		{"p=1&e=b&e=c&e=a", "e=a&e=b&e=c&p=1", true},
		{"p=1&e=b&e=c&e=a", "e=b&e=c&e=a&p=1", true},
		{"p=1&e=c&e=b&e=a", "e=b&e=c&e=a&p=1", false},
		{"p=1&e=b&e=c&e=a&e=d", "e=b&e=c&e=a&p=1", false},
		{"p=2&e=b&e=c&e=a", "e=b&e=c&e=a&p=1", false},
	} {
		r := exampleRequest("/b?"+c.sent, headers, "")
		signature := signByHand(r, headers, "/b", c.signed, emptyHash)
		r.Header.(http.Header).Set("Authorization",
			"AWS4-HMAC-SHA256 Credential="+exampleKey+"/20130524/eu/s3/aws4_request,SignedHeaders="+headers+",Signature="+signature)
		if who, err := s.Identify(t.Context(), r); (who != nil && err == nil) != c.valid {
			t.Errorf("%s, signed as %s: %+v, %v", c.sent, c.signed, who, err)
		}
	}
}

func TestATabInMetadataMayBeSignedAsASpace(t *testing.T) {
	for _, c := range []struct {
		field, signed, sent string
		want                bool
	}{
		{"x-amz-meta-a", "a\tb", "a\tb", true},
		{"x-amz-meta-a", "a b", "a\tb", true},
		{"x-amz-meta-a", "a b c", "a \t\t b\tc\t", true},
		{"content-disposition", "inline; a=b", "inline;\ta=b", true},
		{"x-amz-meta-a", "a\tb", "a b", false},
		{"x-amz-meta-a", "ab", "a\tb", false},
		{"x-amz-meta-a", "a b", "a\tc", false},
		{"x-amz-copy-source", "b/a b", "b/a\tb", false},
	} {
		names := []string{"host", "x-amz-content-sha256", "x-amz-date", c.field}
		slices.Sort(names)
		signedHeaders := strings.Join(names, ";")
		r := exampleRequest("/k", "", "", c.field, c.signed)
		r.Header.(http.Header).Set("Authorization", "AWS4-HMAC-SHA256 Credential="+exampleKey+"/20130524/eu/s3/aws4_request,"+
			"SignedHeaders="+signedHeaders+",Signature="+signByHand(r, signedHeaders, "/k", "", emptyHash))
		r.Header.(http.Header).Set(c.field, c.sent)
		if _, err := newSigV4(t, exampleTime).Identify(t.Context(), r); (err == nil) != c.want {
			t.Errorf("%s signed as %q and sent as %q: got %v, want accepted: %t", c.field, c.signed, c.sent, err, c.want)
		}
	}
}

// net/http removes Expect from HTTP/2 requests, and so do some proxies. No other signed header may be missing.
func TestASignedExpectMayBeRemoved(t *testing.T) {
	for _, c := range []struct {
		field, signed string
		want          bool
	}{
		{"expect", "100-continue", true},
		{"expect", "other", false},
		{"expect", "", false},
		{"expires", "100-continue", false},
	} {
		signedHeaders := c.field + ";host;x-amz-content-sha256;x-amz-date"
		r := exampleRequest("/k", "", "", c.field, c.signed)
		r.Header.(http.Header).Set("Authorization", "AWS4-HMAC-SHA256 Credential="+exampleKey+"/20130524/eu/s3/aws4_request,"+
			"SignedHeaders="+signedHeaders+",Signature="+signByHand(r, signedHeaders, "/k", "", emptyHash))
		r.Header.(http.Header).Del(c.field)
		if _, err := newSigV4(t, exampleTime).Identify(t.Context(), r); (err == nil) != c.want {
			t.Errorf("%s signed as %q and removed: got %v, want accepted: %t", c.field, c.signed, err, c.want)
		}
	}
}
