package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"
)

type manualCmd struct{}

// Run prints the man page.
func (manualCmd) Run(parser *kong.Kong, p *process) error {
	var page strings.Builder
	fmt.Fprintf(&page, manualStart, roffText(readBuild().Version))
	walkCommands(parser.Model.Node, nil, func(n *kong.Node, words []string) {
		if len(words) > 0 && len(n.Children) == 0 {
			writeCommand(&page, n)
		}
	})
	page.WriteString(manualEnd)
	_, err := io.WriteString(p.stdout, page.String())
	return err
}

const (
	manualStart = `.TH ROOKERY 1 "" "rookery %s" "Rookery"
.SH NAME
rookery \- a clustered cache in front of S3
.SH SYNOPSIS
.B rookery
.I command
[flags]
.SH COMMANDS
`
	manualEnd = `.SH EXIT STATUS
0: done. 1: failed. 2: wrong usage.
.SH FILES
.TP
.I /etc/rookery/rookery.yaml
The configuration of the service.
.TP
.I /etc/rookery/environment
Variables for the configuration, such as secrets.
.TP
.I /var/lib/rookery
The cached objects.
.TP
.I /usr/share/doc/rookery
The documentation, with every setting, and examples.
`
)

// writeCommand writes a command's help, examples and flags.
func writeCommand(page *strings.Builder, n *kong.Node) {
	fmt.Fprintf(page, ".SS rookery %s\n%s\n", roffText(n.Summary()), roffText(n.Help))
	for paragraph := range strings.SplitSeq(strings.TrimSpace(n.Detail), "\n\n") {
		if strings.HasPrefix(paragraph, "\t") { // an example: keep its lines
			paragraph = ".nf\n" + roffText(paragraph) + "\n.fi"
		} else {
			paragraph = roffText(paragraph)
		}
		fmt.Fprintf(page, ".PP\n%s\n", paragraph)
	}
	for _, flag := range flagsOf(n) {
		fmt.Fprintf(page, ".TP\n.B %s\n%s\n", roffText(flag.String()), roffText(flag.Help))
	}
}

// roffText escapes what groff would read as a request, an escape or a typographic hyphen.
func roffText(s string) string {
	s = strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n.", "\n\\&.", "\n'", "\n\\&'").Replace(s)
	if strings.HasPrefix(s, ".") || strings.HasPrefix(s, "'") {
		s = `\&` + s
	}
	return s
}
