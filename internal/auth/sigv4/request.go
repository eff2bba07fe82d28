package sigv4

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/textproto"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/auth/authn"
)

const (
	algorithmSigV4 = "AWS4-HMAC-SHA256"
	paramSignature = "X-Amz-Signature"

	unsignedPayload = "UNSIGNED-PAYLOAD"
	amzTime         = "20060102T150405Z"
	maxExpires      = 7 * 24 * 3600 // seconds
)

// signedRequest contains the parsed signature, and the parts of the request that it covers.
type signedRequest struct {
	accessKey, date, region, service string // the credential and its scope
	signedHeaders                    string
	given                            string // the signature in the request
	timestamp                        string
	at                               time.Time
	expires                          time.Duration // of a presigned URL; 0 for a signature in the header
	payload                          string        // the hash, or a constant in its place

	host          string
	path, rawPath string
	query         string // canonical
	presigned     bool
	tabsAsSpaces  bool   // the canonical request has a space for each tab in metadata
	textV2        string // what Signature Version 2 has signed; "" for Version 4
	// sessions says that a session token is allowed.
	sessions bool
	tokens   []string // the session tokens in the header and the query
}

// proofsInQuery are the parameters of AWS signatures, in lower case.
var proofsInQuery = []string{
	"x-amz-algorithm", "x-amz-credential", "x-amz-signature", "x-amz-security-token", "awsaccesskeyid",
}

// SignedForAWS reports whether a request has an AWS signature, valid or not.
func SignedForAWS(target string, h authn.Header) bool {
	for _, value := range h.Values("Authorization") {
		if strings.HasPrefix(value, "AWS") {
			return true
		}
	}
	return IsPresigned(target)
}

// IsPresigned reports whether a request's query has an AWS signature, valid or not. A request that also has one in its
// header is refused, so the signature of an accepted request is in the header exactly if this is false.
func IsPresigned(target string) bool {
	_, query, ok := strings.Cut(target, "?")
	return ok && authn.HasParameter(query, proofsInQuery...)
}

// readSigned parses the signature of a client with a key of the node. It returns nil for a request without an AWS
// signature.
func readSigned(r *authn.Request) (*signedRequest, error) { return parseSigned(r, false) }

// parseSigned is readSigned, and also accepts session tokens if sessions is true.
func parseSigned(r *authn.Request, sessions bool) (*signedRequest, error) {
	q := &signedRequest{sessions: sessions}
	if isSigned, err := q.parse(r); !isSigned || err != nil {
		return nil, err
	}
	return q, nil
}

// parse fills q. It allocates nothing for a usual read with the signature in its header.
func (q *signedRequest) parse(r *authn.Request) (isSigned bool, err error) {
	authority, rawPath, query := authn.SplitTarget(r.Target)
	inHeader, err := signatureHeader(r.Header.Values("Authorization"))
	q.presigned = authn.HasParameter(query, proofsInQuery...)
	switch {
	case err != nil, inHeader == "" && !q.presigned:
		return false, err
	case inHeader != "" && q.presigned:
		return false, &authn.Denied{Reason: authn.TwoCredentials}
	}
	if q.tokens = r.Header.Values("X-Amz-Security-Token"); !q.sessions && len(q.tokens) > 0 {
		return false, sessionToken()
	}
	q.host = cmp.Or(authority, r.Host)
	parameters, err := q.readTarget(rawPath, query, r.PlusIsSpace)
	switch {
	case err != nil:
	case q.presigned:
		err = q.readQuery(r, parameters)
	default:
		err = q.readHeader(r, inHeader)
	}
	if err != nil {
		return false, q.malformed(err)
	}
	return true, nil
}

// readTarget sets the path and the canonical query. It returns the parameters of a presigned URL.
func (q *signedRequest) readTarget(rawPath, query string, plusIsSpace bool) (parameters []authn.Parameter, err error) {
	if q.rawPath, q.query = rawPath, query; q.presigned || !isCanonical(query) {
		if parameters, err = authn.ParseParameters(query); err != nil {
			return nil, err
		}
		q.query = canonicalQuery(parameters)
	}
	if plusIsSpace {
		rawPath = strings.ReplaceAll(rawPath, "+", " ")
	}
	if q.path, err = url.PathUnescape(rawPath); err != nil {
		return nil, authn.ErrEncoding
	}
	return parameters, nil
}

func (q *signedRequest) malformed(err error) error {
	if denied, ok := errors.AsType[*authn.Denied](err); ok {
		return denied
	}
	told := authn.BrokenHeader
	if q.presigned {
		told = authn.BrokenQuery
	}
	return &authn.Denied{Reason: authn.BadRequestSignature, Err: err, Told: told}
}

