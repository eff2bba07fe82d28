package inprocess

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// focusName is a script that returns the name of the element with the focus: its label, or else its text.
const focusName = `{
	const e = document.activeElement;
	e === document.body ? "" : (e.ariaLabel ?? e.labels?.[0]?.textContent ?? e.textContent).trim();
}`

// keys types into the element with the focus.
func (b *browser) keys(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// tab presses Tab until an element whose name begins with a text has the focus, and then types keys.
func (b *browser) tab(name, keys string) {
	b.t.Helper()
	testkit.Wait{Details: b.screen}.Until(b.t, fmt.Sprintf("Tab reaches %q", name), func() bool {
		b.keys(kb.Tab)
		return strings.HasPrefix(evaluate[string](b, focusName), name)
	})
	b.keys(keys)
}

// awaitFocus waits until an element whose name begins with a text has the focus.
func (b *browser) awaitFocus(name string) {
	b.t.Helper()
	testkit.Wait{}.UntilNoProblem(b.t, fmt.Sprintf("%q has the focus", name), func() string {
		if got := evaluate[string](b, focusName); !strings.HasPrefix(got, name) {
			return fmt.Sprintf("%q has it", got)
		}
		return ""
	})
}

// tabToPage opens a page with the keyboard.
func (b *browser) tabToPage(title string) {
	b.t.Helper()
	b.tab("Skip to the content", "")
	b.tab(title, kb.Enter)
	b.await("section:not([hidden]) > h1:focus", title)
}

// confirmByKeys confirms the open dialog of a purge.
func (b *browser) confirmByKeys() {
	b.t.Helper()
	b.awaitFocus("Cancel")
	b.tab("Purge", kb.Enter)
}

// TestPageWithAKeyboard does each job without a pointer.
func TestPageWithAKeyboard(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].S3.Timeout = time.Hour // a held task runs until it is cancelled
	})
	hit := c.put("hit/k", 1000, s3test.Meta{})
	for range 5 {
		c.read(0, hit)
		c.awaitFetches()
	}
	for k := range 3 {
		c.read(0, c.put(fmt.Sprint("missed/", k), 1000, s3test.Meta{}))
	}
	host := c.AdminAddress(0)
	b.do(chromedp.Navigate("http://" + host + "/"))
	b.awaitFocus("Admin token")
	b.keys(token + kb.Enter)
	b.awaitFocus("Overview")

	b.step("sort, share and export savings", func(t *testing.T) { savingsByKeys(b) })
	b.step("open a request", func(t *testing.T) {
		b.tabToPage("Requests")
		b.await("#requests-state", "Watching")
		c.expectStatus(404, 0, "GET", "nothing", "", nil)
		b.tab("GET b/nothing", kb.Enter)
		b.await("#requests-rows tr.open", "No such object or bucket")
		c.read(0, hit)
		b.awaitRows("#requests-rows", "GET b/hit/k", "GET b/nothing") // although the table has the focus
		b.await("#requests-rows tr.open:focus", "GET b/nothing")
		b.fits("open-request")
	})
	b.step("browse, look up and purge an object", func(t *testing.T) { objectsByKeys(b) })
	b.step("prewarm and cancel", func(t *testing.T) {
		c.put("slow", 1000, s3test.Meta{})
		defer c.S3.Hold(bucket, "slow", s3test.BeforeHeaders).Open()
		b.tabToPage("Prewarm")
		b.await("#warm-rows", "No tasks yet")
		b.tab("Prefix", "slow"+kb.Enter)
		b.awaitRows("#warm-rows", "b/slow")
		b.tab("Cancel", "")
		c.prewarm(0, "POST", "", `{"bucket": "b", "prefix": "hit/"}`)
		b.awaitRows("#warm-rows", "b/hit/", "b/slow") // although the table has the focus
		b.awaitFocus("Cancel")
		b.keys(kb.Enter)
		b.await("#warm-rows", "cancelled")
		b.awaitFocus("Prewarming tasks")
	})
	b.step("purge a prefix, and see an earlier purge", func(t *testing.T) {
		b.tabToPage("Purge")
		b.tab("One object", kb.ArrowDown)
		b.tab("Prefix", "missed/"+kb.Enter)
		b.confirmByKeys()
		b.await("#progress-text", "Complete")
		b.awaitFocus("Progress")
		b.awaitRows("#purges-rows", "Prefix b/missed/", "Object b/hit/k")
		b.tab("b/hit/k", kb.Tab+kb.Enter)
		b.await("#progress-what", "b/hit/k")
	})
	b.tab("Log out", kb.Enter)
	b.awaitFocus("Admin token")
	b.quiet(host, token)
}

