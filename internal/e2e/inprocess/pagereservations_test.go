package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestReservationsOfAPurgeNeedTheRightToList(t *testing.T) {
	t.Parallel()
	operators, ann := withOperatorAnn(t)
	c := newCluster(t, 1, operators)
	c.post(0, purgePath, `{"bucket": "secret", "key": "/users/bob", "id": "x", "wait": "1m"}`, nil)
	for sender, want := range map[string]int{token: 1, ann: 0} {
		var progress admin.Purge
		var past admin.PurgeHistory
		c.asOperator(sender, 0, http.MethodGet, "/admin/cache/purges/x", &progress)
		c.asOperator(sender, 0, http.MethodGet, "/admin/cache/purges", &past)
		if !progress.Complete || len(progress.Warnings) != want || len(past.Purges[0].Warnings) != want {
			t.Errorf("got %+v and %+v, want %d warnings in each", progress, past, want)
		}
	}
}

func TestPageKeepsWhatAPurgeHasLeftOut(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, withTeams)
	var sent admin.Purge
	c.asOperator("ci-secret", 1, http.MethodPost, purgePath+"/b/k", &sent)
	testkit.Until(t, "the progress names the other entry", func() bool {
		var v admin.Purge
		c.asOperator("ci-secret", 0, http.MethodGet, "/admin/cache/purges/"+sent.ID, &v)
		return slices.Equal(v.LeftOut, []string{"other"})
	})
	b.login("http://"+c.AdminAddress(0)+"/#purge", "team-secret")
	b.awaitRows("#purges-rows", "Object b/k (except in other)")
	b.press("#purges-rows", "Progress")
	b.await("#progress-text", "Complete, except in other")
	b.await("#progress-warnings", "was not purged")
}

func TestPageWarnsOfAMistypedBucket(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, everyBucket)
	b.login("http://"+c.AdminAddress(0)+"/#purge", token)
	b.replaceText("#purge-form input[name=bucket]", "nwes")
	b.purgeName("k")
	b.await("#progress-text", "Complete, with a warning")
	b.await("#progress-warnings", `S3 has no bucket "nwes"`)
}

func TestPageOfAPrewarmingWithRefusedReads(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, longLeases)
	c.put("k", 1000, s3test.Meta{})
	c.S3.Script(bucket, "k", s3test.Stub{Status: 403, Code: "AccessDenied"})
	b.login("http://"+c.AdminAddress(0)+"/#warm", token)
	b.await("#warm-rows", "No tasks yet")
	b.expectScript(`performance.now = () => 0; ""`, "")
	b.replaceText("#warm-form [name=prefix]", "\r")
	b.await("#warm-rows", "ended with errors\n1 of 1 objects could not be read")
	b.awaitRows("#warm-errors", "b/k")

	b.keys("\r") // the second Enter comes at once, by the page's clock
	c.put("other", 1000, s3test.Meta{})
	b.replaceText("#warm-form [name=prefix]", "other\r")
	b.awaitRows("#warm-rows", "b/other", "b/")
	b.await("#warm-errors", "No errors")
	b.expectScript(`performance.now = () => 3000; ""`, "")
	b.keys("\r")
	b.awaitRows("#warm-rows", "b/other", "b/other", "b/")
}

func TestPageExportsTheFiguresOnTheScreen(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, longLeases)
	o := c.put("k", 1000, s3test.Meta{})
	c.read(0, o)
	b.login("http://"+c.AdminAddress(0)+"/#savings", token)
	b.await("#savings-rows", "b\t1\t")
	b.expectScript(`window.fetch = () => new Promise(() => {}); ""`, "") // the screen stays as it is
	c.read(0, o)
	_, rows := b.export("Export by bucket (CSV)")
	if got := fmt.Sprint(rows[0]["requests_origin"], rows[0]["requests_hot"], rows[0]["requests_disk"]); got != "100" {
		t.Errorf("got the row %v, want only the one miss that the screen has", rows[0])
	}
}

func TestPageNamesAStoppedNode(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 3, fastGossip)
	c.awaitMembers(0, 3)
	c.leave(2)
	b.login("http://"+c.AdminAddress(0)+"/#nodes", token)
	b.await("#nodes-rows", "rook-2\tstopped on")
	b.fits("stopped")
	c.start(2, "127.0.0.1:0")
	b.await("#nodes-rows", "rook-2\tready")
	b.lacks("#nodes-rows", "stopped")
}