func sessionToken() error {
	return &authn.Denied{
		Reason: Unsupported, Err: errors.New("session tokens are not supported"), Told: authn.UnknownToken,
	}
}

// signatureHeader returns the text after the algorithm, and "" if the Authorization header is
// not an AWS signature.
func signatureHeader(values []string) (string, error) {
	for _, value := range values {
		algorithm, rest, _ := strings.Cut(value, " ")
		switch {
		case !strings.HasPrefix(algorithm, "AWS"):
			continue
		case len(values) > 1:
			return "", &authn.Denied{Reason: authn.TwoCredentials}
		case algorithm != algorithmSigV4:
			return "", unsupportedAlgorithm(algorithm)
		case rest == "":
			return "", &authn.Denied{
				Reason: authn.BadRequestSignature,
				Err:    errors.New("the Authorization header ends after the algorithm"), Told: authn.BrokenHeader,
			}
		}
		return rest, nil
	}
	return "", nil
}

func unsupportedAlgorithm(name string) error {
	why := "it is not supported"
	switch name {
	case "AWS":
		why = "this is Signature Version 2; use Version 4"
	case "AWS4-ECDSA-P256-SHA256":
		why = "this is Signature Version 4A; use Version 4"
	}
	return &authn.Denied{
		Reason: Unsupported, Err: fmt.Errorf("algorithm %.40q: %s", name, why), Told: authn.WrongMechanism,
	}
}

// readHeader parses an Authorization header.
func (q *signedRequest) readHeader(r *authn.Request, value string) (err error) {
	credential, err := q.readFields(value)
	if err != nil {
		return err
	}
	if q.payload, err = authn.OnlyValue("X-Amz-Content-Sha256", r.Header.Values("X-Amz-Content-Sha256")); err == nil {
		err = checkPayload(q.payload)
	}
	if err == nil {
		err = q.readDate(r)
	}
	if err == nil {
		err = q.readCredential(credential)
	}
	return err
}

// readFields stores the signed headers and the signature of an Authorization header, and returns its credential.
func (q *signedRequest) readFields(value string) (credential string, err error) {
	names := [...]string{"Credential", "SignedHeaders", "Signature"}
	var values [len(names)]string
	var seen [len(names)]bool
	hasOthers := false
	for field := range strings.SplitSeq(value, ",") {
		name, value, ok := strings.Cut(textproto.TrimString(field), "=")
		switch i := slices.Index(names[:], name); {
		case !ok, i >= 0 && seen[i]:
			return "", errors.New("the Authorization header has a repeated or malformed field")
		case i < 0:
			hasOthers = true
		default:
			values[i], seen[i] = value, true
		}
	}
	if hasOthers || slices.Contains(seen[:], false) || values[2] == "" {
		return "", errors.New("the Authorization header has fields other than Credential, SignedHeaders and Signature")
	}
	q.signedHeaders, q.given = values[1], values[2]
	return values[0], nil
}

// readDate prefers X-Amz-Date to Date.
func (q *signedRequest) readDate(r *authn.Request) error {
	name, values := "X-Amz-Date", r.Header.Values("X-Amz-Date")
	if len(values) == 0 {
		name, values = "Date", r.Header.Values("Date")
	}
	value, err := authn.OnlyValue(name, values)
	if err != nil || q.setTime(value) == nil {
		return err
	}
	at, err := http.ParseTime(strings.Replace(value, " -0000", " GMT", 1)) // botocore writes the zone as a number
	if err != nil {
		return errTimeFormat
	}
	return q.setTime(at.UTC().Format(amzTime))
}

// setTime parses a time in the format amzTime. It is faster than time.Parse.
func (q *signedRequest) setTime(value string) error {
	if len(value) != len(amzTime) || value[8] != 'T' || value[15] != 'Z' {
		return errTimeFormat
	}
	hasOnlyDigits := true
	get := func(i int) int {
		tens, ones := value[i]-'0', value[i+1]-'0'
		hasOnlyDigits = hasOnlyDigits && tens <= 9 && ones <= 9
		return int(tens)*10 + int(ones)
	}
	year, month, day, hour, minute, second := get(0)*100+get(2), get(4), get(6), get(9), get(11), get(13)
	q.timestamp, q.at = value, time.Date(year, time.Month(month), day, hour, minute, second, 0, time.UTC)
	// time.Date moves a day that the month lacks into another month.
	if !hasOnlyDigits || int(q.at.Month()) != month || hour > 23 || minute > 59 || second > 59 {
		return errTimeFormat
	}
	return nil
}

