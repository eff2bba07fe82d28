package clientcert

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/testkit/certtest"
)

var tomorrow = time.Now().Add(23 * time.Hour)

func trustOf(t testing.TB, cas []byte, lists ...[]byte) *Trust {
	t.Helper()
	trust, err := ParseCAs(cas)
	if err == nil && len(lists) > 0 {
		err = trust.AddLists(slices.Concat(lists...))
	}
	if err != nil {
		t.Fatal(err)
	}
	return trust
}

func verifierOf(trust *Trust) *Verifier {
	return &Verifier{Trust: func() *Trust { return trust }, Now: time.Now, FromHeader: true}
}

func connected(h *certtest.Holder) *authn.Request {
	return &authn.Request{Header: http.Header{}, Handshake: &authn.Handshake{Chain: h.Chain()}}
}

func forwarded(h *certtest.Holder) *authn.Request {
	header := http.Header{"Client-Cert": {h.Field()}}
	for _, c := range h.Chain()[1:] {
		header.Add("Client-Cert-Chain", (&certtest.Holder{Cert: c}).Field())
	}
	return &authn.Request{Header: header, FromProxy: true}
}

var ways = map[string]func(*certtest.Holder) *authn.Request{"handshake": connected, "header": forwarded}

// outcome is the subject, the reason for a refusal, or "none".
func outcome(v *Verifier, r *authn.Request) string {
	switch who, _, err := v.Verify(r); {
	case err != nil:
		return authn.AsDenied(err).Reason
	case who != nil:
		return who.Subject
	}
	return "none"
}

func TestFieldsBecomeClaims(t *testing.T) {
	ca := certtest.NewCA(t, "clients")
	id := &url.URL{Scheme: "spiffe", Host: "acme", Path: "/render"}
	client := ca.Issue(t, "ann", func(c *x509.Certificate) {
		c.Subject.Organization, c.Subject.OrganizationalUnit = []string{"acme"}, []string{"a", "b"}
		c.DNSNames, c.URIs, c.SerialNumber = []string{"x.test", "y.test"}, []*url.URL{id}, big.NewInt(0xabc)
	})
	who, until, err := verifierOf(trustOf(t, certtest.PEM(ca))).Verify(connected(client))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]any{
		"sub": "spiffe://acme/render", "iss": "CN=clients", "cn": "ann", "o": []any{"acme"}, "ou": []any{"a", "b"},
		"dns": []any{"x.test", "y.test"}, "uri": []any{"spiffe://acme/render"}, "serial": "abc",
		"sha256": fmt.Sprintf("%x", sha256.Sum256(client.Cert.Raw)), "exp": json.Number(fmt.Sprint(ca.Cert.NotAfter.Unix())),
	}
	if !reflect.DeepEqual(who.Claims, want) || who.Scheme != "certificate" || !until.Equal(ca.Cert.NotAfter) {
		t.Errorf("got %+v until %s\nwant %v", who, until, want)
	}
}

// Operators compare iss with a text in their files. Go's library spells that text, and has changed it between releases.
func TestSpellingOfTheNameOfACA(t *testing.T) {
	attribute := func(value any, oid ...int) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: oid, Value: value}
	}
	ia5 := func(text string) any { return asn1.RawValue{Tag: asn1.TagIA5String, Bytes: []byte(text)} }
	domain := func(text string) pkix.AttributeTypeAndValue {
		return attribute(ia5(text), 0, 9, 2342, 19200300, 100, 1, 25)
	}
	type attributes = []pkix.AttributeTypeAndValue
	for want, name := range map[string]pkix.Name{
		"SERIALNUMBER=7,CN=CA,OU=a+OU=b,O=Acme,POSTALCODE=1,STREET=Main,L=Bonn,ST=NRW,C=DE": {
			SerialNumber: "7", OrganizationalUnit: []string{"a", "b"}, Organization: []string{"Acme"},
			PostalCode: []string{"1"}, StreetAddress: []string{"Main"}, Locality: []string{"Bonn"},
			Province: []string{"NRW"}, Country: []string{"DE"},
		},
		`CN=CA,O=\#Müller\, \"A\+B\"\ ,C=DE`: {Organization: []string{`#Müller, "A+B" `}, Country: []string{"DE"}},
		"CN=CA,0.9.2342.19200300.100.1.25=acme,0.9.2342.19200300.100.1.25=com": {
			ExtraNames: attributes{domain("com"), domain("acme")},
		},
		"CN=CA,1.2.840.113549.1.9.1=ca@acme.com": {
			ExtraNames: attributes{attribute(ia5("ca@acme.com"), 1, 2, 840, 113549, 1, 9, 1)},
		},
		"CN=CA,2.5.4.97=VATDE-1": {ExtraNames: attributes{attribute("VATDE-1", 2, 5, 4, 97)}},
	} {
		name.CommonName = "CA"
		ca := (*certtest.Holder)(nil).Issue(t, "", certtest.AsCA, func(c *x509.Certificate) { c.Subject = name })
		who, _, err := verifierOf(trustOf(t, certtest.PEM(ca))).Verify(connected(ca.Issue(t, "ann")))
		if err != nil {
			t.Fatalf("%s: %v", want, err)
		}
		if who.Issuer != want || who.Claims["iss"] != want {
			t.Errorf("got the issuer %s and the claim %s, want %s", who.Issuer, who.Claims["iss"], want)
		}
	}
}

