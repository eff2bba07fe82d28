package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"rookery/internal/cli/setup"
	"rookery/internal/cli/terminal"
)

type initCmd struct {
	Bucket       []string `help:"The bucket at S3; repeat it for several, or give '*' for all. Without it, the command asks for the settings." placeholder:"NAME"`
	Region       string   `help:"The bucket's region." default:"us-east-1"`
	Endpoint     string   `help:"The URL of an S3 other than AWS." placeholder:"URL"`
	Nodes        []string `help:"For a cluster: the host name or address of each machine." placeholder:"HOST"`
	Public       bool     `help:"Let anybody read who reaches a node. Otherwise clients sign with a new key."`
	Writes       bool     `help:"Accept uploads and deletions from clients with the new key, and allow them in the IAM policy."`
	Exclusive    bool     `help:"Promise that all writes go through Rookery. Objects, listings and 404s stay cached until a write invalidates them. Implies --writes."`
	AllowErase   bool     `help:"The IAM policy also lets clients erase versions for good, and set and lift legal holds. Implies --writes."`
	TTL          string   `help:"The longest time for which an object is served without a revalidation, such as 1h. Without it or a profile, each read is revalidated." placeholder:"DURATION"`
	CacheProfile string   `help:"The cache profile, which depends on who changes the objects: exclusive (as --exclusive), followed, immutable, lakehouse or strict." placeholder:"NAME"`
	Account      string   `help:"With --cache-profile followed at AWS: the buckets' account, in which a script creates the queue for their events." placeholder:"ID"`
	Disk         string   `help:"The size of each node's cache on the disk (default: 10GiB)." placeholder:"SIZE"`
	Memory       string   `help:"The size of each node's cache in memory (default: 512MiB)." placeholder:"SIZE"`
	DataDir      string   `help:"Where each node keeps its cache." default:"/var/lib/rookery" placeholder:"DIR"`
	Dir          string   `help:"Where to write the files." default:"." placeholder:"DIR"`
}

// Help returns the last part of the --help text.
func (initCmd) Help() string {
	return "Creates new secrets, and replaces no file.\n\nExamples:\n\n" +
		"\trookery init --bucket acme-products --region eu-central-1\n" +
		"\trookery init --bucket acme-products --ttl 1h\n" +
		"\trookery init --bucket acme-products --nodes 10.0.0.1,10.0.0.2,10.0.0.3\n" +
		"\trookery init --bucket acme-registry --bucket acme-backups --writes --exclusive\n" +
		"\trookery init --bucket acme-lake --cache-profile lakehouse\n" +
		"\trookery init --bucket acme-data --cache-profile followed --endpoint https://minio.internal:9000\n" +
		"\trookery init --bucket acme-data --cache-profile followed --account 111122223333\n"
}

// Validate checks the TTL and the profile, and turns exclusive into its own flag.
func (c *initCmd) Validate() error {
	switch {
	case c.CacheProfile == "exclusive":
		c.CacheProfile, c.Exclusive = "", true
	case c.CacheProfile == "":
	case !slices.Contains(sharedProfiles, c.CacheProfile):
		return fmt.Errorf("--cache-profile: want exclusive, %s, not %q", sharedProfilesText, c.CacheProfile)
	case c.Exclusive:
		return fmt.Errorf("--cache-profile: %s contradicts --exclusive, which is a profile too", c.CacheProfile)
	}
	if c.Exclusive && c.TTL != "" {
		return errors.New("--ttl goes without --exclusive, because that profile has its own TTLs")
	}
	return checkFreshnessFlags(c.TTL, c.CacheProfile)
}

