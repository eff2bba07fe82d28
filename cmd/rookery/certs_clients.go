package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"os"
	"regexp"
	"slices"
	"time"

	"rookery/internal/auth/certs"
	"rookery/internal/lib/cafile"
)

// The files of the clients' CA.
const (
	clientCA     = "client-ca"
	clientList   = clientCA + ".crl"
	clientRecord = clientCA + ".issued" // every certificate, so that one can be revoked after its file is gone
)

// clientName is a common name (RFC 5280, appendix A) that is also a file's name and a segment of an object's name.
var clientName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@+-]{0,63}$`)

// runForClients revokes certificates and then issues others, so that one command can replace a lost key.
func (c *certsCmd) runForClients(out io.Writer, now time.Time) error {
	revoked, err := c.serialsToRevoke()
	if err != nil {
		return err
	}
	ca, isNew, err := c.authority(clientCA, certs.NewClientCA, now)
	if err != nil {
		return err
	}
	if isNew || len(revoked) > 0 {
		if err := c.writeList(ca, isNew, revoked, now); err != nil {
			return err
		}
	}
	var report bytes.Buffer
	for _, serial := range revoked {
		fmt.Fprintf(&report, "# revoked the serial number %x: copy %s to every node\n", serial, c.path(clientList))
	}
	for _, name := range c.Client {
		if err := c.issueClient(ca, name, now); err != nil {
			return err
		}
		fmt.Fprintf(&report, "# %s: curl --cert %q --key %q\n", name, c.path(name+".crt"), c.path(name+".key"))
	}
	fmt.Fprintf(&report, "server:\n  tls: {client_ca: %q, client_crl: %q}\n",
		c.path(clientCA+".crt"), c.path(clientList))
	_, err = report.WriteTo(out)
	return err
}

// serialsToRevoke returns the serial numbers that --revoke stands for. An argument that matches nothing is an error.
func (c *certsCmd) serialsToRevoke() (serials []*big.Int, err error) {
	if len(c.Revoke) == 0 {
		return nil, nil
	}
	text, err := os.ReadFile(c.path(clientRecord))
	if err != nil {
		return nil, fmt.Errorf("find the certificates to revoke: %w", err)
	}
	issued, err := cafile.ParseAll(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.path(clientRecord), err)
	}
	for _, name := range c.Revoke {
		before := len(serials)
		number, isNumber := new(big.Int).SetString(name, 16)
		for _, one := range issued {
			if one.Subject.CommonName == name || isNumber && one.SerialNumber.Cmp(number) == 0 {
				serials = append(serials, one.SerialNumber)
			}
		}
		if len(serials) == before {
			return nil, fmt.Errorf("%s has no certificate with the name or serial number %q",
				c.path(clientRecord), name)
		}
	}
	return serials, nil
}

// writeList adds serial numbers to the revocation list. It never starts the list of an existing CA anew, because
// revoked certificates would be valid again.
func (c *certsCmd) writeList(ca *certs.Issued, isFirst bool, serials []*big.Int, now time.Time) (err error) {
	var former []byte
	if !isFirst {
		if former, err = os.ReadFile(c.path(clientList)); err != nil {
			return fmt.Errorf("read the revocation list, of which every node has a copy: %w", err)
		}
	}
	list, err := certs.Revoke(ca, former, serials, now)
	if err != nil {
		return err
	}
	return replace(c.path(clientList), list)
}

// issueClient records a certificate before it writes its key, so that every usable certificate can be revoked.
func (c *certsCmd) issueClient(ca *certs.Issued, name string, now time.Time) error {
	client, err := certs.NewClient(ca, name, c.OU, now, time.Duration(c.Days)*day)
	if err != nil {
		return err
	}
	record, err := os.ReadFile(c.path(clientRecord))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := replace(c.path(clientRecord), slices.Concat(record, client.Cert)); err != nil {
		return err
	}
	return c.write(name, client)
}

// isOfNode reports whether a file has a certificate with DNS names, which those of clients never have.
func isOfNode(path string) bool {
	text, _ := os.ReadFile(path) // a missing or damaged file may be replaced
	all, err := cafile.ParseAll(text)
	return err == nil && len(all[0].DNSNames) > 0
}
