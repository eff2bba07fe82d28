package certificates

import (
	"os"
	"slices"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
)

// A file that ends after the first of two lists is valid, and revokes less. Its writer is older than the node.
func TestHalfWrittenListsWait(t *testing.T) {
	w := prepare(t, withTLS, inproc.Bucket("b", anyone))
	w.put("b/o", "secret")
	other := certtest.NewCA(t, "other")
	first := other.List(t, tomorrow)
	w.write("clients.crt", certtest.PEM(w.ca, other))
	w.write("clients.crl", slices.Concat(first, w.ca.List(t, tomorrow, w.bob)))
	file, err := os.OpenFile(w.path("clients.crl"), os.O_WRONLY|os.O_APPEND, 0)
	testkit.Must(t, err)
	defer file.Close()
	w.start()
	ann, bob := w.as(w.ann), w.as(w.bob)

	testkit.Must(t, file.Truncate(int64(len(first))))
	w.await("the change", func() bool { return testkit.ContainsAll(w.Log.String(), []string{"changed files are", "client_ca"}) })
	bob.Get("/b/o").StatusIs(403)
	ann.Get("/b/o").StatusIs(200)
	w.Reload()

	_, err = file.Write(w.ca.List(t, tomorrow, w.ann, w.bob))
	testkit.Must(t, err)
	testkit.Must(t, file.Close())
	w.awaitLog("changed files are in use")
	ann.Get("/b/o").StatusIs(403)
	if n := w.Count(`rookery_file_reload_errors_total{files="client_ca"}`); n > 0 {
		t.Errorf("%d errors", n)
	}
}
