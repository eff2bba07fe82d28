package object

import "testing"

func TestSpread(t *testing.T) {
	source := Key{Bucket: "b", Name: "film"}
	k := source
	k.Variant = SpreadVariant("video", 17, "a b:@3 c")
	if number, rest, ok := k.Spread(); k.Variant != "video:@17 a b:@3 c" || number != 17 || rest != "a b:@3 c" || !ok {
		t.Errorf("%q has %d, %q, %v", k.Variant, number, rest, ok)
	}
	if k.ExtentHash(0) != source.ExtentHash(17) || k.ExtentHash(2) != k.ExtentHash(0) {
		t.Error("the number does not decide the owner of all extents")
	}
	if n := testing.AllocsPerRun(10, func() { _ = k.ExtentHash(0) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	for _, k.Variant = range []string{"", "v", "v:1 a", "v:@1", "v:@ a", "v:@01 a", "v:@+1 a", "v:@4294967296 a", "v:x:@1 a"} {
		if _, _, ok := k.Spread(); ok || k.ExtentHash(0) != source.ExtentHash(0) {
			t.Errorf("%q has a spread number", k.Variant)
		}
	}
}
