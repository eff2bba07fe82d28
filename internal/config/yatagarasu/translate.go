package yatagarasu

import (
	"cmp"
	"fmt"
	"slices"
)

// Key and Name in a file's top section select this package: `compat: yatagarasu`.
const (
	Key  = "compat"
	Name = "yatagarasu"
)

// Options are what a translation needs to know.
type Options struct {
	// Expand replaces the references to the environment in a text. It returns "" if a variable is not
	// set.
	Expand func(text string) string
	// Has reports whether Rookery has a key, such as "buckets.auth.jwt.secret".
	Has func(key string) bool
	// IsVariable reports whether the text of a watermark may have a variable, such as "{{date}}".
	IsVariable func(text string) bool
	// DataDir returns a directory for a node whose file names none; see Home. Nil leaves the key out.
	DataDir func() (string, error)
	// CheckRedis returns what is wrong with a text that has only the key redis, or "". With nil, nothing is.
	CheckRedis func(text []byte) (problem string)
}

// Remark says what became of a key of the old file.
type Remark struct {
	At   Position
	Text string
}

// Translation is a file of Rookery that does what the old file asks for.
type Translation struct {
	Text []byte
	// Remarks list what was changed or ignored, in the order of the old file.
	Remarks []Remark
	// Refused lists what Rookery cannot do. Then the file must not start a node.
	Refused []Remark

	lines []Position
}

// Origin returns the position in the old file that a line of the new one is from.
func (t *Translation) Origin(line int) Position {
	if line < 1 || line > len(t.lines) {
		return Position{1, 1}
	}
	return t.lines[line-1]
}

// translator holds the state of one translation.
type translator struct {
	Options
	remarks, refused []Remark
	sections         []*section          // in the order in which they were opened
	opened           map[string]*section // by path
	file             *node               // the new file
	// memory is the least cache.memory in MiB that the server's limits need.
	memory int
	cached bool // the file or one of its buckets turns the cache on
	// knowsProxies: the file has server.trusted_proxies.
	knowsProxies bool
	// uncached are the buckets whose reads are all revalidated.
	uncached []*node
}

// Translate translates an old file. A nil root is an empty file.
func Translate(root *Value, o Options) *Translation {
	t := &translator{Options: o, file: new(node), opened: map[string]*section{}}
	old := t.open("", Position{1, 1}, root)
	old.take(Key)
	t.server(old.section("server"), old.section("metrics"))
	t.buckets(old)
	t.tokens(old.section("jwt"))
	t.cache(old.section("cache"))
	t.redis(old.section("cache"))
	t.log(old)
	t.audit(old.section("audit_log"))
	t.imagesAtTheTop(old)
	t.own(old)
	t.home(old.section("cache").at)
	t.unread()
	t.file.stateLast()
	for _, all := range [][]Remark{t.remarks, t.refused} {
		slices.SortStableFunc(all, func(a, b Remark) int {
			return cmp.Or(cmp.Compare(a.At.Line, b.At.Line), cmp.Compare(a.At.Column, b.At.Column))
		})
	}
	done := &Translation{Remarks: t.remarks, Refused: t.refused}
	done.write(t.file)
	return done
}

// remark records a change. The remark is also a comment above the new key, if there is one.
func (t *translator) remark(at Position, to *node, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.remarks = append(t.remarks, Remark{at, text})
	if to != nil {
		to.comments = append(to.comments, text)
	}
}

// refuse records what Rookery cannot do.
func (t *translator) refuse(at Position, format string, args ...any) {
	t.refused = append(t.refused, Remark{at, fmt.Sprintf(format, args...)})
}
