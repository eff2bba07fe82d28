package config

import (
	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/parser"

	"rookery/internal/lib/savedtext"
)

// LineOf returns the line of a key such as buckets[0].hooks.request[1] in a valid file; 0 if the file does not show it.
func LineOf(text []byte, key string) int {
	file, err := parser.ParseBytes(protect([]byte(savedtext.Text(text))), 0)
	if err != nil {
		return 0
	}
	path, err := yaml.PathString("$." + key)
	if err != nil {
		return 0
	}
	node, err := path.FilterFile(file)
	if err != nil || node == nil {
		return 0
	}
	return node.GetToken().Position.Line
}
