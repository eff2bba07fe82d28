package config

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"rookery/internal/testkit"
)

// These files are small, but nested too deep, or huge once their aliases are replaced.
func TestHugeFilesAreRefused(t *testing.T) {
	aliases := "jwt:\n  claims:\n    - &a0 {claim: c, operator: exists}\n"
	for i := range 6 {
		aliases += fmt.Sprintf("    - &a%d {and: [%s]}\n", i+1, strings.TrimSuffix(strings.Repeat(fmt.Sprintf("*a%d, ", i), 10), ", "))
	}
	chain := "x:\n  - &a0 []\n"
	for i := range 200 {
		chain += fmt.Sprintf("  - &a%d [*a%d]\n", i+1, i)
	}
	for name, c := range map[string]struct{ text, want string }{
		"itself":          {"jwt: {claims: [&a {not: *a}]}", "the alias refers to itself"},
		"each other":      {"x: &a [&b [*a]]\ny: *b", "the alias refers to itself"},
		"aliases":         {aliases, "aliases make the file too large"},
		"a chain":         {chain, "more than 100 deep with the aliases followed"},
		"brackets":        {"x: " + strings.Repeat("[", 40000) + strings.Repeat("]", 40000), "values within values, more than 100 deep"},
		"open brackets":   {"x: " + strings.Repeat("[{a: ", 40000), "values within values, more than 100 deep"},
		"dashes":          {strings.Repeat("- ", 400_000) + "x", "values within values, more than 100 deep"},
		"question marks":  {strings.Repeat("? ", 400_000) + "x", "values within values, more than 100 deep"},
		"deeper lines":    {deeper(), "values within values, more than 100 deep"},
		"a large message": {"node: {name: '" + strings.Repeat("ä", 300_000) + "'}", "…"},
		"many errors":     {strings.Repeat("x: y\n", 9_000), "more errors from here on"},
		"many keys":       {strings.Repeat("x: y\n", 100_000), "more than 10000 keys in one section"},
	} {
		t.Run(name, func(t *testing.T) {
			const buckets = "\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}}]\n"
			_, _, err := Parse("f", []byte(c.text+buckets), environment())
			if err == nil || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 200*maxMessageBytes {
				t.Errorf("%.2000v", err)
			}
		})
	}
}

func TestOddYAMLIsRefused(t *testing.T) {
	for _, text := range []string{
		":", "?", "-", ": :", "\n:", "[:", "]:", "{:}", "- :", "? :\n: ?", "#:\n:", "...\n:", "---\n:", "*a", "&a", "&a *a", "!!x :",
	} {
		if _, _, err := Parse("f", []byte(text), environment()); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func deeper() string {
	var b strings.Builder
	for i := range 500 {
		fmt.Fprintf(&b, "%sa:\n", strings.Repeat(" ", i))
	}
	return b.String()
}

func TestManyAliasesAreAccepted(t *testing.T) {
	testkit.Slow(t)
	text := ttlLine + "buckets:\n  - {name: b0, s3: &s3 {bucket: b, anonymous: true, region: r}, auth: {enabled: false}}\n"
	for i := range 3000 {
		text += fmt.Sprintf("  - {name: b%d, s3: *s3, auth: {enabled: false}}\n", i+1)
	}
	if c := mustParse(t, text, environment()); len(c.Buckets) != 3001 || c.Buckets[3000].S3.Region != "r" {
		t.Errorf("%d buckets", len(c.Buckets))
	}
}

// Editors on Windows save UTF-16, byte order marks and \r\n. Non-breaking spaces come from web pages.
func TestFilesOfWindowsEditors(t *testing.T) {
	const text = "node: {data_dir: /é}\r\ncache: {ttl: 1h}\r\n" +
		"buckets: [{name: b, s3: {bucket: b, anonymous: true}, auth: {enabled: false}}]\r\n"
	for name, order := range map[string]binary.AppendByteOrder{"little endian": binary.LittleEndian, "big endian": binary.BigEndian} {
		var saved []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			saved = order.AppendUint16(saved, unit)
		}
		if c := mustParse(t, string(saved), environment()); c.Node.DataDir != "/é" {
			t.Errorf("UTF-16, %s: node.data_dir is %q", name, c.Node.DataDir)
		}
	}
	for _, text := range []string{
		"node:\n \u00a0name: a\n", "node:\n  name:\u00a0a\n", "node:\n  name\u00a0: a\n", "node: {name: a\u00a0}\n",
	} {
		_, _, err := Parse("f", []byte(text), environment())
		if err == nil || !strings.Contains(err.Error(), "non-breaking space") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
