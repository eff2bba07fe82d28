package inprocess

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
	"rookery/internal/testkit/chromium"
)

// browser is a Chromium with one tab.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu       sync.Mutex
	problems []string // errors and warnings in the console
	requests []string // the URLs of all requests
}

// newBrowser starts the browser that ROOKERY_BROWSER names, or else Debian's. The test is skipped if
// there is none.
func newBrowser(t *testing.T) *browser {
	t.Helper()
	path := os.Getenv("ROOKERY_BROWSER")
	if path == "" {
		var err error
		if path, err = exec.LookPath("chromium"); err != nil {
			t.Skip("chromium is not installed; ROOKERY_BROWSER can name another browser")
		}
	}
	ctx := chromium.Context(t, path, chromedp.Flag("lang", "en-US"))
	b := &browser{t: t, ctx: ctx}
	// The first action starts the browser, which ends with the context of this action.
	testkit.Must(t, chromedp.Do(ctx, chromedp.EmulateViewport(1200, 900)), chromedp.Listen(ctx, b.listen))
	messages := chromedp.Console(ctx)
	var reader sync.WaitGroup
	reader.Go(func() {
		for m, err := range messages {
			if err != nil {
				return // the browser has ended
			}
			if m.Type == "error" || m.Type == "warning" || m.Type == chromedp.ConsoleException {
				b.mu.Lock()
				b.problems = append(b.problems, fmt.Sprintf("%s: %s", m.Type, m.Text))
				b.mu.Unlock()
			}
		}
	})
	t.Cleanup(reader.Wait) // the browser's context has ended with that of the test
	return b
}

func (b *browser) listen(event any) {
	if sent, ok := event.(*network.EventRequestWillBeSent); ok {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.requests = append(b.requests, sent.Request.URL)
	}
}

// step runs a subtest, to which the browser's failures then belong.
func (b *browser) step(name string, run func(t *testing.T)) {
	whole := b.t
	defer func() { b.t = whole }()
	whole.Run(name, func(t *testing.T) {
		b.t = t
		run(t)
	})
}

// do runs actions that must succeed within 30 seconds.
func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeoutCause(b.ctx, 30*time.Second, errors.New("30 seconds have passed"))
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatalf("%v, %v\n%s", err, context.Cause(ctx), b.screen())
	}
}

// screen returns the visible text, for the log of a failed test.
func (b *browser) screen() string {
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
	return fmt.Sprintln(text, err)
}

func evaluate[T any](b *browser, script string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script))
	if err != nil {
		b.t.Fatalf("%s: %v", script, err)
	}
	return v
}

// text returns the text of the first element that matches a selector.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return evaluate[string](b, fmt.Sprintf("document.querySelector(%q)?.innerText ?? ''", selector))
}

// await waits until an element contains a text.
func (b *browser) await(selector, text string) {
	b.t.Helper()
	wait := testkit.Wait{Patience: 30 * time.Second, Every: 20 * time.Millisecond, Details: b.screen}
	wait.Until(b.t, fmt.Sprintf("%s contains %q", selector, text), func() bool { return strings.Contains(b.text(selector), text) })
}

// open follows a link of the navigation.
func (b *browser) open(page string) {
	b.t.Helper()
	b.do(chromedp.Click(chromedp.CSS("nav a[href='#"+page+"']")), chromedp.WaitVisible(chromedp.CSS("#"+page)))
}

// named checks that a screen reader has a name for everything that the page lets its user change.
func (b *browser) named(page string) {
	b.t.Helper()
	tree, err := chromedp.Call(b.ctx, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{})
	testkit.Must(b.t, err)
	controls := 0
	for _, n := range tree.Nodes {
		if n.Ignored || n.Role == nil {
			continue
		}
		switch role := string(n.Role.Value); role {
		case `"textbox"`, `"button"`, `"combobox"`, `"radio"`, `"checkbox"`, `"link"`, `"region"`, `"table"`:
			controls++
			if role != `"table"` && (n.Name == nil || len(n.Name.Value) <= len(`""`)) {
				b.t.Errorf("%s: a %s has no name", page, role)
			}
		}
	}
	if controls < 2 {
		b.t.Errorf("%s: only %d controls", page, controls)
	}
}

// quiet checks that nothing was reported in the console, and that every request went to a host,
// without the secret in its URL.
func (b *browser) quiet(host, secret string) {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.problems {
		b.t.Errorf("console: %s", p)
	}
	if len(b.requests) < 10 {
		b.t.Errorf("only %d requests were seen", len(b.requests))
	}
	for _, r := range b.requests {
		if u, err := url.Parse(r); err != nil || u.Host != host || strings.Contains(r, secret) {
			b.t.Errorf("a request to %s", r)
		}
	}
}
