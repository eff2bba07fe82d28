package prewarm

import (
	"bufio"
	"encoding/csv"
	"io"
	"slices"
	"strings"

	"rookery/internal/lib/savedtext"
)

// separators are those that spreadsheets and databases write between columns.
const separators = ",;\t"

// noSeparator is the separator of a table with one column, whose keys may contain the others.
const noSeparator = '\x1f'

// layoutBytes is how much of a list decides its layout.
const layoutBytes = 8 << 10

// The titles of columns, as title returns them.
var (
	bucketTitles = []string{"bucket", "bucketname", "s3bucket"}
	keyTitles    = []string{"key", "keys", "objectkey", "s3key", "keyname"}
	// weakKeyTitles are those of keys if no column has one of keyTitles.
	weakKeyTitles = []string{"name", "object", "objectname", "path"}
	// otherTitles show that a row is a header.
	otherTitles = []string{
		"size", "bytes", "version", "versionid", "islatest", "isdeletemarker", "lastmodified", "lastmodifieddate",
		"etag", "storageclass", "id", "count", "hits", "requests",
	}
)

// layout is the form of a list, by its first row.
type layout struct {
	separator rune
	skip      int      // rows before the first object
	titles    []string // the cells of the first row, as title returns them
	quoted    bool     // the first row begins with a quotation mark
	padded    bool     // blanks follow its separators
}

// peekLayout returns the text in UTF-8, of which nothing has been consumed, and its layout.
func peekLayout(text io.Reader) (io.Reader, layout) {
	from := bufio.NewReaderSize(savedtext.Reader(text), layoutBytes)
	start, _ := from.Peek(layoutBytes) // an error comes again with the next read
	l := layout{separator: noSeparator}
	line, rest := firstLine(savedtext.Text(start))
	// Excel names the separator in a first line.
	if named, ok := strings.CutPrefix(line, "sep="); ok && len(named) == 1 && strings.Contains(separators, named) {
		l.skip = 1
		line, _ = firstLine(rest)
	}
	// Neither a title nor a bucket's name contains a separator, so the first one is the table's.
	if i := strings.IndexAny(line, separators); i >= 0 {
		l.separator = rune(line[i])
		l.padded = line[i] != '\t' && strings.HasPrefix(line[i+1:], " ")
	}
	l.quoted = strings.HasPrefix(line, `"`)
	cells, _ := l.reader(strings.NewReader(line)).Read() // none if it is not a row
	for _, cell := range cells {
		l.titles = append(l.titles, title(cell))
	}
	return from, l
}

// firstLine returns the first line that is not blank, and the text after it.
func firstLine(text string) (line, rest string) {
	for rest = text; strings.TrimSpace(line) == "" && rest != ""; {
		line, rest, _ = strings.Cut(rest, "\n")
	}
	return strings.TrimRight(line, " "), rest
}

var betweenWords = strings.NewReplacer("_", "", " ", "")

// title makes "Object Key", "object_key" and "ObjectKey" equal.
func title(cell string) string { return betweenWords.Replace(strings.ToLower(cell)) }

func (l *layout) reader(text io.Reader) *csv.Reader {
	rows := csv.NewReader(text)
	rows.Comma, rows.TrimLeadingSpace, rows.FieldsPerRecord, rows.ReuseRecord = l.separator, l.padded, -1, true
	return rows
}

// column returns the first column with one of the titles; -1 if there is none.
func (l *layout) column(titles ...string) int {
	return slices.IndexFunc(l.titles, func(t string) bool { return slices.Contains(titles, t) })
}

// header returns the columns that the first row names, if that row is a header. inText is for a file in which
// each line could be a key: there, a header must be unmistakable.
func (l *layout) header(inText bool) (c columns, ok bool) {
	c = columns{
		bucket: l.column(bucketTitles...), key: l.column(keyTitles...),
		latest: l.column("islatest"), deleted: l.column("isdeletemarker"),
		size: -1, count: len(l.titles), // a spreadsheet may have rounded the sizes
	}
	strong := c.key >= 0
	if !strong {
		c.key = l.column(weakKeyTitles...)
	}
	hasOther := c.bucket >= 0 || l.column(otherTitles...) >= 0
	switch {
	case c.key < 0:
		return c, false
	case inText:
		return c, strong && (hasOther || l.quoted && c.count == 1)
	case c.key == 1: // "acme,key" is a row of S3 Batch Operations, and ",key" a header of pandas
		return c, hasOther || l.titles[0] == ""
	}
	return c, strong || hasOther || c.count == 1
}
