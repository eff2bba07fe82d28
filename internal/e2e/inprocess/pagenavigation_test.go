package inprocess

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
)

func TestPageShowsTheNextTeamNoFormerNames(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		withTeams(cfg, o)
		next := config.AdminToken{Name: "next", Token: "next-secret", Actions: []string{"view"}, Buckets: []string{"other"}}
		cfg.Admin.Tokens = append(cfg.Admin.Tokens, next)
	})
	b.login("http://"+c.AdminAddress(0)+"/", "team-secret")
	b.lookUp("merger.pdf")
	b.press("header", "Log out")
	b.expectScript(`document.querySelector("#token").value = "next-\u200bsecret"; ""`, "")
	b.keys("\r")
	b.await("#login-error", "not printable ASCII")
	b.replaceText("#token", "next-secret\r")
	b.do(chromedp.WaitVisible(chromedp.CSS("#pages")))
	b.awaitRows("#folder-rows", "other")
	b.lacks("#pages", "merger")
	b.expectScript(`[location.hash, ...new FormData(document.querySelector("#lookup")).values()].join()`, "#objects,other,")
}

func TestPageAfterBack(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	address := "http://" + c.AdminAddress(0) + "/"
	b.login(address, token)
	b.open("nodes")
	b.expectScript(`history.back(); ""`, "")
	b.do(chromedp.WaitVisible(chromedp.CSS("#overview")))

	b.open("purge")
	b.do(chromedp.Click(chromedp.CSS("#purge-form [value=bucket]")), chromedp.WaitNotVisible(chromedp.CSS("#purge-name")))
	b.expectScript(`addEventListener("unload", () => {}); ""`, "") // the browser keeps only the form's values
	b.do(chromedp.Navigate(address + "health"))
	b.expectScript(`history.back(); ""`, "")
	b.do(chromedp.WaitVisible(chromedp.CSS("#purge-form")))
	b.await("#purges-rows", "No purges yet")
	b.expectScript(`String(document.querySelector("#purge-form").elements.scope.value === "bucket" ===
		document.querySelector("#purge-name").hidden)`, "true")
}

func TestPageKeepsTheFocusAboveAPurgesProgress(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	for i := range 60 {
		c.put(fmt.Sprint(10+i), 1, s3test.Meta{})
	}
	b.login("http://"+c.AdminAddress(0)+"/#objects?bucket=b", token)
	b.press("#folder-rows", "Purge b/40")
	b.expectScript(`document.querySelector(".opener").scrollIntoView({block: "end"}); ""`, "")
	b.press("#confirm", "Purge")
	b.await("#objects-purge", "Complete")
	for range 6 {
		b.drawn()
		b.expectScript(`String(document.activeElement.getBoundingClientRect().bottom <=
			document.querySelector("#objects-purge").getBoundingClientRect().top)`, "true")
		b.keys("\t")
	}
}
