package s3client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"time"

	"rookery/internal/object"
)

// Cause is the kind of setting that keeps a node from reading a bucket.
type Cause int

// The causes of faults.
const (
	WrongEndpoint Cause = iota
	WrongBucket
	WrongRegion
	WrongCredentials
	WrongClock
	BlockedAccount // disabled or suspended
	SpentCap       // the account has reached its limit of downloads
)

// Fault describes a wrong setting of one replica. Addresses, configuration values and free text from S3 may appear only
// in Detail. The other fields are therefore safe to show to callers that have no token.
type Fault struct {
	Cause   Cause
	Replica string
	Symptom string // S3's error code, or a description of the failure if S3 did not respond
	Cure    string // advice that names the configuration key to change
	Detail  string // S3's message, or the network's error
	// IsCertain says that S3's error leaves no doubt about the cause, unlike a plain 403 or a missing response.
	IsCertain bool

	refusesNode bool // see meaning.refusesNode
}

// NoTLS is the symptom if an https endpoint responds in plain text.
const NoTLS = "the server does not use TLS"

// advisor turns the failures of one replica into faults.
type advisor struct{ o *Options }

// key returns the path of one of the replica's configuration keys, relative to the bucket's section.
func (a advisor) key(name string) string {
	switch {
	case a.o.Dialect != nil:
		return a.o.Dialect.Section() + "." + name
	case a.o.Replica == Primary:
		return "s3." + name
	}
	return "s3.replicas[" + a.o.Replica + "]." + name
}

func (a advisor) fault(cause Cause, symptom, cure, detail string) *Fault {
	return &Fault{Cause: cause, Replica: a.o.Replica, Symptom: symptom, Cure: cure, Detail: detail}
}

// ofSilence returns the Fault that explains why a request got no response.
func (a advisor) ofSilence(err error) *Fault {
	symptom, cure := "no answer", "check "+a.key("endpoint")+", and that this machine can reach it"
	if a.o.Endpoint == "" {
		cure = "check " + a.key("region") +
			", and that this machine can reach AWS; for another S3, set " + a.key("endpoint")
	}
	switch {
	case has[*net.DNSError](err):
		symptom = "the host's name is not found"
		if a.o.Endpoint != "" && !a.o.PathStyle {
			cure += "; if buckets have no host names of their own, set " + a.key("path_style") + " to true"
		}
	case has[x509.UnknownAuthorityError](err):
		symptom, cure = "the certificate is from an unknown CA",
			"set "+a.key("ca_file")+" to the CA of "+a.key("endpoint")
	case has[x509.HostnameError](err):
		symptom, cure = "the certificate is for another host", "use a name from the certificate in "+a.key("endpoint")
	case has[x509.CertificateInvalidError](err):
		symptom, cure = "the certificate is not valid",
			"check this machine's clock, and the certificate of "+a.key("endpoint")
	case has[tls.RecordHeaderError](err):
		symptom, cure = NoTLS, "begin "+a.key("endpoint")+" with http://, or correct its port"
	}
	return a.fault(WrongEndpoint, symptom, cure, err.Error())
}

