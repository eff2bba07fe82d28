package config

import (
	"strings"
	"testing"
)

func TestErrorsHaveTheSamePositionsWithCRLF(t *testing.T) {
	const text = `# a comment
buckets:
  - name: b # another
    s3: {bucket: b, region: eu-1}
    unknown: 1
    hooks:
      request:
        - deny: true
          when: >-
            key == 'a' ||
            kex == 'b'
`
	for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")} {
		_, _, err := Parse("file", []byte(saved), func(string) (string, bool) { return "", false })
		for _, want := range []string{"file:5:5: ", "file:11:13: "} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: no %q in %v", saved[:14], want, err)
			}
		}
	}
}