var errTimeFormat = errors.New("the date is not in the format " + amzTime)

// readCredential parses <access key>/<date>/<region>/s3/aws4_request. If q.service is set, it replaces s3. The
// region may be empty for sts, because minio-js has no default there.
func (q *signedRequest) readCredential(value string) error {
	var parts [5]string
	rest := value
	for i := range parts {
		parts[i], rest, _ = strings.Cut(rest, "/")
	}
	lacksRegion := parts[2] == "" && q.service != serviceSTS
	switch {
	case strings.Count(value, "/") != len(parts)-1 || parts[0] == "" || lacksRegion || len(parts[2]) > 64:
		return errors.New("the credential is not <access key>/<date>/<region>/s3/aws4_request")
	case parts[3] != cmp.Or(q.service, serviceS3) || parts[4] != terminator:
		return errors.New("the credential is not for s3")
	case q.timestamp[:len("20060102")] != parts[1]:
		return errors.New("the credential's date differs from the request's")
	}
	q.accessKey, q.date, q.region, q.service = parts[0], parts[1], parts[2], parts[3]
	return nil
}

// readQuery parses the parameters of a presigned URL.
func (q *signedRequest) readQuery(r *authn.Request, parameters []authn.Parameter) error {
	found := map[string][]string{}
	for _, p := range parameters {
		found[p.Name] = append(found[p.Name], p.Value)
	}
	switch {
	case !q.sessions && found["X-Amz-Security-Token"] != nil:
		return sessionToken()
	case found[paramKeyV2] != nil:
		return q.readLinkV2(r, parameters)
	}
	q.tokens = slices.Concat(q.tokens, found["X-Amz-Security-Token"])
	var values [6]string
	for i, name := range []string{
		"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", paramSignature,
	} {
		value, err := authn.OnlyValue(name, found[name])
		if err != nil {
			return err
		}
		values[i] = value
	}
	if values[0] != algorithmSigV4 {
		return unsupportedAlgorithm(values[0])
	}
	q.signedHeaders, q.given = values[4], values[5]
	seconds, err := strconv.Atoi(values[3])
	if err != nil || seconds < 1 || seconds > maxExpires {
		return fmt.Errorf("X-Amz-Expires is not between 1 and %d", maxExpires)
	}
	q.expires = time.Duration(seconds) * time.Second
	if err := q.setTime(values[2]); err != nil {
		return err
	}
	if q.payload, err = presignedPayload(r, found["X-Amz-Content-Sha256"]); err != nil {
		return err
	}
	return q.readCredential(values[1])
}

// presignedPayload returns the hash in the URL or a header, and UNSIGNED-PAYLOAD if there is
// none.
func presignedPayload(r *authn.Request, inQuery []string) (string, error) {
	values := slices.Concat(inQuery, r.Header.Values("X-Amz-Content-Sha256"))
	if len(values) == 0 {
		return unsignedPayload, nil
	}
	value, err := authn.OnlyValue("X-Amz-Content-Sha256", values)
	if err != nil {
		return "", err
	}
	return value, checkPayload(value)
}

// checkPayload accepts the valid forms of x-amz-content-sha256. The proxy ignores the body of a
// read, so it uses the value only as a part of the signed text.
func checkPayload(value string) error {
	switch value {
	case unsignedPayload, "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
		"STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER":
		return nil
	}
	if value == emptySum || len(value) == 64 && strings.Trim(value, "0123456789abcdef") == "" {
		return nil
	}
	return &authn.Denied{Reason: authn.BadRequestSignature, Err: InvalidHash(value), Told: authn.WrongHash}
}

// InvalidHash is a value of X-Amz-Content-Sha256 that is neither a SHA-256 hash nor one of S3's constants.
type InvalidHash string

func (h InvalidHash) Error() string { return fmt.Sprintf("X-Amz-Content-Sha256 is %.80q", string(h)) }

// checkTime checks the validity period. A signature in the header is valid for MaxSkew before
// and after its date, a presigned URL from its date until it expires.
func (q *signedRequest) checkTime(now time.Time) error {
	switch {
	case q.at.After(now.Add(MaxSkew)):
		return &authn.Denied{Reason: Skewed, Told: authn.WrongClock}
	case q.expires == 0 && q.at.Before(now.Add(-MaxSkew)):
		return &authn.Denied{Reason: Skewed, Told: authn.WrongClock}
	case q.expires > 0 && !now.Before(q.at.Add(q.expires)):
		return &authn.Denied{Reason: authn.Expired, Told: authn.ExpiredURL}
	}
	return nil
}
