package main

import (
	"context"

	"rookery/internal/cli/demo"
)

type demoCmd struct {
	Nodes int    `default:"3" help:"The number of nodes, from 1 to 9."`
	Port  int    `default:"8080" help:"The first node's port P. The other nodes use P+1 and up, the admin ports begin at P+1000, and the origin uses P+920."`
	Dir   string `help:"A directory to keep the nodes' data in. The default is a temporary directory, which is removed at the end." placeholder:"DIR"`
	Check bool   `help:"Read every sample object through every node, compare each byte, resize the photo, print a table, and stop."`
	Month bool   `help:"Begin with a synthetic month in the savings, labelled as synthetic. Not with --dir or --check."`
}

// Help returns the last part of the --help text.
func (demoCmd) Help() string {
	return "Runs an S3 origin with sample objects and a cluster of nodes in one process, on loopback.\n\n" +
		"Example:\n\n\trookery demo --port 8080\n\trookery demo --month\n\trookery demo --check\n"
}

// Validate refuses invalid options, as a usage error.
func (c *demoCmd) Validate() error { return c.options().Validate() }

func (c *demoCmd) options() demo.Options {
	return demo.Options{Nodes: c.Nodes, Port: c.Port, Dir: c.Dir, Check: c.Check, Month: c.Month}
}

// Run runs the demo until ctx ends, or until its check is done.
func (c *demoCmd) Run(ctx context.Context, p *process) error {
	o := c.options()
	o.Version, o.Out, o.Log = readBuild().Version, p.stdout, p.stderr
	return demo.Run(ctx, o)
}
