package prewarm

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rookery/internal/lib/savedtext"
	"rookery/internal/object"
)

// columns are the indexes of values in a CSV file; -1 for those that it lacks.
type columns struct {
	bucket, key, latest, deleted, size int
	count                              int // of the header's columns; 0 without a header
}

// batchColumns are those of a manifest of S3 Batch Operations. It may also have versions, which do not matter here:
// clients read the current ones.
var batchColumns = columns{bucket: 0, key: 1, latest: -1, deleted: -1, size: -1}

// maxRow is the most bytes that a row may have. An inventory may contain access control lists.
const maxRow = 64 << 10

var errLongRow = errors.New("too long")

// boundedRows is a text in which a row ends after maxRow bytes at most, because csv.Reader has a whole row in memory.
type boundedRows struct {
	io.Reader
	left int // how much may be read until the next row
}

// Read implements io.Reader.
func (b *boundedRows) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, errLongRow
	}
	n, err := b.Reader.Read(p)
	b.left -= n
	return n, err
}

// readCSV reads a table with the columns that its header names, or else with the given ones.
func (r *ListReader) readCSV(text io.Reader, given columns) error {
	text, l := peekLayout(text)
	if named, ok := l.header(false); ok {
		l.skip++
		return r.readRows(text, l, named)
	}
	return r.readRows(text, l, given)
}

func (r *ListReader) readRows(text io.Reader, l layout, c columns) error {
	bounded := &boundedRows{Reader: savedtext.TableWithLineFeeds(text)}
	rows := l.reader(bounded)
	last := 0
	for {
		bounded.left = maxRow
		row, err := rows.Read()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, errLongRow):
			return &savedtext.LineError{Line: last + 1, Text: "is too long, or lacks a closing quotation mark"}
		case err != nil:
			return err // it names the line
		}
		last, _ = rows.FieldPos(0)
		if !slices.ContainsFunc(row, func(cell string) bool { return strings.TrimSpace(cell) != "" }) {
			continue
		}
		if l.skip > 0 {
			l.skip--
			continue
		}
		o, use, problem := r.parseRow(row, c)
		if problem != "" {
			return &savedtext.LineError{Line: last, Text: problem}
		}
		if use {
			if err := r.Add(o); err != nil {
				return err
			}
		}
	}
}

// parseRow returns the object of a row. use is false for former versions and deleted objects. problem quotes nothing:
// the operator who sees it may not be allowed to read the files that a manifest names.
func (r *ListReader) parseRow(row []string, c columns) (o object.Listed, use bool, problem string) {
	value := func(column int) string {
		if column < 0 || column >= len(row) {
			return ""
		}
		return strings.TrimSpace(row[column])
	}
	if problem := c.check(row); problem != "" {
		return o, false, problem
	}
	if c.bucket >= 0 && !r.IsSource(value(c.bucket)) {
		return o, false, "is not of the bucket that is to be read" + c.headerHint()
	}
	if !r.Outdated && (strings.EqualFold(value(c.latest), "false") || strings.EqualFold(value(c.deleted), "true")) {
		return o, false, ""
	}
	o.Size = -1
	if c.bucket < 0 { // not a list of S3: it has names, as a text does
		o.Name = strings.TrimRight(row[c.key], " \t")
		return o, true, nameProblem(o.Name)
	}
	key, problem := decodeKey(value(c.key))
	o.Name, use = r.Source.ShownAs(key)
	if size := value(c.size); size != "" {
		n, err := strconv.ParseInt(size, 10, 64)
		if err != nil || n < 0 {
			return o, false, "has an invalid size"
		}
		o.Size = n
	}
	return o, use, problem
}

// check returns the problem of a row with the wrong number of cells.
func (c *columns) check(row []string) (problem string) {
	switch {
	case c.count > 0 && len(row) != c.count:
		return fmt.Sprintf("has %d columns, and the header has %d: "+
			"put keys that contain the separator in quotation marks", len(row), c.count)
	case len(row) <= max(c.bucket, c.key):
		return "has no bucket and key" + c.headerHint()
	}
	return ""
}

// headerHint ends the problem of a row that a header might explain.
func (c *columns) headerHint() string {
	if c.count > 0 {
		return ""
	}
	return ` (rows are "bucket,key", unless line 1 is a header with the column "key")`
}

// decodeKey decodes a key as S3 encodes it: a blank is "+" or "%20".
func decodeKey(encoded string) (name, problem string) {
	name, err := url.QueryUnescape(encoded)
	if err != nil || strings.ContainsAny(encoded, " \t\r\n\x00") {
		return "", `has a key that is not URL-encoded, as keys beside a bucket are: ` +
			`for plain keys, use a header with "key" and no "bucket"`
	}
	return name, nameProblem(name)
}

func nameProblem(name string) string {
	switch {
	case !utf8.ValidString(name):
		return "has a key that is not UTF-8"
	case name == "" || len(name) > object.MaxNameBytes:
		return fmt.Sprintf("has a key of %d bytes, and names have 1 to %d", len(name), object.MaxNameBytes)
	}
	return ""
}
