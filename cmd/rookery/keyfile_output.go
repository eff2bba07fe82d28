package main

import (
	"fmt"
	"regexp"
)

const listKeys = "aws s3api list-objects-v2 --bucket BUCKET --query 'Contents[].[Key]' --output text"

// toolOutputs are the lines that programs print in place of plain keys. Each could also be a key, so it only causes a
// warning.
var toolOutputs = []struct {
	line          *regexp.Regexp
	source, plain string
}{
	{regexp.MustCompile(`^\[?\d{4}-\d\d-\d\d \d\d:\d\d\S* +\S+ .|^\s*PRE .`), "the output of aws s3 ls", listKeys},
	{regexp.MustCompile(`\b(upload|download|copy|move|delete): .*s3://`), "the output of aws s3 sync or rm", listKeys},
	{regexp.MustCompile(`^(-{8,}|\|.*\|)$`), "the output of aws s3api with --output table", listKeys},
	{regexp.MustCompile(`\t|^None$`), "the output of aws s3api with --output text", listKeys},
	{regexp.MustCompile(`^\s*([\[{]\s*($|["{\]}])|".*",$|"\w+": )`), "JSON, such as that of aws s3api", listKeys},
	{regexp.MustCompile(`^\s*".*"$`), "the output of jq without -r", "jq -r '.Contents[].Key'"},
}

// outputWarning returns a warning if a line of a list looks like a program's output, and otherwise "".
func outputWarning(line string) string {
	for _, o := range toolOutputs {
		if o.line.MatchString(line) {
			return fmt.Sprintf("the line %q looks like %s. Each line is taken as a key, exactly as it is written. "+
				"This prints plain keys: %s", line, o.source, o.plain)
		}
	}
	return ""
}
