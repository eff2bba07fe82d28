package config

import (
	"strings"

	"rookery/internal/lib/savedtext"
)

// ParseAdmin reads only the section admin of a file, so that commands can reach a running node while its file has a
// fault elsewhere. It ignores unknown keys in the section. It returns nil if the section is missing or has another
// fault, because the node's token must not go to a guessed address.
func ParseAdmin(text []byte, getenv Getenv) *Admin {
	d := &document{getenv: getenv}
	root := d.open(text)
	if root == nil { // the file is not YAML, but the section may be
		d = &document{getenv: getenv}
		root = d.open(linesOfSection(text, "admin"))
	}
	if root == nil || !root.isSection("admin") {
		return nil
	}
	d.errors = nil
	a := new(Admin)
	only := keys{nested("admin", part(a.keys()))}
	only.reset()
	root.read(only)
	if len(d.errors) > 0 {
		return nil
	}
	return a
}

// linesOfSection returns the line on which a key at the top begins, and the indented lines and comments that follow it.
func linesOfSection(text []byte, key string) (lines []byte) {
	for line := range strings.Lines(savedtext.Text(text)) {
		switch {
		case lines == nil && strings.HasPrefix(line, key+":"), lines != nil && strings.ContainsAny(line[:1], " \t#\n"):
			lines = append(lines, line...)
		case lines != nil:
			return lines
		}
	}
	return lines
}
