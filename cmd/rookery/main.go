// Command rookery is all of Rookery in one binary: it runs nodes, checks configurations, and
// controls running nodes through their admin listeners. Only this package reads the environment,
// handles signals and exits the process; the other packages do the work.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	_ "golang.org/x/crypto/x509roots/fallback" // root CAs for S3 in a container image that has none

	"rookery/internal/cli/terminal"
	"rookery/internal/config"
	"rookery/internal/run"
)

// The exit codes of every command.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
)

// process is the part of the process that commands may use.
type process struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(name string) (value string, ok bool)
	packagedConfig string         // the file of the packages' node; "" for none
	hup            chan os.Signal // receives SIGHUP; only for serve
}

// cli is the grammar of the command line. Each command is a field, and has a file of its name.
type cli struct {
	Demo     demoCmd     `cmd:"" help:"Run a whole cluster and an S3 origin on this machine, to try Rookery."`
	Estimate estimateCmd `cmd:"" help:"Predict from access logs what a cluster would save, before you run one."`
	Init     initCmd     `cmd:"" help:"Write the configuration of one node or several, and the IAM policy that they need."`
	Serve    serveCmd    `cmd:"" help:"Run one node."`
	Check    checkCmd    `cmd:"" help:"Check a configuration file and print the effective settings, with secrets masked."`
	Try      tryCmd      `cmd:"" help:"Show which bucket, hooks and rules apply to a request, without a node."`
	Config   configCmd   `cmd:"" help:"Describe configuration files."`
	Migrate  migrateCmd  `cmd:"" help:"Translate a configuration file of Yatagarasu."`
	Status   statusCmd   `cmd:"" help:"Show a node's health, its cluster and its cache."`
	Purge    purgeCmd    `cmd:"" help:"Purge objects on every node, and wait until no node serves them any more."`
	Warm     warmCmd     `cmd:"" help:"Fill the cache before clients ask for the objects."`
	Watch    watchCmd    `cmd:"" help:"Print the changes of a bucket as they happen."`
	Tail     tailCmd     `cmd:"" help:"Print the requests of all nodes as they happen."`
	Savings  savingsCmd  `cmd:"" help:"Show what the cluster has saved, by bucket, prefix, client, day or hour."`
	Ring     ringCmd     `cmd:"" help:"Show which node owns an object."`
	Reload   reloadCmd   `cmd:"" help:"Make a node read its configuration file again."`
	Drain    drainCmd    `cmd:"" help:"Take a node out of the ring and stop it."`
	Forget   forgetCmd   `cmd:"" help:"Remove a node that will not come back from the council."`
	Council  councilCmd  `cmd:"" help:"Start a new council after the old one has lost its quorum for good."`
	Certs    certsCmd    `cmd:"" help:"Create CAs and the certificates of nodes and clients, if you have no PKI."`
	Sign     signCmd     `cmd:"" help:"Create a signed URL, which gives access to one object for a limited time."`
	Report   reportCmd   `cmd:"" help:"Write an archive for a bug report, without secrets or names."`
	Version  versionCmd  `cmd:"" help:"Print the version and build of this binary."`

	Completion completionCmd `cmd:"" help:"Print a script that completes commands and flags in a shell."`
	Manual     manualCmd     `cmd:"" hidden:"" help:"Print the man page."`
	Kubernetes kubernetesCmd `cmd:"" hidden:"" help:"Run the init container or a Job of the Helm chart."`
}

func main() {
	run.ServeIfWorker()
	p := newProcess(os.Args[1:])
	os.Exit(p.run(os.Args[1:]))
}

// newProcess must be called first: for serve, it catches SIGHUP, which would end the process. The
// other commands still end when their terminal closes.
func newProcess(args []string) *process {
	p := &process{
		stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr, getenv: os.LookupEnv, hup: make(chan os.Signal, 1),
		packagedConfig: packagedConfig,
	}
	if len(args) > 0 && args[0] == "serve" || isOldCommand(args) {
		signal.Notify(p.hup, syscall.SIGHUP)
	}
	return p
}

func (p *process) run(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	defer stop()
	context.AfterFunc(ctx, stop) // the second signal ends the process at once
	return runCommand(ctx, args, p)
}

// runCommand parses args, runs the command, and returns the exit code.
func runCommand(ctx context.Context, args []string, p *process) int {
	helped := false
	grammar, description := grammar(args)
	parser, err := kong.New(grammar,
		kong.Name("rookery"),
		description,
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.Writers(p.stdout, p.stderr),
		kong.Exit(func(int) { helped = true }), // kong exits by itself only after --help
		kong.Resolvers(flagsFromEnvironment(p.getenv)),
		durationFlags(),
		kong.BindTo(ctx, (*context.Context)(nil)),
		kong.Bind(p),
	)
	if err != nil {
		fmt.Fprintf(p.stderr, "rookery: build the command line parser: %v\n", err)
		return exitFailed
	}
	code := exitDone
	if len(args) == 0 {
		args, code, parser.Stdout = []string{"help"}, exitUsage, p.stderr
	}
	if args[0] == "help" {
		args = append(slices.Clone(args[1:]), "--help")
	}
	command, err := parse(parser, args)
	if helped {
		return code
	}
	if err != nil {
		fmt.Fprintf(p.stderr, "rookery: %s\nSee: rookery --help\n", terminal.EscapeLines(err.Error()))
		return exitUsage
	}
	if err := command.Run(); err != nil {
		if !errors.Is(err, errLogged) {
			printError(p.stderr, err)
		}
		return exitFailed
	}
	return exitDone
}

// parse parses the command line. It refuses arguments that are not UTF-8: kong and encoding/json
// would replace invalid bytes, and a command could name another object.
func parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return nil, fmt.Errorf("%q is not UTF-8", arg)
		}
	}
	return parser.Parse(args)
}

// printError prints the error of a command. Each error in a configuration has its own line, which starts
// with file:line:column for editors and CI.
func printError(stderr io.Writer, err error) {
	if lines, ok := errors.AsType[config.Errors](err); ok {
		fmt.Fprintln(stderr, terminal.EscapeLines(lines.Error()))
		return
	}
	fmt.Fprintf(stderr, "rookery: %s\n", terminal.EscapeLines(err.Error()))
}
