package main

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/derive/image"
)

type signCmd struct {
	KeyID      string        `name:"key-id" required:"" help:"The ID of a key in the bucket's auth.signed_urls.keys." placeholder:"ID"`
	SecretFile string        `help:"A file with the key's secret. Without it, the secret is read from $$ROOKERY_SIGN_SECRET." placeholder:"FILE"`
	URL        clientURL     `name:"url" required:"" help:"The URL of Rookery for clients; /BUCKET/KEY is appended. If it has a path, it is the whole URL of the object. Its query is signed too." placeholder:"URL"`
	Bucket     string        `required:"" help:"The bucket's name in the configuration of Rookery." placeholder:"NAME"`
	Key        string        `required:"" help:"The key of the object." placeholder:"NAME"`
	Expires    time.Duration `help:"How long the URL is valid; ${default} if not given. At most the bucket's auth.signed_urls.max_expiry." default:"1h" placeholder:"TIME"`
	IP         string        `name:"ip" help:"The only client address that may use the URL, or a prefix such as 192.0.2.0/24." placeholder:"ADDRESS" xor:"size"`
	Size       bool          `help:"Sign only an image's parameters. The signature never expires, and grants no permission to read. Needs auth.signed_urls.sizes." xor:"size"`
}

// Help returns the last part of the --help text.
func (signCmd) Help() string {
	return "Signing needs only the secret, and no running node.\n\n" +
		"Example:\n\n" +
		"\trookery sign --key-id web --secret-file web.secret --url https://cdn.example.com " +
		"--bucket products --key 'img/a b.jpg' --expires 15m\n" +
		"\trookery sign --key-id web " +
		"--url 'https://products.example.com/a.pdf?response-content-disposition=attachment' " +
		"--bucket products --key a.pdf\n" +
		"\trookery sign --key-id web --url 'https://cdn.example.com?w=800&fmt=auto' --bucket products --key a.jpg\n"
}

// clientURL is the URL of Rookery for clients. A malformed one is a usage error.
type clientURL struct{ url.URL }

// UnmarshalText parses an absolute http or https URL without a user and a fragment.
func (c *clientURL) UnmarshalText(text []byte) error {
	u, err := url.Parse(string(text))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || u.Fragment != "" {
		return fmt.Errorf("want a URL like https://cdn.example.com, not %q", text)
	}
	c.URL = *u
	return nil
}

// Validate refuses flags that would give an unusable URL, as a usage error.
func (c *signCmd) Validate() error {
	switch {
	case c.KeyID == "" || c.Bucket == "" || c.Key == "":
		return errors.New("--key-id, --bucket and --key must not be empty")
	case c.Expires < time.Second:
		return errors.New("--expires must be at least a second")
	}
	return nil
}

// Run prints the signed URL.
func (c *signCmd) Run(p *process) error {
	secret, err := c.secret(p)
	if err != nil {
		return err
	}
	query, err := c.sign(auth.SignedURLKey{ID: c.KeyID, Secret: []byte(secret)})
	if err != nil {
		return err
	}
	signed := c.URL.URL
	if signed.Path == "" || signed.Path == "/" {
		signed.Path = "/" + c.Bucket + "/" + c.Key
		signed.RawPath = strings.ReplaceAll(signed.EscapedPath(), "+", "%2B")
	}
	signed.RawQuery = query
	_, err = fmt.Fprintln(p.stdout, &signed)
	return err
}

// sign returns the URL's query.
func (c *signCmd) sign(key auth.SignedURLKey) (string, error) {
	if c.Size {
		sizes := auth.Sizes{IsParameter: image.IsParameter, Keys: []auth.SignedURLKey{key}}
		return sizes.Sign(c.Bucket, c.Key, c.URL.RawQuery)
	}
	return key.Sign(&auth.URLToSign{
		Bucket: c.Bucket, Name: c.Key, Query: c.URL.RawQuery, Expires: time.Now().Add(c.Expires), From: c.IP,
	})
}

func (c *signCmd) secret(p *process) (string, error) {
	if c.SecretFile == "" {
		secret, _ := p.getenv("ROOKERY_SIGN_SECRET")
		if secret == "" {
			return "", errors.New("no secret: set --secret-file or ROOKERY_SIGN_SECRET")
		}
		return secret, nil
	}
	return readSecret(c.SecretFile)
}