func TestWhichCertificatesAreAccepted(t *testing.T) {
	root, stale, twin := certtest.NewCA(t, "root"), certtest.NewCA(t, "stale"), certtest.NewCA(t, "root")
	team, lost := root.Issue(t, "team", certtest.AsCA), root.Issue(t, "lost", certtest.AsCA)
	listed := root.Issue(t, "listed and lost", certtest.AsCA)
	gone, left := root.Issue(t, "gone"), team.Issue(t, "left")
	v := verifierOf(trustOf(t, certtest.PEM(root, stale, team, listed),
		root.List(t, tomorrow, gone, lost, listed), team.List(t, tomorrow, left), stale.List(t, time.Now().Add(-time.Minute))))
	alone := listed.Issue(t, "ann")
	for name, c := range map[string]struct {
		client *certtest.Holder
		want   string
	}{
		"common name":          {root.Issue(t, "ann"), "ann"},
		"DNS name":             {root.Issue(t, "ann", func(c *x509.Certificate) { c.DNSNames = []string{"a.test"} }), "a.test"},
		"no name":              {root.Issue(t, ""), Invalid},
		"intermediate":         {root.Issue(t, "sent", certtest.AsCA).Issue(t, "ann"), "ann"},
		"signed by a client":   {root.Issue(t, "bob").Issue(t, "ann"), Invalid},
		"CA of the same name":  {twin.Issue(t, "ann"), Invalid},
		"revoked":              {gone, Revoked},
		"revoked by a team":    {left, Revoked},
		"serial of another CA": {team.Issue(t, "ann", func(c *x509.Certificate) { c.SerialNumber = gone.Cert.SerialNumber }), "ann"},
		"revoked intermediate": {lost.Issue(t, "ann"), Revoked},
		"revoked in the file":  {&certtest.Holder{Cert: alone.Cert}, Revoked},
		"expired list":         {stale.Issue(t, "ann"), ListExpired},
		"expired":              {root.Issue(t, "ann", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }), Expired},
		"not valid yet":        {root.Issue(t, "ann", func(c *x509.Certificate) { c.NotBefore = tomorrow }), Expired},
		"for servers": {
			root.Issue(t, "ann", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }), Invalid,
		},
	} {
		for way, request := range ways {
			if got := outcome(v, request(c.client)); got != c.want {
				t.Errorf("%s, %s: got %s, want %s", name, way, got, c.want)
			}
		}
	}
}

func TestEachRequestIsChecked(t *testing.T) {
	ca, start := certtest.NewCA(t, "clients"), time.Now()
	client := ca.Issue(t, "ann", func(c *x509.Certificate) { c.NotAfter = start.Add(2 * time.Hour) })
	short := trustOf(t, certtest.PEM(ca), ca.List(t, start.Add(time.Hour)))
	long := trustOf(t, certtest.PEM(ca), ca.List(t, tomorrow))
	for way, request := range ways {
		r := request(client) // all steps use one connection
		for i, step := range []struct {
			trust *Trust
			after time.Duration
			want  string
		}{
			{short, 0, "ann"},
			{trustOf(t, certtest.PEM(ca), ca.List(t, tomorrow, client)), 0, Revoked},
			{trustOf(t, certtest.PEM(certtest.NewCA(t, "next"))), 0, Invalid},
			{short, 59 * time.Minute, "ann"},
			{short, 61 * time.Minute, ListExpired},
			{long, 61 * time.Minute, "ann"},
			{long, 121 * time.Minute, Expired},
		} {
			v := verifierOf(step.trust)
			v.Now = func() time.Time { return start.Add(step.after) }
			if got := outcome(v, r); got != step.want {
				t.Errorf("%s, step %d: got %s, want %s", way, i, got, step.want)
			}
		}
	}
}

func TestResultsAreCached(t *testing.T) {
	ca := certtest.NewCA(t, "clients")
	v := verifierOf(trustOf(t, certtest.PEM(ca)))
	for way, request := range ways {
		r := request(ca.Issue(t, "ann"))
		first, _, _ := v.Verify(r)
		if second, _, _ := v.Verify(r); first == nil || second != first {
			t.Errorf("%s: the chain was verified twice", way)
		}
	}
}

