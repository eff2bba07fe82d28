package yatagarasu

import (
	"bytes"
	"slices"
	"strings"
)

// writer writes the new file, and keeps the origin of each line.
type writer struct {
	text  bytes.Buffer
	lines []Position
}

// write fills in the text. Remarks about keys that the new file does not have are at its top.
func (t *Translation) write(file *node) {
	w, written := new(writer), map[string]bool{}
	file.eachComment(func(text string) { written[text] = true })
	for _, n := range t.Remarks {
		if !written[n.Text] {
			w.comment("", n.Text, n.At)
		}
	}
	for _, one := range file.inner {
		w.node(one, "", "")
	}
	t.Text, t.lines = w.text.Bytes(), w.lines
}

// stateLast moves the buckets to the end of the file, and auth.enabled to the end of each. A node then refuses a
// file that is cut short, instead of serving a bucket without its filter, policy server or watermarks.
func (n *node) stateLast() {
	for _, bucket := range n.moveLast("buckets").inner {
		bucket.moveLast("auth").moveLast("enabled")
	}
}

// moveLast moves a key to the end of its section, and returns it. It returns an empty node if the key is missing.
func (n *node) moveLast(name string) *node {
	i := slices.IndexFunc(n.inner, func(one *node) bool { return one.name == name })
	if i < 0 {
		return new(node)
	}
	moved := n.inner[i]
	n.inner = append(slices.Delete(n.inner, i, i+1), moved)
	return moved
}

func (n *node) eachComment(do func(text string)) {
	for _, text := range n.comments {
		do(text)
	}
	for _, one := range n.inner {
		one.eachComment(do)
	}
}

func (w *writer) line(text string, from Position) {
	w.text.WriteString(text + "\n")
	w.lines = append(w.lines, from)
}

func (w *writer) comment(indent, text string, from Position) {
	w.line(indent+"# "+strings.Join(strings.Fields(text), " "), from)
}

// isEmpty reports whether a section or list has nothing to write.
func (n *node) isEmpty() bool {
	for _, one := range n.inner {
		if !one.isEmpty() {
			return false
		}
	}
	return n.text == ""
}

// node writes a key. before is the text in front of its name: the indent, or the dash of a list's element.
func (w *writer) node(n *node, indent, before string) {
	margin := before[:len(before)-len(strings.TrimLeft(before, " "))]
	for _, text := range n.comments {
		w.comment(margin, text, n.from)
	}
	switch {
	case n.isEmpty():
		return
	case n.text != "":
		w.line(before+n.name+": "+n.text, n.from)
		return
	}
	w.line(before+n.name+":", n.from)
	for _, one := range n.inner {
		if n.isList {
			w.element(one, indent+"  ")
			continue
		}
		w.node(one, indent+"  ", indent+"  ")
	}
}

// element writes a section of a list.
func (w *writer) element(n *node, indent string) {
	before := indent + "- "
	for _, text := range n.comments {
		w.comment(indent, text, n.from)
	}
	for _, one := range n.inner {
		if one.isEmpty() {
			continue
		}
		w.node(one, indent+"  ", before)
		before = indent + "  "
	}
}
