package config

import (
	"net"
	"regexp"
	"strconv"
	"strings"
)

// nodeName fits into a certificate's common name, a metric's label and an address that gossip
// looks up.
var nodeName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)

// IsNodeName reports whether a name is valid for a node.
func IsNodeName(name string) bool { return nodeName.MatchString(name) }

// form is a kind of text.
type form struct {
	kind string // for the manual
	// check returns the text to keep, or what is wrong with it.
	check func(text string) (kept, problem string)
}

// Forms of several sections.
var (
	plainText = checked("text", anyText)
	filePath  = checked("path", anyText)
	named     = matching("name", nodeName.MatchString,
		"%q: want 1 to 63 letters, digits, dots, dashes or underscores, a letter or digit at both ends")
	host     = matching("host or IP", isHost, "%q is not an IP address or a host name")
	hostPort = checked("address", checkHostPort)
	domain   = form{"domain", func(name string) (string, string) {
		name = strings.ToLower(strings.TrimSuffix(name, "."))
		if !isDomain(name) {
			return "", strconv.Quote(name) + " is not a domain name"
		}
		return name, ""
	}}
)

func anyText(string) (problem string) { return "" }

// checked is a form that keeps texts as they are. check returns what is wrong with a text.
func checked(kind string, check func(text string) (problem string)) form {
	return form{kind, func(text string) (string, string) { return text, check(text) }}
}

// matching is a form that keeps texts as they are. %q in the problem stands for the text.
func matching(kind string, fits func(text string) bool, problem string) form {
	return checked(kind, func(text string) string {
		if fits(text) {
			return ""
		}
		return strings.ReplaceAll(problem, "%q", strconv.Quote(text))
	})
}

func checkHostPort(address string) (problem string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !isHost(host) {
		return strconv.Quote(address) + " is not host:port"
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return strconv.Quote(address) + ": want a port from 1 to 65535"
	}
	return ""
}

func isHost(host string) bool { return net.ParseIP(host) != nil || isDomain(host) }

// domainLabel is RFC 1123 §2.1, and the underscore that service names use.
var domainLabel = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?$`)

func isDomain(name string) bool {
	if len(name) > 253 {
		return false
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		if !domainLabel.MatchString(label) {
			return false
		}
	}
	return true
}
