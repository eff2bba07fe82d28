package logs

import (
	"errors"
	"strings"
)

var (
	errFormat  = errors.New("not a line of a log of S3, CloudTrail, CloudFront or Rookery")
	errBinary  = errors.New("has a zero byte: save the log as UTF-8 text, plain or with gzip")
	errParquet = errors.New("is a Parquet file: have AWS deliver the log as text or JSON")
	errBatch   = errors.New("is part of a batch of events: give one event a line, " +
		"as docs/guide/savings.md#logs shows")
)

// parser parses the lines of one file. Each line may have another format.
type parser struct {
	columns []field // from CloudFront's last header; nil before the first
	fields  fields
	clock   clock
}

// parse reads a line without its end. The error is errNoRequest for headers and for a node's other messages.
func (p *parser) parse(line string, r *Request) error {
	*r, p.fields = Request{Size: Unknown}, fields{}
	switch {
	case line == "": // in a collector's record
		return errNoRequest
	case strings.HasPrefix(line, "PAR1"):
		return errParquet
	case strings.IndexByte(line, 0) >= 0:
		return errBinary
	case strings.HasPrefix(line, "#"):
		if names, ok := strings.CutPrefix(line, "#Fields:"); ok {
			p.columns = columnsOf(names)
		}
		return errNoRequest
	case strings.HasPrefix(line, "{"):
		return p.json(line, r)
	case strings.HasPrefix(line, "time="):
		return p.text(line, r)
	case isBatch(line):
		return errBatch
	case isS3(line):
		return p.s3(line, r)
	case strings.IndexByte(line, '\t') >= 0, isHeader(line):
		return p.table(line, r)
	}
	return p.prefixed(line, r)
}

func (p *parser) json(line string, r *Request) error {
	switch err := p.fields.readJSON(line); {
	case err != nil:
		return err
	case p.fields[fieldStem] != "":
		return p.cloudFront(r)
	case p.fields[fieldEvent] != "":
		return p.cloudTrail([]byte(line), r)
	case isBatch(line):
		return errBatch
	case p.fields[fieldDigest] != "":
		return errNoRequest
	case p.fields[fieldOperation] != "" && p.fields[fieldMessage] == "":
		return p.s3Fields(r)
	case p.fields[fieldWrapped] != "" && p.fields[fieldMessage] == "":
		return p.parse(strings.TrimSpace(p.fields[fieldWrapped]), r)
	}
	return p.rookery(r)
}

// isBatch reports whether a line is of a JSON array, of CloudWatch's API or of Logs Insights.
func isBatch(line string) bool {
	return line == "[" || strings.HasPrefix(line, "[{") || strings.HasPrefix(line, `"events":`) ||
		strings.HasPrefix(line, `{"messageType":`) || strings.HasPrefix(line, "@timestamp,")
}

func (p *parser) text(line string, r *Request) error {
	if err := p.fields.readText(line); err != nil {
		return err
	}
	return p.rookery(r)
}

// table reads a line of CloudFront with separators.
func (p *parser) table(line string, r *Request) error {
	if isHeader(line) {
		p.columns = columnsOf(line)
		return errNoRequest
	}
	if err := p.splitColumns(line); err != nil {
		return err
	}
	return p.cloudFront(r)
}

// prefixed reads a line after the prefix that kubectl, Docker Compose, journalctl or CloudWatch's export has added.
func (p *parser) prefixed(line string, r *Request) error {
	text, json := strings.Index(line, " time="), strings.Index(line, ` {"`)
	switch {
	case json >= 0 && (text < 0 || json < text):
		return p.json(line[json+1:], r)
	case text >= 0:
		return p.text(line[text+1:], r)
	case p.columns != nil:
		return p.table(line, r)
	}
	return errFormat
}