func TestHeaderCountsOnlyFromProxies(t *testing.T) {
	ca := certtest.NewCA(t, "clients")
	ann, proxy := ca.Issue(t, "ann").Field(), ca.Issue(t, "proxy")
	for _, c := range []struct {
		isOn, fromProxy bool
		values          []string
		want            string
	}{
		{true, true, []string{ann}, "ann"},
		{true, true, []string{strings.ReplaceAll(ann, "=", "")}, "ann"},
		{true, true, nil, "none"},
		{true, false, []string{ann}, "proxy"},
		{false, true, []string{ann}, "proxy"},
		{true, true, []string{ann, ann}, Invalid},
		{true, true, []string{ann + ", " + ann}, Invalid},
		{true, true, []string{strings.Trim(ann, ":")}, Invalid},
		{true, true, []string{ann[:100] + ":"}, Invalid},
		{true, true, []string{ann + strings.Repeat(" ", maxHeaderBytes)}, Invalid},
		{true, true, []string{"::"}, "none"},
		{true, true, []string{""}, "none"},
		{true, true, []string{"", ann}, Invalid},
		{true, true, []string{"::, " + ann}, Invalid},
	} {
		v, r := verifierOf(trustOf(t, certtest.PEM(ca))), connected(proxy)
		v.FromHeader, r.FromProxy, r.Header = c.isOn, c.fromProxy, http.Header{"Client-Cert": c.values}
		if got := outcome(v, r); got != c.want {
			t.Errorf("on %t, from a proxy %t, %.30q: got %s, want %s", c.isOn, c.fromProxy, c.values, got, c.want)
		}
	}
}

func TestFormsOfFiles(t *testing.T) {
	ca := certtest.NewCA(t, "clients")
	client := ca.Issue(t, "ann")
	list := ca.List(t, tomorrow, client)
	block, _ := pem.Decode(list)
	saved := func(text []byte) []byte {
		return slices.Concat([]byte("\ufeff"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
	}
	for name, c := range map[string]struct {
		text []byte
		want string
	}{
		"DER":          {block.Bytes, Revoked},
		"BOM and CRLF": {slices.Concat(saved(ca.List(t, tomorrow)), saved(list)), Revoked},
		"empty":        {nil, "no PEM block"},
		"a CA":         {certtest.PEM(ca), "no PEM block"},
		"half written": {slices.Concat(ca.List(t, tomorrow), list[:len(list)/2]), "incomplete"},
		"forged":       {certtest.NewCA(t, "clients").List(t, tomorrow), "not signed"},
	} {
		trust := trustOf(t, saved(certtest.PEM(ca)))
		got := fmt.Sprint(trust.AddLists(c.text), outcome(verifierOf(trust), connected(client)))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestCAsOfClientsAndNodesMustBeSeparate(t *testing.T) {
	root := certtest.NewCA(t, "root")
	nodes, clients := root.Issue(t, "nodes", certtest.AsCA), root.Issue(t, "clients", certtest.AsCA)
	below, node := nodes.Issue(t, "below", certtest.AsCA), nodes.Issue(t, "rook-0")
	for name, c := range map[string]struct {
		ofClients, ofNodes *certtest.Holder
		isSeparate         bool
	}{
		"the same":                         {nodes, nodes, false},
		"siblings":                         {clients, nodes, true},
		"another CA of the same name":      {certtest.NewCA(t, "root"), root, true},
		"below the nodes' CA":              {clients, root, false},
		"below the node's intermediate CA": {below, root, false},
		"above the nodes' CA":              {root, nodes, false},
	} {
		err := trustOf(t, certtest.PEM(c.ofClients)).CheckSeparate([]*x509.Certificate{c.ofNodes.Cert}, node.Chain())
		if (err == nil) != c.isSeparate {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzHeader(f *testing.F) {
	ca := certtest.NewCA(f, "clients")
	team := ca.Issue(f, "team", certtest.AsCA)
	f.Add(team.Issue(f, "ann").Field(), team.Field()+", "+ca.Field())
	f.Add(":", "::,")
	f.Add(asAWS(certtest.PEM(team.Issue(f, "ann"), team)), "")
	v := verifierOf(trustOf(f, certtest.PEM(ca)))
	f.Fuzz(func(t *testing.T, certificate, chain string) {
		r := &authn.Request{FromProxy: true, Header: http.Header{"Client-Cert": {certificate}, "Client-Cert-Chain": {chain}}}
		if got := outcome(v, r); !slices.Contains([]string{"ann", "team", "clients", "none", Invalid, Expired}, got) {
			t.Errorf("got %s", got)
		}
	})
}
