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

// keysTable is a table in the manual with the comment before it, which names its sections, separated by commas.
var keysTable = regexp.MustCompile(`<!-- keys: ([^ ]+) -->\n(\n(\|.*\n)+)?`)

const tableHead = "| setting | type | default | meaning |\n|---|---|---|---|\n"

// The declarations of the keys generate the manual's tables: see -update.
func TestManualIsCurrent(t *testing.T) {
	is := readText(t, manual)
	tables := map[string]string{} // by section
	for _, m := range keysTable.FindAllStringSubmatch(is, -1) {
		for section := range strings.SplitSeq(m[1], ",") {
			tables[section] = m[1]
		}
	}
	rows := map[string][]string{}
	isOld := func(d declared) bool { return d.outcome != current }
	for _, d := range withPairsJoined(withoutRepeats(slices.DeleteFunc(declaredKeys(), isOld))) {
		name := d.table(tables)
		if name == "" {
			t.Errorf("%s has no table for %s: add one with <!-- keys: SECTION -->", manual, d.path)
		}
		if d.doc == "" {
			t.Errorf("%s has no description", d.path)
		}
		rows[name] = append(rows[name], d.row())
	}
	want := keysTable.ReplaceAllStringFunc(is, func(old string) string {
		name := keysTable.FindStringSubmatch(old)[1]
		return "<!-- keys: " + name + " -->\n\n" + tableHead + strings.Join(rows[name], "")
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
	}
	for block, i := range at {
		rows[i].doc = repeatedText(sharedBlocks[block], names[block], all)
	}
	return rows
}

// repeatedText describes keys that repeat those of the block first. It names them unless they are all of that block.
func repeatedText(first string, names []string, all []declared) string {
	text := "As in `" + strings.TrimSuffix(first, ".") + "`"
	isMissing := func(d declared) bool {
		name, ok := strings.CutPrefix(d.path, first)
		return ok && !slices.Contains(names, "`"+name+"`")
	}
	if slices.ContainsFunc(all, isMissing) {
		return text + ": " + strings.Join(names, ", ")
	}
	return text
}

// secondOfPair matches the description of a key that only completes the one before it.
var secondOfPair = regexp.MustCompile("^(Reads `\\w+` from a file instead|The matching secret key)$")

// withPairsJoined gives a secret and its file one row, and likewise an access key and its secret key.
func withPairsJoined(all []declared) (rows []declared) {
	for _, d := range all {
		if secondOfPair.MatchString(d.doc) && rows[len(rows)-1].live == d.live {
			rows[len(rows)-1].path += "`, `" + d.path
			continue
		}
		rows = append(rows, d)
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
		if ok && slices.ContainsFunc(all, isSame) {
			return block
		}
	}
	return ""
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

// table returns the name of a key's table: that of the longest section that its path begins with.
func (d *declared) table(tables map[string]string) string {
	best := ""
	for _, section := range slices.Sorted(maps.Keys(tables)) {
		if strings.HasPrefix(d.path, section+".") || strings.HasPrefix(d.path, section+"[].") {
			best = tables[section]
		}
	}
	return best
}

func (d *declared) row() string {
	initial, kind, restart, meaning := d.initial, d.kind, " *restart*", d.doc
	switch {
	case d.required:
		initial = "required"
	case initial == "none":
		initial = ""
	}
	if d.live {
		restart = ""
	}
	if kind == "true or false" {
		kind = "boolean"
	}
	if d.needsExample() {
		meaning += ". Example: `" + d.example + "`"
	}
	return fmt.Sprintf("| `%s`%s | %s | %s | %s |\n", d.path, restart, kind, initial, meaning)
}

// openKinds matches the types that do not say how to write a value.
var openKinds = regexp.MustCompile(`^(map |expression|condition|pattern|bitrate|code or class)`)

// openKeys matches the keys whose text has a form of its own.
var openKeys = regexp.MustCompile(`(\.(glob|join|opa_policy_path|allowed_origins)|rules\[]\.match|` +
	`s3\.(endpoint|prefix)|^jwt\.claims(\[]\.(claim|path))?)$`)

// needsExample reports whether the manual shows the key's example. The others are only tested.
func (d *declared) needsExample() bool {
	isOpenURL := d.kind == "URL" && !strings.HasPrefix(d.initial, "`")
	return d.example != "" && (isOpenURL || openKinds.MatchString(d.kind) || openKeys.MatchString(d.path))
}

// The manual has no table of Yatagarasu's keys, so the node must name each one that it ignores or refuses.
func TestOldKeysWithoutEffectAreNamed(t *testing.T) {
	for _, d := range declaredKeys() {
		value := map[outcome]string{ignoredKey: d.example, refusedKey: "false"}[d.outcome]
		if value == "" {
			continue
		}
		_, warnings, err := parse("f", fileOf(t, d.path, value), docsEnvironment(), thisHost)
		got, want := fmt.Sprint(warnings, err), strings.ReplaceAll(d.path, "[]", "[0]")+":"
		if !strings.Contains(got, want) || strings.Contains(got, "unknown key") {
			t.Errorf("got %s, want a message about %s", got, want)
		}
	}
}
