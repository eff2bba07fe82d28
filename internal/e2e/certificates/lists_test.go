package certificates

import (
	"fmt"
	"slices"
	"testing"

	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
)

func TestDeltaListAloneOpensNothing(t *testing.T) {
	w := prepare(t, withTLS, inproc.Bucket("b", anyone))
	w.put("b/o", "secret")
	other := certtest.NewCA(t, "other")
	delta := w.ca.ListWith(t, certtest.DeltaOf(1), tomorrow)
	w.write("clients.crt", certtest.PEM(w.ca, other))
	w.write("clients.crl", delta)
	cfg, _, err := w.load()
	testkit.Must(t, err)
	testkit.Must(t, run.Check(t.Context(), cfg))
	expect(t, fmt.Sprint(run.MissingRevocationList(t.Context(), cfg)), `"CN=clients" has a delta list`)

	w.start().awaitLog("level=WARN", "a revocation list is missing")
	ann, bob := w.as(w.ann), w.as(w.bob)
	ann.Get("/b/o").StatusIs(403)
	w.awaitLog(`"reason":"revocation_list_missing"`)
	w.as(other.Issue(t, "eve")).Get("/b/o").StatusIs(200)

	w.change("clients.crl", slices.Concat(w.ca.List(t, tomorrow, w.bob), delta))
	testkit.Must(t, run.MissingRevocationList(t.Context(), cfg))
	ann.Get("/b/o").StatusIs(200)
	bob.Get("/b/o").StatusIs(403)

	w.write("clients.crl", delta)
	w.awaitLog("the previous ones stay in use", "has a delta list")
	ann.Get("/b/o").StatusIs(200)
	bob.Get("/b/o").StatusIs(403)
}
