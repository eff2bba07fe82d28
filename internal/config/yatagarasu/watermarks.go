package yatagarasu

import (
	"regexp"
	"strings"
)

// watermarks translates the section watermark of a bucket, which is on.
func (t *translator) watermarks(file, bucket *section, b *node) {
	old := bucket.section("watermark")
	old.ignore("the images of marks are cached like other objects", "cache_ttl_seconds")
	rules := old.list("rules")
	if len(rules) == 0 {
		t.remark(old.at, nil, "%s: has no effect: it has no rules", old.path)
		return
	}
	b.set("images.enabled", "true", old.at)
	t.remark(old.at, b.at("images.watermarks", old.at), "%s: now marks every read, also one without parameters; "+
		"matching objects that are not images get 403, and so do crops and rotations", old.path)
	for _, one := range rules {
		rule := b.add("images.watermarks", one.at)
		t.pattern(one, t.prefix(bucket), rule)
		for _, mark := range one.list("watermarks") {
			t.mark(file, mark, rule.add("marks", mark.at))
		}
	}
}

// value returns the text of a scalar, or "".
func (s *section) value(name string) string {
	if f := s.take(name); f != nil {
		return s.t.text(f.Value)
	}
	return ""
}

// prefix returns the part of a bucket's paths before the objects' names.
func (t *translator) prefix(bucket *section) string {
	prefix := bucket.value("path_prefix")
	if prefix == "" {
		prefix = "/" + bucket.value("name")
	}
	return strings.TrimSuffix(prefix, "/") + "/"
}

// pattern translates a pattern of paths into patterns of names.
func (t *translator) pattern(old *section, prefix string, rule *node) {
	pattern := old.value("pattern")
	if pattern == "" {
		t.refuse(old.at, "%s: is missing", old.key("pattern"))
		return
	}
	globs, literal := globsOfNames(pattern, prefix)
	for i := range globs {
		globs[i] = quote(globs[i])
	}
	text := strings.Join(globs, ", ")
	key := rule.set("glob", "["+text+"]", old.take("pattern").Value.At)
	if !literal {
		t.remark(key.from, key, "%s: matched nothing, since Yatagarasu compared it with whole paths such as %sa.jpg: "+
			"now it matches the keys %s", old.key("pattern"), prefix, text)
	}
}

func (t *translator) mark(file, old *section, to *node) {
	for _, name := range []string{"type", "position", "opacity", "margin"} {
		old.copy(name, to, name)
	}
	if old.value("type") == "image" {
		t.markSource(file, old, to)
		old.copy("width", to, "width")
		old.copy("height", to, "height")
		return
	}
	t.markText(old, to)
	for _, name := range []string{"font_size", "color", "rotation", "tile_spacing"} {
		old.copy(name, to, name)
	}
}

var variable = regexp.MustCompile(`\{\{[^{}]*\}\}`)

// markText copies a text without its unknown variables, which gave nothing.
func (t *translator) markText(old *section, to *node) {
	key := old.copy("text", to, "text")
	if key == nil {
		return
	}
	key.text = quote(variable.ReplaceAllStringFunc(old.take("text").Value.Text, func(found string) string {
		if trimmed := "{{" + strings.Trim(found, "{} ") + "}}"; t.IsVariable(trimmed) {
			return trimmed
		}
		t.remark(key.from, key, "%s: %s is unknown and gives nothing, as it did", old.key("text"), found)
		return ""
	}))
}

// markSource copies the source of an image. In s3://, Yatagarasu has the name at S3, and Rookery a bucket of the file.
func (t *translator) markSource(file, old *section, to *node) {
	key := old.copy("source", to, "source")
	rest, inS3 := strings.CutPrefix(old.value("source"), "s3://")
	if !inS3 {
		return
	}
	atS3, name, _ := strings.Cut(rest, "/")
	for _, b := range file.list("buckets") {
		if b.section("s3").value("bucket") == atS3 {
			key.text = quote("s3://" + validName(b.value("name")) + "/" + name)
			return
		}
	}
}
