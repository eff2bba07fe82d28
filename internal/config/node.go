package config

// Node has the node's name and directory.
type Node struct {
	Name     string // unique in the cluster
	Zone     string // "" if unknown
	ZoneFile string // the file that Zone is from; "" for none
	DataDir  string
}

const defaultDataDir = "/var/lib/rookery"

func (n *Node) keys() keys {
	return keys{
		key("name", text(&n.Name, named, "").as("", "the host's name"), "rook-0",
			"Unique in the cluster. 1–63 letters, digits, dots, dashes or underscores"),
		key("zone", zoneName(&n.Zone).shownIf(func() bool { return n.ZoneFile == "" }), "eu-1a",
			"The node's availability zone"),
		key("zone_file", text(&n.ZoneFile, filePath, "").after(n.readZoneFile), "/zone/name",
			"Reads `zone` from a file. If that is empty or missing, the zone is unknown"),
		key("data_dir", text(&n.DataDir, filePath, defaultDataDir), "/data",
			"Holds the directory `cache`. Each node needs its own"),
	}
}

// check sets the default name, which is the host's.
func (n *Node) check(s *section) {
	if n.Name != "" || s.has("name") {
		return
	}
	host, err := s.doc.hostname()
	if err != nil || !nodeName.MatchString(host) {
		s.doc.fail(s.at, "%s: is missing, and the host's name (%q) cannot be a node's", s.key("name"), host)
		return
	}
	n.Name = host
}