// Run writes the files, and says what to do with them.
func (c *initCmd) Run(p *process) error {
	if len(c.Bucket) == 0 {
		if err := c.askAll(bufio.NewScanner(p.stdin), p.stderr); err != nil {
			return err
		}
	}
	files, err := setup.Files(*c.settings())
	if err != nil {
		return err
	}
	if err := setup.Write(c.Dir, files); err != nil {
		return err
	}
	for _, f := range files {
		terminal.Fprintf(p.stdout, "Wrote %s: %s\n", f.Path(c.Dir), f.About)
	}
	if c.settings().Writes {
		c.warnOfWrites(p)
	}
	c.printFreshness(p.stdout)
	file := shellWord(files[0].Path(c.Dir))
	if len(c.Nodes) > 1 {
		file = "FILE"
	}
	terminal.Fprintf(p.stdout, "\nOn each machine with the package:\n"+
		"  # without an IAM role, first set the node's AWS credentials in /etc/rookery/environment\n"+
		"  sudo install -m 640 -g rookery %s %s\n  sudo systemctl enable --now rookery\n  sudo rookery status\n"+
		"Without the package:\n  rookery serve --config %[1]s\n", file, packagedConfig)
	return nil
}

// warnOfWrites prints what the operator of a bucket that accepts writes must know.
func (c *initCmd) warnOfWrites(p *process) {
	if c.Endpoint != "" && c.CacheProfile != "followed" {
		fmt.Fprintln(p.stdout, "The policy is for AWS. For MinIO, remove the statement with s3:GetObjectAcl.")
	}
	if c.Public {
		fmt.Fprintln(p.stderr, "Warning: anybody can read every object, even one that is uploaded with a private ACL. "+
			"To honour ACLs, see docs/guide/access.md#public-and-private-objects-in-one-bucket.")
	}
	const lostUpdates = "Warning: if a program writes directly to S3, its changes stay unseen %s. " +
		"A client that reads the old object and writes it back then overwrites them. " +
		"If there is such a program, leave out %s.\n"
	switch {
	case c.TTL != "":
		terminal.Fprintf(p.stderr, lostUpdates, "for "+c.TTL, "--ttl")
	case c.CacheProfile == "followed":
		terminal.Fprintf(p.stderr, lostUpdates, "until their event arrives, or for an hour if the origin drops it",
			"--cache-profile followed")
	}
}

// printFreshness says what readers will see, and how to set a TTL if the flags state no freshness.
func (c *initCmd) printFreshness(out io.Writer) {
	profile := c.CacheProfile
	if c.Exclusive {
		profile = "exclusive"
	}
	terminal.Fprintf(out, "\n%s\n", freshnessText(c.TTL, profile))
	if c.TTL != "" || profile != "" {
		return
	}
	edit := "uncomment"
	if c.Public {
		edit = `replace "profile: strict" with`
	}
	fmt.Fprintf(out, "To save the requests too, %s \"ttl: 1h\" in each node's file, as --ttl 1h would.\n"+
		"Readers may then see a change at S3 an hour late. docs/guide/freshness.md has the other choices.\n", edit)
}

func (c *initCmd) settings() *setup.Settings {
	s := &setup.Settings{
		Region: c.Region, Endpoint: c.Endpoint, Account: c.Account, Hosts: c.Nodes, Public: c.Public,
		Writes: c.Writes || c.Exclusive || c.AllowErase, Exclusive: c.Exclusive, Erase: c.AllowErase,
		Profile: c.CacheProfile, TTL: c.TTL,
		Disk: cmp.Or(c.Disk, setup.DefaultDisk), Memory: cmp.Or(c.Memory, setup.DefaultMemory), DataDir: c.DataDir,
	}
	for _, bucket := range c.Bucket {
		s.Buckets = append(s.Buckets, strings.TrimSuffix(strings.TrimPrefix(bucket, "s3://"), "/"))
	}
	return s
}

