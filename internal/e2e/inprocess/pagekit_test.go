package inprocess

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
)

// newRequestedBrowser is newBrowser for the longer tests, which only make test-page runs.
func newRequestedBrowser(t *testing.T) *browser {
	t.Helper()
	testkit.Env(t, "ROOKERY_BROWSER", "test-page")
	return newBrowser(t)
}

// login opens an address of the page, and logs in there.
func (b *browser) login(address, token string) {
	b.t.Helper()
	b.do(chromedp.Navigate(address), chromedp.WaitVisible(chromedp.CSS("#token")), chromedp.SendKeys(chromedp.CSS("#token"), token+"\r"),
		chromedp.WaitVisible(chromedp.CSS("#pages")))
}

// visit sets the part of the address after "#", and waits until the page has handled the change.
func (b *browser) visit(link string) {
	b.t.Helper()
	b.expectScript(fmt.Sprintf(`new Promise((done) => { onhashchange = () => done(""); location.hash = %q; })`, link), "")
}

// replaceText selects the text of a field, and types over it.
func (b *browser) replaceText(field, keys string) {
	b.t.Helper()
	b.do(chromedp.WaitVisible(chromedp.CSS(field)))
	b.expectScript(fmt.Sprintf(`{ const field = document.querySelector(%q); field.focus(); field.select(); "" }`, field), "")
	b.keys(keys)
}

// lacks checks that the visible text of an element has none of these texts.
func (b *browser) lacks(selector string, texts ...string) {
	b.t.Helper()
	got := b.text(selector)
	for _, text := range texts {
		if strings.Contains(got, text) {
			b.t.Errorf("%s has %q, want it without: %s", selector, text, got)
		}
	}
}

// press clicks the first link or button in an element whose text or label is name, once there is one.
func (b *browser) press(within, name string) {
	b.t.Helper()
	testkit.Until(b.t, fmt.Sprintf("%s has %q", within, name), func() bool {
		return evaluate[bool](b, fmt.Sprintf(`{
			const found = Array.from(document.querySelectorAll(%q + " :is(a, button)"))
				.find((e) => e.checkVisibility() && (e.ariaLabel ?? e.textContent) === %q);
			found?.focus();
			found?.click();
			found !== undefined;
		}`, within, name))
	})
}

// awaitRows waits until the first cells of a table's body have these texts.
func (b *browser) awaitRows(body string, want ...string) {
	b.t.Helper()
	var got []string
	defer func() {
		if !slices.Equal(got, want) {
			b.t.Logf("%s has %q", body, got)
		}
	}()
	testkit.Until(b.t, fmt.Sprintf("%s has %q", body, want), func() bool {
		got = evaluate[[]string](b, fmt.Sprintf("Array.from(document.querySelector(%q).rows, (row) => row.cells[0].textContent)", body))
		return slices.Equal(got, want)
	})
}

// expectScript checks the text that a script's promise returns.
func (b *browser) expectScript(script, want string) {
	b.t.Helper()
	if got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise)); err != nil || got != want {
		b.t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// legend returns the values in the legend of a chart, without the time.
func (b *browser) legend(chart string) []string {
	b.t.Helper()
	b.await(chart+" .u-legend", ":")
	return evaluate[[]string](b,
		fmt.Sprintf("Array.from(document.querySelectorAll(%q), (cell) => cell.textContent).slice(1)", chart+" .u-value"))
}

// refused checks that the console's only problems so far are answers with a status, and forgets them.
func (b *browser) refused(status string) {
	b.t.Helper()
	testkit.Until(b.t, "the console reports "+status, func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		before := len(b.problems)
		b.problems = slices.DeleteFunc(b.problems, func(p string) bool { return strings.Contains(p, status) })
		return len(b.problems) < before
	})
}

// overflows is a script that returns the elements that a reader would have to scroll sideways.
const overflows = `[document.documentElement, ...document.querySelectorAll(".wide, dialog")]
	.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.ariaLabel ?? e.tagName).join(", ")`

// fits checks that the page fits a phone and a desktop. If ROOKERY_SHOTS names a directory, it saves screenshots of both
// there, light and dark.
func (b *browser) fits(name string) {
	b.t.Helper()
	for _, screen := range []struct {
		name          string
		width, height int64
	}{{"narrow", 360, 740}, {"wide", 1200, 900}} {
		b.do(chromedp.EmulateViewport(screen.width, screen.height))
		b.drawn()
		if wide := evaluate[string](b, overflows); wide != "" {
			b.t.Errorf("%s is wider than %d pixels: %s", name, screen.width, wide)
		}
		if dir := os.Getenv("ROOKERY_SHOTS"); dir != "" {
			for _, scheme := range []string{"dark", "light"} {
				b.screenshot(scheme, filepath.Join(dir, fmt.Sprintf("%s-%s-%s.png", name, screen.name, scheme)))
			}
		}
	}
}

// drawn waits until the charts have adapted to a change of the screen.
func (b *browser) drawn() {
	b.t.Helper()
	const frames = "(async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); return true; })()"
	if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](frames, chromedp.EvalAwaitPromise)); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) screenshot(scheme, file string) {
	b.t.Helper()
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
	if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, media); err != nil {
		b.t.Fatal(err)
	}
	b.drawn()
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	}
	if err == nil {
		err = os.WriteFile(file, png, 0o644)
	}
	testkit.Must(b.t, err)
}
