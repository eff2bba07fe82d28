package try

import (
	"fmt"
	"os"
	"slices"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/parser"

	"rookery/internal/config"
)

// FindLines sets the lines of the report's hooks from the file that cfg is from. A line stays 0 if the file does not
// show it: if it is a pipe, which cannot be read again, or if an alias stands for the list.
func (r *Report) FindLines(cfg *config.Config, path string) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || len(r.Hooks) == 0 {
		return
	}
	file, err := parser.ParseFile(path, 0)
	if err != nil {
		return
	}
	name := cfg.Bucket(r.Bucket).Name
	bucket := slices.IndexFunc(cfg.Buckets, func(b config.Bucket) bool { return b.Name == name })
	for i := range r.Hooks {
		place, err := yaml.PathString(fmt.Sprintf("$.buckets[%d].%s", bucket, r.Hooks[i].Key))
		if err != nil {
			continue
		}
		if hook, err := place.FilterFile(file); err == nil && hook != nil {
			r.Hooks[i].Line = hook.GetToken().Position.Line
		}
	}
}
