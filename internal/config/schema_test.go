package config

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// compiledSchema compiles the schema as editors do.
func compiledSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	text, err := jsonschema.UnmarshalJSON(bytes.NewReader(Schema()))
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("rookery.json", text); err != nil {
		t.Fatal(err)
	}
	compiled, err := compiler.Compile("rookery.json")
	if err != nil {
		t.Fatal(err)
	}
	return compiled
}

// validate checks a YAML file against the schema.
func validate(t *testing.T, s *jsonschema.Schema, text string) error {
	t.Helper()
	var file any
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	asJSON, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
	if err != nil {
		t.Fatal(err)
	}
	return s.Validate(value)
}

func TestSchemaAcceptsFilesThatStartANode(t *testing.T) {
	s := compiledSchema(t)
	files := map[string]string{
		"everything": everything, "smallest": smallest, "tokens": tokensFile, "old": readText(t, "testdata/yatagarasu.yaml"),
	}
	for _, pattern := range []string{
		"../../deploy/single.yaml", "../../deploy/three-nodes/*.yaml", "../../deploy/kubernetes/base/rookery.yaml",
	} {
		paths, _ := filepath.Glob(pattern)
		if len(paths) == 0 {
			t.Errorf("no %s", pattern)
		}
		for _, path := range paths {
			files[path] = readText(t, path)
		}
	}
	for _, d := range declaredKeys() {
		if d.example != "" {
			files[d.path] = string(fileOf(t, d.path, d.example))
		}
	}
	for name, text := range files {
		if err := validate(t, s, text); err != nil {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}

func TestSchemaRefusals(t *testing.T) {
	s := compiledSchema(t)
	for text, want := range map[string]string{
		"server: {prot: 80}":                "additional properties 'prot' not allowed",
		"server: {port: 0}":                 "minimum: got 0, want 1",
		"server: {port: eighty}":            "does not match pattern",
		"server: {port: '${PORT}'}":         "",
		"server: {drain: 5}":                "got number, want string",
		"server: {tls: {key: k}}":           "missing property 'cert'",
		"server: {tls: {min_version: '1'}}": "min_version",
	} {
		err := validate(t, s, text+oneBucket)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