// askAll asks for the settings. An empty line keeps that of the flags, or the size that suits this machine.
func (c *initCmd) askAll(in *bufio.Scanner, out io.Writer) error {
	c.Disk = cmp.Or(c.Disk, setup.ProposeDisk(c.DataDir))
	buckets, nodes, public := "", strings.Join(c.Nodes, ","), yesOrNo(c.Public)
	for _, q := range []struct {
		text string
		to   *string
	}{
		{"The bucket at S3, or several with commas", &buckets},
		{"Its region", &c.Region},
		{"The URL of the S3, if it is not AWS", &c.Endpoint},
		{"For a cluster, the machines' addresses with commas", &nodes},
		{"The size of each node's cache on the disk", &c.Disk},
		{"May anybody read who reaches a node?", &public},
	} {
		if !askFor(in, out, q.text, q.to) {
			return fmt.Errorf("no reply to %q: reply to each question, or give --bucket", q.text)
		}
	}
	c.Bucket, c.Nodes, c.Public = commaFields(buckets), commaFields(nodes), isYes(public)
	c.askAboutWrites(in, out)
	c.askAboutMemory(in, out)
	if !c.Exclusive {
		c.askAboutWriters(in, out)
	}
	if c.settings().NeedsQueue() {
		askFor(in, out, "The buckets' AWS account (12 digits), for the queue with their events", &c.Account)
	}
	return c.Validate()
}

// askAboutWrites asks two further questions. A script's input may end before them.
func (c *initCmd) askAboutWrites(in *bufio.Scanner, out io.Writer) {
	writes, exclusive := yesOrNo(c.settings().Writes), yesOrNo(c.Exclusive)
	if askFor(in, out, "May clients with the key upload and delete?", &writes) && isYes(writes) {
		askFor(in, out, "Will every upload and deletion go through Rookery?", &exclusive)
	}
	c.Writes, c.Exclusive = isYes(writes), isYes(writes) && isYes(exclusive)
	c.AllowErase = c.AllowErase && c.Writes
}

// askAboutMemory asks a further question. A script's input may end before it, or have a spare yes or no.
func (c *initCmd) askAboutMemory(in *bufio.Scanner, out io.Writer) {
	memory := cmp.Or(c.Memory, setup.ProposeMemory(os.DirFS("/")))
	if askFor(in, out, "The memory of each node's cache", &memory) && strings.ContainsAny(memory, "0123456789") {
		c.Memory = memory
	}
}

// askAboutWriters asks for the freshness, until the reply is a TTL, a profile or empty. A script's input may
// end before it, or have a spare yes or no.
func (c *initCmd) askAboutWriters(in *bufio.Scanner, out io.Writer) {
	fmt.Fprint(out, `Who changes the objects directly at S3? Reply with a TTL or a profile:
  none       anybody; each read is revalidated, which saves bytes but no requests
  1h         anybody, if readers may get the old version for so long; any TTL, such as 10m or 7d
  followed   anybody, if readers may get the old version until its event arrives; needs MinIO, or a queue at AWS
  immutable  programs that only add new keys, as in an archive
  lakehouse  programs that commit to Delta, Iceberg or Lance tables
  strict     anybody; like none, but the file says so
`)
	proposed := cmp.Or(c.TTL, c.CacheProfile, "none")
	for reply := proposed; askFor(in, out, "The TTL or profile", &reply); reply = proposed {
		switch reply = strings.ToLower(reply); {
		case reply == "none":
			c.TTL, c.CacheProfile = "", ""
		case slices.Contains(sharedProfiles, reply):
			c.TTL, c.CacheProfile = "", reply
		case checkFreshnessFlags(reply, "") == nil:
			c.TTL, c.CacheProfile = reply, ""
		case !isYes(reply) && reply != "no" && reply != "n":
			continue
		}
		return
	}
}

// askFor prints a question, and replaces the value by the reply unless that is empty. It returns false at the end of
// the input.
func askFor(in *bufio.Scanner, out io.Writer, question string, value *string) bool {
	terminal.Fprintf(out, "%s [%s]: ", question, *value)
	if !in.Scan() {
		fmt.Fprintln(out)
		return false
	}
	if line := strings.TrimSpace(strings.TrimPrefix(in.Text(), "\ufeff")); line != "" {
		*value = line
	}
	return true
}

func commaFields(reply string) []string { return strings.Fields(strings.ReplaceAll(reply, ",", " ")) }

func isYes(reply string) bool {
	return strings.EqualFold(reply, "yes") || strings.EqualFold(reply, "y")
}
