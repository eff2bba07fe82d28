package s3client

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// tlsOrigin is an S3 whose certificate the system does not trust, with that certificate.
func tlsOrigin(t *testing.T) (url string, certificate []byte) {
	s3 := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "object") }))
	t.Cleanup(s3.Close)
	return s3.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s3.Certificate().Raw})
}

func inUTF16(text []byte, order binary.AppendByteOrder) (out []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + string(text))) {
		out = order.AppendUint16(out, unit)
	}
	return out
}

func TestCAFile(t *testing.T) {
	url, good := tlsOrigin(t)
	bom := []byte("\ufeff")
	crlf := bytes.ReplaceAll(good, []byte("\n"), []byte("\r\n"))
	for name, text := range map[string][]byte{
		"as it is":           good,
		"a BOM":              append(bytes.Clone(bom), good...),
		"CRLF":               crlf,
		"CR":                 bytes.ReplaceAll(good, []byte("\n"), []byte("\r")),
		"blanks at the ends": bytes.ReplaceAll(good, []byte("\n"), []byte(" \t\n")),
		"indented":           bytes.ReplaceAll(append([]byte("\n"), good...), []byte("\n"), []byte("\n    ")),
		"two files in one":   bytes.Join([][]byte{bom, crlf, bom, good, []byte("  ")}, nil),
		"UTF-16":             inUTF16(good, binary.LittleEndian),
		"UTF-16, big endian": inUTF16(crlf, binary.BigEndian),
		"with text":          append([]byte("# our CA\n"), good...),
		"without an end":     bytes.TrimSpace(good),
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "ca.pem")
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			for _, variable := range []string{"", file} { // with the bucket's option, and with AWS's variable
				t.Setenv(bundleVariable, variable)
				c := connect(t, url, func(o *Options) {
					if variable == "" {
						o.CAFile = file
					}
				})
				if _, err := c.Head(within(t), object.Key{Name: "k"}, Call{}); err != nil {
					t.Errorf("AWS_CA_BUNDLE=%q: %v", variable, err)
				}
			}
		})
	}
}

func TestCAFilesWithoutACertificate(t *testing.T) {
	_, good := tlsOrigin(t)
	for name, text := range map[string][]byte{
		"empty": nil, "a key": []byte("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"), "text": []byte("hello"),
		"half of one": good[:len(good)/2], "one that is none": []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"),
	} {
		file := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		o := Options{Bucket: "b", AccessKey: "a", SecretKey: "s", Endpoint: "https://127.0.0.1:9", CAFile: file}
		if _, err := New(t.Context(), o); err == nil || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: %v", name, err)
		}
	}
	o := Options{Bucket: "b", AccessKey: "a", SecretKey: "s", CAFile: "/none/ca.pem"}
	if _, err := New(t.Context(), o); err == nil || !strings.Contains(err.Error(), "/none/ca.pem") {
		t.Error(err)
	}
}

func anotherCA(t *testing.T) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// A changed file applies to the next connection; an invalid one is ignored.
func TestAChangedCAFile(t *testing.T) {
	url, good := tlsOrigin(t)
	other := anotherCA(t)
	file := filepath.Join(t.TempDir(), "ca.pem")
	c := (*Client)(nil)
	for _, phase := range []struct {
		name string
		text []byte
		well bool
	}{{"another CA", other, false}, {"its own", good, true}, {"none", []byte("being written"), true}, {"another CA again", other, false}} {
		if err := os.WriteFile(file, phase.text, 0o600); err != nil {
			t.Fatal(err)
		}
		if c == nil {
			c = connect(t, url, func(o *Options) { o.CAFile = file })
		}
		c.Close() // closes idle connections
		if _, err := c.Head(within(t), object.Key{Name: "k"}, Call{}); (err == nil) != phase.well {
			t.Errorf("%s: %v", phase.name, err)
		}
	}
}

// A session is resumed only by the client that has made it, and only while that client trusts its CA.
func TestTLSSessionsAreResumed(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		s3 := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Handshake", map[bool]string{false: "full", true: "resumed"}[r.TLS.DidResume])
		}))
		s3.TLS, s3.Config.ErrorLog = &tls.Config{MaxVersion: version}, log.New(io.Discard, "", 0)
		s3.StartTLS()
		defer s3.Close()
		expect := func(step string, c *Client, via sendWay, want string) {
			t.Helper()
			c.Close()
			if got := handshakeWith(t, c, via, s3.URL); got != want {
				t.Errorf("%s, %s: got the handshake %s, want %s", tls.VersionName(version), step, got, want)
			}
		}
		file := filepath.Join(t.TempDir(), "ca.pem")
		good := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s3.Certificate().Raw})
		testkit.Must(t, os.WriteFile(file, good, 0o600))
		c := connect(t, s3.URL, func(o *Options) { o.CAFile = file })
		expect("the first read", c, sendAsRead, "full")
		expect("the second read", c, sendAsRead, "resumed")
		expect("a list", c, sendAsList, "resumed")

		other := connect(t, s3.URL, nil)
		expect("a client without the CA", other, sendAsRead, "refused")
		other.http.TLSClientConfig.RootCAs = s3.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
		expect("a client without a file", other, sendAsRead, "full")
		expect("its second read", other, sendAsRead, "resumed")

		testkit.Must(t, os.WriteFile(file, anotherCA(t), 0o600))
		expect("the CA is removed", c, sendAsRead, "refused")
	}
}

type sendWay func(*Client, *http.Request) (*response, error)

func sendAsList(c *Client, q *http.Request) (*response, error) { return converted(c.http.RoundTrip(q)) }

// handshakeWith sends a request, and returns the response's header Handshake, or "refused" for an unknown CA.
func handshakeWith(t *testing.T, c *Client, via sendWay, url string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(within(t), http.MethodGet, url, nil)
	testkit.Must(t, err)
	res, err := via(c, r)
	if has[x509.UnknownAuthorityError](err) {
		return "refused"
	}
	testkit.Must(t, err)
	defer res.Body.Close()
	return res.Header.Get("Handshake")
}
