package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"rookery/internal/certs"
	"rookery/internal/config"
)

type certsCmd struct {
	Names  []string `arg:"" optional:"" name:"node" help:"The names of the nodes, as in node.name."`
	Dir    string   `required:"" help:"The directory for the CA and the certificates." placeholder:"DIR"`
	Also   []string `help:"More DNS names and addresses for each certificate, for example those of a listener." placeholder:"NAME"`
	Days   int      `default:"365" help:"How many days a node's certificate is valid; ${default} if not given."`
	CADays int      `name:"ca-days" default:"3650" help:"How many days a new CA is valid; ${default} if not given."`
	Force  bool     `help:"Replace existing certificates of the nodes, with the same CA. The CA itself is never replaced."`
}

// Help returns the last part of the --help text.
func (certsCmd) Help() string {
	return "For clusters without a PKI. " +
		"Creates ca.crt and ca.key if they do not exist, and NAME.crt and NAME.key for each node.\n" +
		"Do not copy ca.key to the nodes: with it, anybody can add nodes. " +
		"Nodes load renewed files without a restart.\n\n" +
		"Example:\n\n\trookery certs --dir pki rook-0 rook-1 rook-2\n" +
		"\trookery certs --dir pki --force rook-0    # a new certificate of the same CA\n"
}

const day = 24 * time.Hour

// Run creates the missing files. It replaces files only with --force.
func (c *certsCmd) Run(p *process) error {
	if c.Days < 1 || c.CADays < 1 {
		return errors.New("--days and --ca-days must be at least 1")
	}
	for _, name := range c.Names {
		if !config.IsNodeName(name) || name == "ca" {
			return fmt.Errorf("%q is not a valid name for a node's certificate", name)
		}
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	if err := c.checkFree(); err != nil {
		return err
	}
	now := time.Now()
	ca, err := c.authority(now)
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

// checkFree returns an error if a file exists, before any file is written.
func (c *certsCmd) checkFree() error {
	if c.Force {
		return nil
	}
	for _, name := range c.Names {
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

// authority reads the CA, or creates it if there is none.
func (c *certsCmd) authority(now time.Time) (*certs.Issued, error) {
	cert, certErr := os.ReadFile(c.path("ca.crt"))
	key, keyErr := os.ReadFile(c.path("ca.key"))
	if errors.Is(certErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist) {
		ca, err := certs.NewCA("rookery "+now.UTC().Format(time.DateOnly), now, time.Duration(c.CADays)*day)
		if err != nil {
			return nil, err
		}
		return ca, c.write("ca", ca)
	}
	// If only one of the files exists, that is an error, and a new CA would make it worse.
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, fmt.Errorf("read the CA: %w", err)
	}
	return &certs.Issued{Cert: cert, Key: key}, nil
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
