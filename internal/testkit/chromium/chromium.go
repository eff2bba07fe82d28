// Package chromium starts a headless browser for a test.
package chromium

import (
	"context"
	"os"
	"testing"

	"github.com/chromedp/chromedp"
)

// Context returns the context for the actions of a browser that reaches only 127.0.0.1. The first action starts the
// program, which ends with the test.
func Context(t testing.TB, program string, options ...chromedp.ExecAllocatorOption) context.Context {
	options = append(options,
		chromedp.ExecPath(program), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, end := chromedp.NewContext(t.Context(), chromedp.WithAllocatorOptions(options...))
	t.Cleanup(end)
	return ctx
}
