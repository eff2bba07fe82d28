package config

import (
	"encoding/json"
	"maps"
	"regexp"
	"strings"
)

// schema is a JSON Schema, or a part of one.
type schema = map[string]any

const (
	referencePattern = `\$\{`
	durationPattern  = `^[0-9][0-9.a-zµ]*$`
	conditionSchema  = "#/definitions/condition"
	sizePattern      = `^[0-9]+([KMGT]i?B|B)?$`
)

// Schema returns the JSON Schema (draft 7) of configuration files, for editors. It does not contain
// the rules between keys.
func Schema() []byte {
	top := schemaOf((&Config{}).keys())
	top["$schema"] = "http://json-schema.org/draft-07/schema#"
	top["required"] = []string{"buckets"}
	top["definitions"] = schema{"condition": schemaOf((&Condition{}).keys(0))}
	top["title"] = "Configuration of a Rookery node"
	text, err := json.MarshalIndent(top, "", "  ")
	if err != nil {
		panic(err) // maps, lists, texts and numbers can always be written
	}
	return append(text, '\n')
}

// link is a link in Markdown.
var link = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)

// schemaOf returns the schema of a section.
func schemaOf(keys keys) schema {
	properties, dependencies, required := schema{}, schema{}, []string{}
	for _, k := range keys {
		if k.outcome == refusedKey && k.schema == nil {
			continue
		}
		properties[k.name] = k.jsonSchema()
		if k.required {
			required = append(required, k.name)
		}
		if k.partner != "" {
			dependencies[k.name] = schema{"required": []string{k.partner}}
		}
	}
	all := schema{"type": []string{"object", "null"}, "properties": properties, "additionalProperties": false}
	if len(required) > 0 {
		all["required"] = required
	}
	if len(dependencies) > 0 {
		all["dependencies"] = dependencies
	}
	return all
}

func (k *keySpec) jsonSchema() schema {
	all := schema{}
	maps.Copy(all, k.schema)
	if k.keys != nil {
		all = schemaOf(k.keys)
		if short, ok := k.schema["items"]; ok { // an element may be a scalar
			all = schema{"anyOf": []any{all, short}}
		}
		if k.other != nil {
			all = schema{"anyOf": []schema{all, k.other}}
		}
		if k.isList {
			all = listOf(all)
		}
		if k.isMap {
			all = schema{"type": []string{"object", "null"}, "additionalProperties": all}
		}
	}
	if k.oldKeys != nil {
		all = schema{"anyOf": []schema{all, schemaOf(k.oldKeys)}}
	}
	if k.doc != "" {
		all["description"] = strings.ReplaceAll(link.ReplaceAllString(k.doc, "$1"), "`", "")
	}
	if k.outcome != current {
		all["deprecated"] = true
	}
	return all
}

func listOf(items schema) schema {
	return schema{"type": []string{"array", "null"}, "items": items}
}

// oneOrList is a text or a list of them.
func oneOrList() schema {
	return schema{"type": []string{"string", "array"}, "items": schema{"type": "string"}}
}

// orReference also accepts a text with ${NAME}.
func orReference(is schema) schema {
	return schema{"anyOf": []schema{is, {"type": "string", "pattern": referencePattern}}}
}