func savingsByKeys(b *browser) {
	b.tabToPage("Savings")
	b.tab("Time", "Last 7")
	b.tab("Group by", kb.ArrowDown)
	b.awaitRows("#savings-rows", "b/missed/", "b/hit/")
	b.tab("Sort by", kb.ArrowDown)
	b.awaitRows("#savings-rows", "b/hit/", "b/missed/")
	b.tab("Skip to the content", kb.Enter)
	b.awaitFocus("Savings")
	b.expectScript("location.hash", "#savings?period=7&by=prefix&sort=saved")
	b.do(chromedp.Reload())
	b.awaitRows("#savings-rows", "b/hit/", "b/missed/")
	if name, _ := b.download(func() { b.tab("Export by prefix", kb.Enter) }); !strings.Contains(name, "by-prefix") {
		b.t.Errorf("got the file %s, want one by prefix", name)
	}
}

func objectsByKeys(b *browser) {
	b.tabToPage("Objects")
	b.awaitRows("#folder-rows", "b")
	b.tab("Key or prefix", "hit/"+kb.Enter)
	b.awaitRows("#folder-rows", "k")
	b.lacks("#objects", "Link to this object")
	b.tab("k", kb.Enter)
	b.await("#found-text", "All bytes are cached")
	b.tab("k", "")
	b.tab("Purge b/hit/k", kb.Enter)
	b.awaitFocus("Cancel")
	b.keys(kb.Escape)
	b.await("#folder-rows button:focus", "Purge")
	b.keys(kb.Enter)
	b.confirmByKeys()
	b.await("#folder-rows", "k\t1,000 B\tnone")
	b.await("#folder-rows button:focus", "Purge")
	b.tab("Close", kb.Enter)
	b.await("#folder-rows button:focus", "Purge")
}

// TestPageWithAHastyPointer clicks twice, goes back while a dialog is open, and cancels a purge just before the next.
func TestPageWithAHastyPointer(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	c.put("k", 1000, s3test.Meta{})
	b.login("http://"+c.AdminAddress(0)+"/#warm", token)
	b.await("#warm-rows", "No tasks yet")
	at := evaluate[[]float64](b,
		"{ const box = document.querySelector('#warm-form button').getBoundingClientRect(); [box.x + 9, box.y + 9] }")
	b.do(chromedp.MouseClickXY(at[0], at[1]))
	b.await("#warm-text", "Started")
	b.do(chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	b.press("#warm-form", "Check")
	b.awaitRows("#warm-rows", "Check of b/", "b/")

	b.open("purge")
	b.do(chromedp.SendKeys(chromedp.CSS("#purge-name input"), "k\r"), chromedp.WaitVisible(chromedp.CSS("#confirm")))
	b.expectScript(`new Promise((done) => { onhashchange = () => done(""); history.back(); })`, "")
	b.expectScript(`String(document.querySelector("#confirm").open)`, "false")
	b.awaitFocus("Prewarm")

	// The second question begins before the browser reports the end of the first.
	b.open("purge")
	b.expectScript(`{
		const form = document.querySelector("#purge-form");
		form.requestSubmit();
		document.querySelector("#confirm").close("cancel");
		form.elements.name.value = "confirmed";
		form.requestSubmit();
		"";
	}`, "")
	b.press("#confirm", "Purge")
	b.await("#progress-text", "Complete")
	if sent := len(b.queries(purgePath)); sent != 1 {
		t.Errorf("got %d purges, want only the confirmed one", sent)
	}
}

// TestPageHasWordsForEachReason compares the page's table with those of the manual.
func TestPageHasWordsForEachReason(t *testing.T) {
	script, err := os.ReadFile("../../../admin/page/files/reasons.js")
	testkit.Must(t, err)
	for file, head := range map[string]string{"reference/logs.md": "| reason |", "reference/metrics.md": "| `reason` |"} {
		text, err := os.ReadFile("../../../docs/" + file)
		testkit.Must(t, err)
		_, table, _ := strings.Cut(string(text), "\n"+head)
		table, _, _ = strings.Cut(table, "\n\n")
		firstCells := strings.Join(regexp.MustCompile(`\n\| [^|]+`).FindAllString(table, -1), "")
		reasons := regexp.MustCompile(`\w+`).FindAllString(firstCells, -1)
		if len(reasons) < 20 {
			t.Errorf("%s has the reasons %q, want at least 20", file, reasons)
		}
		for _, reason := range reasons {
			if !strings.Contains(string(script), "\n  "+reason+": ") {
				t.Errorf("reasons.js has no words for %s of %s", reason, file)
			}
		}
	}
}
