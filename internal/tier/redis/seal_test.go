package redis

import (
	"bytes"
	"strings"
	"testing"

	"rookery/internal/object"
)

func TestRedisSeesNeitherNamesNorRecords(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: s.address})
	given, name := bytes.Clone(record), f.sealer.name(key)
	f.put(key, given)
	first := s.value(name)
	f.put(key, given)
	if len(first) != len(record)+sealBytes || strings.Contains(first, "record") || first == s.value(name) || !bytes.Equal(given, record) {
		t.Errorf("values %q and %q of %q", first, s.value(name), given)
	}
	f.expect(key, record)
	open(t, Server{Address: s.address}).expect(key, record)
	open(t, Server{Address: s.address}, func(o *Options) { o.Secret += "x" }).expect(key, nil)
}

func TestEachPartOfAKeyChangesItsName(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range []sealer{{"p:", nil}, {"p:", []byte(secret)}} {
		for _, k := range []object.Key{
			key, otherKey,
			{Bucket: "bucketn", Name: "ame", OriginID: 1},
			{Bucket: "bucket", Name: "name", OriginID: 3},
			{Bucket: "bucket", Name: "name", OriginID: 1, Version: "v"},
			{Bucket: "bucket", Name: "name", OriginID: 1, Variant: "a:b"},
		} {
			name := s.name(k)
			if seen[name] || !strings.HasPrefix(name, "p:") || strings.Contains(name, "bucket") {
				t.Errorf("%s has the name %s", k, name)
			}
			seen[name] = true
		}
	}
}

func TestChangedValuesAreMisses(t *testing.T) {
	s := startServer(t)
	f := open(t, Server{Address: s.address})
	f.put(key, record)
	f.put(otherKey, record)
	name := f.sealer.name(key)
	good := s.value(name)
	changed := []string{s.value(f.sealer.name(otherKey)), string(record), good + "x"}
	for i := range len(good) {
		flipped := []byte(good)
		flipped[i] ^= 1
		changed = append(changed, string(flipped), good[:max(i, 1)])
	}
	for _, value := range changed {
		s.set(name, value)
		f.expect(key, nil)
	}
	s.reply("GETRANGE", "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n")
	f.expect(key, nil)
	if got := f.gets.rejected.Get(); got != uint64(len(changed))+1 {
		t.Errorf("%d of %d values are counted as invalid", got, len(changed)+1)
	}
}

func TestLongValuesAreNotRead(t *testing.T) {
	for _, secret := range []string{"", secret} {
		s := startServer(t)
		f := open(t, Server{Address: s.address}, func(o *Options) { o.Secret = secret })
		f.put(key, make([]byte, 110))
		f.expect(key, make([]byte, 110))
		f.put(key, make([]byte, 100_000))
		f.expect(key, nil)
		s.with(func() {
			if s.longest > 110+sealBytes+1 || f.gets.rejected.Get() > 0 {
				t.Errorf("Redis sent %d bytes, and %d values are invalid", s.longest, f.gets.rejected.Get())
			}
		})
	}
}
