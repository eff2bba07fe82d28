package config

import (
	"fmt"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"rookery/internal/object"
)

// OnWrite says whether uploads are cached, and when S3 is asked for their headers.
type OnWrite int

// The values of buckets[].cache.on_write.
const (
	OnWriteOff   OnWrite = iota
	OnWriteEager         // after each upload
	OnWriteLazy          // at the first read
)

// onWrite is a boolean that may also be lazy.
func onWrite(to *OnWrite) value {
	const want = "true, false or lazy"
	parse := func(v scalar) (OnWrite, string) {
		_, isBool := v.node.(*ast.BoolNode)
		switch text := strings.ToLower(strings.TrimSpace(v.text)); {
		case text == "lazy":
			return OnWriteLazy, ""
		case (isBool || v.filled) && text == "true":
			return OnWriteEager, ""
		case (isBool || v.filled) && text == "false":
			return OnWriteOff, ""
		}
		return OnWriteOff, fmt.Sprintf("want %s, got %q", want, v.source)
	}
	print := func(is OnWrite) any { return [...]any{false, true, "lazy"}[is] }
	return scalarOf(to, OnWriteOff, want, parse, print).described(want, schema{"anyOf": []schema{
		{"type": "boolean"}, {"enum": []string{"lazy"}}, {"type": "string", "pattern": referencePattern},
	}})
}

// WritePolicy returns how the cache uses the bucket's writes.
func (b *Bucket) WritePolicy() object.WritePolicy {
	isExclusive := b.Profile == exclusiveProfile
	return object.WritePolicy{
		IsExclusive: isExclusive, KeepsUploads: b.OnWrite == OnWriteLazy,
		IsWatched: isExclusive || b.Writes || b.IsFollowed(),
	}
}
