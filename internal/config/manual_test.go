package config

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "update the tables in docs/reference/configuration.md, and testdata/defaults.yaml")

// keysTable is a table in the manual with its two comments. The first names a section, or the
// outcome of keys of Yatagarasu.
var keysTable = regexp.MustCompile(`(?s)<!-- keys: ([^ ]+) -->\n.*?<!-- end of keys -->`)

// The declarations of the keys generate the manual's tables: see -update.
func TestManualIsCurrent(t *testing.T) {
	is := readText(t, manual)
	tables := map[string]bool{}
	for _, m := range keysTable.FindAllStringSubmatch(is, -1) {
		tables[m[1]] = true
	}
	rows := map[string][]string{}
	for _, d := range withoutRepeats(declaredKeys()) {
		name := d.table(tables)
		if name == "" {
			t.Errorf("%s has no table for %s: add one with <!-- keys: SECTION -->", manual, d.path)
		}
		if d.doc == "" && d.outcome == current {
			t.Errorf("%s has no description", d.path)
		}
		rows[name] = append(rows[name], d.row())
	}
	want := keysTable.ReplaceAllStringFunc(is, func(old string) string {
		name := keysTable.FindStringSubmatch(old)[1]
		head := heads[name]
		if head == "" {
			head = "| key | type | default | example | meaning |\n|---|---|---|---|---|\n"
		}
		return "<!-- keys: " + name + " -->\n\n" + head + strings.Join(rows[name], "") + "\n<!-- end of keys -->"
	})
	if is == want {
		return
	}
	if !*update {
		t.Fatalf("%s does not fit the declarations of the keys. Update it with: go test ./internal/config -update", manual)
	}
	if err := os.WriteFile(manual, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

// sharedBlocks maps the beginning of a block's keys to that of the block that it repeats.
var sharedBlocks = map[string]string{
	"buckets[].cache.freshness.": "cache.freshness.", "buckets[].s3.replicas[].": "buckets[].s3.", "jwt.issuers[].": "jwt.",
	"buckets[].rate_limits.": "server.rate_limits.", "buckets[].ip_filter.": "server.ip_filter.",
	"server.rate_limits.per_address.": "server.rate_limits.total.", "server.rate_limits.per_subject.": "server.rate_limits.total.",
}

// withoutRepeats replaces the keys of a block that repeat those of another block with one row that names them.
func withoutRepeats(all []declared) (rows []declared) {
	names, at := map[string][]string{}, map[string]int{}
	for _, d := range all {
		block := d.repeatedBlock(all)
		if block == "" {
			rows = append(rows, d)
			continue
		}
		if names[block] == nil {
			at[block], rows = len(rows), append(rows, declared{path: block + "…", live: d.live})
		}
		names[block] = append(names[block], "`"+strings.TrimPrefix(d.path, block)+"`")
		rows[at[block]].doc = fmt.Sprintf("As in `%s`: %s", strings.TrimSuffix(sharedBlocks[block], "."), strings.Join(names[block], ", "))
	}
	return rows
}

// repeatedBlock returns the block of sharedBlocks in which the key only repeats another one, or "".
func (d *declared) repeatedBlock(all []declared) string {
	for block, first := range sharedBlocks {
		name, ok := strings.CutPrefix(d.path, block)
		isSame := func(o declared) bool {
			isInherited := strings.Contains(d.initial, strings.TrimSuffix(first, "."))
			return o.path == first+name && o.doc == d.doc && o.kind == d.kind && o.required == d.required &&
				(o.initial == d.initial || isInherited)
		}
		if ok && d.outcome == current && slices.ContainsFunc(all, isSame) {
			return block
		}
	}
	return ""
}

// heads are the heads of the tables for keys of Yatagarasu.
var heads = map[string]string{
	"moved":   "| key | example | is here |\n|---|---|---|\n",
	"ignored": "| key | example | no effect because |\n|---|---|---|\n",
	"refused": "| key | accepted | why |\n|---|---|---|\n",
}

// declared is a key with its path in the file. [] stands for the elements of a list.
type declared struct {
	path string
	keySpec
	live bool
}

func declaredKeys() []declared {
	return append(declaredIn("", (&Config{}).keys(), false), declaredIn("jwt.claims[].", (&Condition{}).keys(0), true)...)
}

func declaredIn(path string, keys keys, live bool) (all []declared) {
	for _, k := range keys {
		if k.elsewhere != "" {
			continue
		}
		may := live || k.reloadable
		all = append(all, declaredIn(path+k.name+".", k.oldKeys, may)...)
		switch {
		case k.keys == nil:
			all = append(all, declared{path + k.name, k, may})
		case k.isMap:
			all = append(all, declaredIn(path+k.name+".NAME.", k.keys, may)...)
		case k.isList:
			all = append(all, declaredIn(path+k.name+"[].", k.keys, may)...)
		default:
			all = append(all, declaredIn(path+k.name+".", k.keys, may)...)
		}
	}
	return all
}

// table returns the name of a key's table: the longest one that its path begins with.
func (d *declared) table(tables map[string]bool) string {
	if d.outcome != current {
		return map[outcome]string{movedKey: "moved", ignoredKey: "ignored", refusedKey: "refused"}[d.outcome]
	}
	best := ""
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		if strings.HasPrefix(d.path, name+".") || strings.HasPrefix(d.path, name+"[].") {
			best = name
		}
	}
	return best
}

func (d *declared) row() string {
	example := ""
	if d.example != "" {
		example = "`" + d.example + "`"
	}
	if d.outcome != current {
		return fmt.Sprintf("| `%s` | %s | %s |\n", d.path, example, d.reason())
	}
	initial, kind, restart := d.initial, d.kind, " *restart*"
	if d.required {
		initial = "required"
	}
	if d.live {
		restart = ""
	}
	if kind == "true or false" {
		kind, example = "boolean", ""
	}
	return fmt.Sprintf("| `%s`%s | %s | %s | %s | %s |\n", d.path, restart, kind, initial, example, d.doc)
}

// reason returns the last column for a key of Yatagarasu: the key to use or the reason, and the
// description.
func (d *declared) reason() string {
	use := d.use
	if strings.HasPrefix(use, ".") {
		use = d.path[:strings.LastIndex(d.path, ".")] + use
	}
	var parts []string
	switch {
	case use != "" && d.outcome == movedKey:
		parts = append(parts, "`"+use+"`")
	case use != "":
		parts = append(parts, "Not a key: use "+use)
	case d.why != "":
		parts = append(parts, strings.ToUpper(d.why[:1])+d.why[1:])
	}
	if d.doc != "" {
		parts = append(parts, d.doc)
	}
	return strings.Join(parts, ". ")
}
