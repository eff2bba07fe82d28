package config

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// zoneName is the name of a zone. Unlike other texts it may be empty, because Kubernetes sets an
// empty variable for a label that a pod does not have.
func zoneName(to *string) value {
	v := text(to, named, "")
	read := v.read
	v.read = func(s *section, key string) {
		if given, ok := s.node(key).(*ast.StringNode); ok {
			if name, err := substitute(reveal(given.Value), s.doc.getenv); err == nil && strings.TrimSpace(name) == "" {
				s.take(key)
				return
			}
		}
		read(s, key)
	}
	return v
}

// readZoneFile sets the zone to the content of its file.
func (n *Node) readZoneFile(s *section) {
	if s.has("zone") {
		s.fail("zone_file", "give zone or zone_file, not both")
		return
	}
	if n.ZoneFile == "" || s.doc.readZone == nil {
		return
	}
	file := s.doc.readZone(n.ZoneFile)
	switch name := strings.TrimSpace(file.text); {
	case file.problem != "":
		s.fail("zone_file", "%s: %s", n.ZoneFile, file.problem)
	case name == "":
		s.doc.warn(s.where("zone_file"), "%s: %s is empty or missing, so this node's zone is unknown",
			s.key("zone_file"), n.ZoneFile)
	case !nodeName.MatchString(name): // not quoted: a wrong path may lead to a secret
		s.fail("zone_file",
			"%s: want one line with the zone's name alone: 1 to 63 letters, digits, dots, dashes or underscores",
			n.ZoneFile)
	default:
		n.Zone = name
	}
}

// readZone reads the zone's file, once for each source. A missing file counts as empty.
func (s *source) readZone(path string) secretFile {
	if s.zone != nil {
		return *s.zone
	}
	s.zone = new(secretFile)
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
	case err == nil && info.IsDir():
		s.zone.problem = "is a directory"
	default:
		*s.zone = readSecretFile(path)
	}
	return *s.zone
}

// lacksZone reports whether the node has no zone. A file that was not read may still have one.
func (n *Node) lacksZone(d *document) bool {
	return n.Zone == "" && (n.ZoneFile == "" || d.readZone != nil)
}

// checkSpread handles a node without a zone: auto falls back to cluster, and zone is an error.
func (c *Cluster) checkSpread(s *section, node *Node) {
	switch {
	case c.Spread == "cluster" || !node.lacksZone(s.doc):
	case c.Spread == "auto":
		c.Spread = "cluster"
		s.doc.warn(s.where("spread"),
			"%s: auto acts as cluster, because this node's zone is unknown. "+
				"Bytes between zones are neither avoided nor counted: set node.zone or node.zone_file", s.key("spread"))
	default:
		s.fail("spread", "%s needs node.zone, the name of this node's zone", c.Spread)
	}
}