func has[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// ofAnswer returns the fault that an error response indicates, or nil if the error only concerns the object.
func (a advisor) ofAnswer(e *object.OriginError, h header) *Fault {
	if f := a.ofTable(e, h); f != nil {
		return f
	}
	symptom := symptomOf(e)
	switch {
	case e.Status == http.StatusForbidden, e.Status == http.StatusRequestedRangeNotSatisfiable,
		e.Status == http.StatusNotFound && e.Code != "":
		return nil
	case e.Status == http.StatusUnauthorized:
		return a.fault(WrongCredentials, symptom, a.credentialsCure(), e.Message)
	case e.Status >= http.StatusInternalServerError, e.Status == http.StatusTooManyRequests:
		return a.fault(WrongEndpoint, symptom, "check that the S3 at "+a.key("endpoint")+" works", e.Message)
	}
	if region := expectedRegion(e, h); region != "" && region != a.o.Region {
		return a.inRegion(region, symptom, e.Message)
	}
	return a.notS3(symptom, e.Message)
}

// ofTable returns the fault that the table of errors has for an error response, or nil if it has none.
func (a advisor) ofTable(e *object.OriginError, h header) *Fault {
	m := a.meaningOf(e)
	if m == nil {
		return nil
	}
	f := a.fault(m.cause, e.Code, strings.ReplaceAll(m.cure, "s3.", a.key("")), e.Message)
	region, isMalformed := expectedRegion(e, h), e.Code == malformedHeader
	switch {
	case m.cause == WrongClock:
		f = a.ofClock(e.Code, a.skew(h), e.Message)
	case isMalformed && region != "" && region != a.o.Region:
		f = a.inRegion(region, e.Code, e.Message)
	case isMalformed && region == "" && m.cure == "" && strings.Contains(e.Message, "region"):
		f = a.inRegion("the bucket's region", e.Code, e.Message)
	case m.cause == WrongCredentials:
		f.Cure = a.credentialsCure()
	}
	f.IsCertain, f.refusesNode = true, m.refusesNode
	return f
}

// noCredentials returns the fault for an error of the default credential chain.
func (a advisor) noCredentials(err error) *Fault {
	f := a.fault(WrongCredentials, "no credentials", a.credentialsCure(), err.Error())
	f.refusesNode = true
	return f
}

func (a advisor) inRegion(region, symptom, detail string) *Fault {
	return a.fault(WrongRegion, symptom, "set "+a.key("region")+" to "+region, detail)
}

func (a advisor) notS3(symptom, detail string) *Fault {
	return a.fault(WrongEndpoint, symptom,
		"set "+a.key("endpoint")+" to the scheme, host and port of the S3 API, and check "+a.key("bucket")+
			"; for a plain web server, set s3.web_server", detail)
}

func (a advisor) credentialsCure() string {
	switch {
	case a.o.Anonymous:
		return "replace " + a.key("anonymous") + " by credentials"
	case a.o.KeysFromFile:
		return "write valid credentials to " + a.key("credentials_file")
	case a.o.AccessKey != "":
		return "correct the credentials in " + a.key("access_key") + " and " + a.key("secret_key")
	}
	return "give the process valid AWS credentials (variables, profile or role), or set " + a.key("access_key") +
		" and " + a.key("secret_key") +
		"; for a public bucket, set " + a.key("anonymous") + " to true"
}

// notableSkew is the smallest difference between the node's clock and S3's clock that is reported. S3 itself accepts a
// difference of up to 15 minutes.
const notableSkew = 5 * time.Minute

// skew returns how far this machine's clock is ahead of S3's; 0 if the response does not show it.
func (a advisor) skew(h header) time.Duration {
	theirs, err := parseDate(h.Get("Date"))
	if err != nil || h.Get("Age") != "" {
		return 0
	}
	return a.o.Now().Sub(theirs).Round(time.Minute)
}

func (a advisor) ofClock(symptom string, ahead time.Duration, detail string) *Fault {
	cure := "set this machine's clock, for example with NTP"
	switch {
	case ahead >= notableSkew:
		cure += fmt.Sprintf(": it is %.0f minutes ahead of S3's", ahead.Minutes())
	case ahead <= -notableSkew:
		cure += fmt.Sprintf(": it is %.0f minutes behind S3's", -ahead.Minutes())
	}
	return a.fault(WrongClock, symptom, cure, detail)
}

var (
	plainWord = regexp.MustCompile(`^[\w.-]{1,64}$`)
	// expecting matches the messages of AWS, MinIO and versitygw about a signature for another region.
	expecting = regexp.MustCompile(`expecting ['"]([\w.-]{1,64})['"]`)
	// expectedScope matches the message with which newer versions of Garage refuse a signature for another region.
	expectedScope = regexp.MustCompile(`, expected: '\d{8}/([\w.-]{1,64})/`)
)

// region returns the content of the document's Region element, or "" if the element is missing.
func (d *errorDocument) region() string { return d.text("Region") }

// text returns the content of an element in d.Others, or "" if the element is missing.
func (d *errorDocument) text(element string) string {
	for _, e := range d.Others {
		if e.XMLName.Local == element {
			return e.Text
		}
	}
	return ""
}

// expectedRegion returns the bucket's region according to an error response, or "" if the response names no region.
func expectedRegion(e *object.OriginError, h header) string {
	if found := expecting.FindStringSubmatch(e.Message); found != nil && strings.Contains(e.Message, "region") {
		return found[1]
	}
	if found := expectedScope.FindStringSubmatch(e.Message); found != nil {
		return found[1]
	}
	return plainWord.FindString(h.Get(bucketRegion))
}

func symptomOf(e *object.OriginError) string {
	return cmp.Or(plainWord.FindString(e.Code), fmt.Sprintf("status %d", e.Status))
}
