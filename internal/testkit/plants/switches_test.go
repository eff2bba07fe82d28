package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"rookery/internal/testkit"
)

const tillSource = `package shop

import "strings"

type till[T any] struct{ sum int }

func (t *till[T]) add(_ bool, prices ...int) { t.sum += prices[0] }

func (till[T]) coin(string) int { return 1 }

func label(a, b string) (text string) {
	defer func() { text += "!" }()
	text, _, found := strings.Cut(a, b)
	_ = found
	return
}

func generic[T any]() int { return 2 }

func rescue() { _ = recover() }

const fee = 5
`

const tillTests = `package shop

import "testing"

func TestTill(t *testing.T) {
	var own till[int]
	if own.add(true, 7, 8); own.sum != 7 || own.coin("") != 1 || label("a-b", "-") != "a!" {
		t.Fatal("wrong")
	}
}
`

func TestSwitches(t *testing.T) {
	cases := []struct {
		name, texts string
		want        outcome // undecided if the bug needs a build of its own
	}{
		{"variadic", "-prices[0]\n+prices[1]", failed},
		{"same-function", "-t.sum +=\n+t.sum -=", failed},
		{"unnamed", "-return 1\n+return 0", failed},
		{"named-result", "-Cut(a, b)\n+Cut(b, a)", failed},
		{"harmless", "-_ = found\n+_ = !found\nfile: shop/till.go\n-t.sum +=\n+t.sum =", passed},
		{"generic", "-return 2\n+return 3", undecided},
		{"recover", "-_ = recover()\n+panic(recover())", undecided},
		{"signature", "-a, b string\n+b, a string", undecided},
		{"constant", "-fee = 5\n+fee = 6\nfile: shop/shop.go\n-* 3\n+* 4", undecided},
	}
	texts := map[string]string{}
	for _, c := range cases {
		texts[c.name+extension] = "bug: a bug\ntest: ./shop TestTill\nfile: shop/till.go\n" + c.texts
	}
	root := newModule(t, texts)
	for name, text := range map[string]string{"till.go": tillSource, "till_test.go": tillTests} {
		testkit.Must(t, os.WriteFile(filepath.Join(root, "shop", name), []byte(text), 0o600))
	}
	var plants []*plant
	for _, c := range cases {
		plants = append(plants, loadAll(root, []string{c.name}, t.Output())...)
	}
	s := newSwitched(root, plants)
	b, err := build(t.Context(), root, "./shop", t.TempDir(), s.sources())
	testkit.Must(t, err)
	for i, p := range plants {
		got, output := undecided, "no switch"
		if s.plants[p] {
			got, output = b.with(p).runTest(t.Context(), p.tests[0], time.Minute)
		}
		if got != cases[i].want {
			t.Errorf("%s: outcome %d, want %d: %s", p.name, got, cases[i].want, output)
		}
	}
}

func TestATypeErrorNamesItsPlant(t *testing.T) {
	root := newModule(t, map[string]string{"outdated.plant": shopPlant("TestPrice", "-* 3\n+* rate")})
	expectRun(t, root, nil, 1, "outdated.plant:1: undefined: rate", "1 plants, 1 not caught")
	expectRun(t, root, []string{"-check"}, 1, "outdated.plant:1: undefined: rate")
}
