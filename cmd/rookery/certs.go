package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rookery/internal/auth/certs"
	"rookery/internal/config"
)

type certsCmd struct {
	Names  []string `arg:"" optional:"" name:"node" help:"The names of the nodes, as in node.name."`
	Dir    string   `required:"" help:"The directory for the CA and the certificates." placeholder:"DIR"`
	Also   []string `help:"More DNS names and addresses for each certificate, for example those of the client port." placeholder:"NAME"`
	Client []string `help:"Issue a certificate for this client, from a CA of its own. May be repeated." placeholder:"NAME"`
	OU     []string `name:"ou" help:"An organisational unit of the clients, for the claim ou. May be repeated." placeholder:"UNIT"`
	Revoke []string `help:"Revoke all certificates of this client, or the one with this serial number. May be repeated." placeholder:"NAME"`
	Days   int      `default:"365" help:"How many days a certificate is valid; ${default} if not given."`
	CADays int      `name:"ca-days" default:"3650" help:"How many days a new CA is valid; ${default} if not given."`
	Force  bool     `help:"Replace existing certificates, with the same CA. The CA itself is never replaced."`
}

// Help returns the last part of the --help text.
func (certsCmd) Help() string {
	return "For clusters without a PKI. " +
		"Creates ca.crt and ca.key if they do not exist, and NAME.crt and NAME.key for each node.\n" +
		"Do not copy ca.key to the nodes: with it, anybody can add nodes. " +
		"Nodes load renewed files without a restart.\n" +
		"With --client it creates client-ca.crt, client-ca.key and the revocation list client-ca.crl instead. " +
		"A replaced certificate stays valid until it expires or is revoked.\n\n" +
		"Example:\n\n\trookery certs --dir pki rook-0 rook-1 rook-2\n" +
		"\trookery certs --dir pki --force rook-0    # a new certificate of the same CA\n" +
		"\trookery certs --dir pki --client ann --ou render\n" +
		"\trookery certs --dir pki --revoke ann\n"
}

func (c *certsCmd) isForClients() bool { return len(c.Client)+len(c.Revoke) > 0 }

// Validate refuses arguments for nodes together with those for clients.
func (c *certsCmd) Validate() error {
	switch {
	case c.isForClients() && len(c.Names)+len(c.Also) > 0:
		return errors.New("names of nodes and --also do not go with --client or --revoke: run two commands")
	case len(c.OU) > 0 && len(c.Client) == 0:
		return errors.New("--ou needs --client")
	}
	return nil
}

const day = 24 * time.Hour

// Run creates the missing files. It replaces files only with --force.
func (c *certsCmd) Run(p *process) error {
	if c.Days < 1 || c.CADays < 1 {
		return errors.New("--days and --ca-days must be at least 1")
	}
	if err := c.checkNames(); err != nil {
		return err
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	if err := c.checkFree(); err != nil {
		return err
	}
	now := time.Now()
	if c.isForClients() {
		return c.runForClients(p.stdout, now)
	}
	ca, _, err := c.authority("ca", certs.NewCA, now)
	if err != nil {
		return err
	}
	for _, name := range c.Names {
		node, err := certs.NewNode(ca, name, c.Also, now, time.Duration(c.Days)*day)
		if err != nil {
			return err
		}
		if err := c.write(name, node); err != nil {
			return err
		}
	}
	return c.printConfig(p.stdout)
}

func (c *certsCmd) path(name string) string { return filepath.Join(c.Dir, name) }

func (c *certsCmd) checkNames() error {
	isOfCA := func(name string) bool { return strings.EqualFold(name, "ca") || strings.EqualFold(name, clientCA) }
	for _, name := range c.Names {
		if !config.IsNodeName(name) || isOfCA(name) {
			return fmt.Errorf("%q is not a valid name for a node's certificate", name)
		}
	}
	for _, name := range c.Client {
		if !clientName.MatchString(name) || isOfCA(name) {
			return fmt.Errorf("%q is not a valid name for a client: want up to 64 letters, digits and ._@+-", name)
		}
		if path := c.path(name + ".crt"); isOfNode(path) {
			return fmt.Errorf("%s is the certificate of a node: give the client another name", path)
		}
	}
	return nil
}

// checkFree returns an error if a file exists, before any file is written.
func (c *certsCmd) checkFree() error {
	if c.Force {
		return nil
	}
	for _, name := range slices.Concat(c.Names, c.Client) {
		for _, path := range []string{c.path(name + ".crt"), c.path(name + ".key")} {
			if _, err := os.Lstat(path); err == nil {
				return fmt.Errorf("%s exists already: use --force to replace it", path)
			} else if !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// authority reads the CA in the files of that name, or creates it if there is none.
func (c *certsCmd) authority(
	name string, create func(string, time.Time, time.Duration) (*certs.Issued, error), now time.Time,
) (ca *certs.Issued, isNew bool, err error) {
	cert, certErr := os.ReadFile(c.path(name + ".crt"))
	key, keyErr := os.ReadFile(c.path(name + ".key"))
	if errors.Is(certErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist) {
		subject := "rookery " + now.UTC().Format(time.DateOnly)
		if name == clientCA {
			subject += " clients"
		}
		if ca, err = create(subject, now, time.Duration(c.CADays)*day); err != nil {
			return nil, false, err
		}
		return ca, true, c.write(name, ca)
	}
	// If only one of the files exists, that is an error, and a new CA would make it worse.
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, false, fmt.Errorf("read the CA: %w", err)
	}
	return &certs.Issued{Cert: cert, Key: key}, false, nil
}

// write writes a key and its certificate. A node that watches the files loads them only when they match.
func (c *certsCmd) write(name string, made *certs.Issued) error {
	if err := replace(c.path(name+".key"), made.Key); err != nil {
		return err
	}
	return replace(c.path(name+".crt"), made.Cert)
}

// replace replaces a file atomically. Only its owner can read it.
func replace(path string, text []byte) error {
	file, err := os.CreateTemp(filepath.Dir(path), ".new-*") // 0600
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return nil
}

// printConfig prints the section of each node's configuration for the new files.
func (c *certsCmd) printConfig(w io.Writer) error {
	if len(c.Names) == 0 {
		_, err := fmt.Fprintf(w, "%s is the CA; give the names of nodes to create their certificates\n",
			c.path("ca.crt"))
		return err
	}
	for _, name := range c.Names {
		if _, err := fmt.Fprintf(w, "# %s\ncluster:\n  peer_tls: {cert: %q, key: %q, ca: %q}\n",
			name, c.path(name+".crt"), c.path(name+".key"), c.path("ca.crt")); err != nil {
			return err
		}
	}
	return nil
}
