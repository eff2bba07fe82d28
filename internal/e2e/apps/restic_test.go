package apps

import (
	"encoding/json"
	"os/exec"
	"path/filepath"

	"rookery/internal/testkit"
)

// restic backs up folders into one repository, each as a snapshot with the folder's name as its tag.
type restic struct{ *site }

func startRestic(s *site) workload { return restic{s} }

func (r restic) restic(e endpoint, args ...string) *exec.Cmd {
	words := append(r.printed(e, "restic -r s3:https://cache.example.com/acme-apps/restic"), "--no-cache")
	if e == r.direct {
		words = append(words, "--no-lock")
	}
	cmd := r.command(e, append(words, args...)...)
	cmd.Env = append(cmd.Env, "RESTIC_PASSWORD=test")
	return cmd
}

func (r restic) backup(folder string) *exec.Cmd {
	return r.restic(r.cluster, "backup", "--tag", folder, folder)
}

func (r restic) fill() contents {
	r.addFiles("a", "a", 1)
	r.addLargeFile("a")
	r.run(r.restic(r.cluster, "init"), r.backup("a"))
	return r.folders("a")
}

// race gives one snapshot a file of the first, so that prune must repack.
func (r restic) race() contents {
	r.addFiles("b", "b", 1)
	r.addFiles("c", "c", 1)
	r.file("b/shared.bin", string(testkit.ReadFile(r.t, r.path("a/docs/a.bin"))))
	r.together(inOrder(r.backup("b")), inOrder(r.backup("c")))
	return r.folders("a", "b", "c")
}

func (r restic) prune() contents {
	r.run(r.restic(r.cluster, "forget", "--prune", "--max-unused", "0", r.snapshots(r.cluster)["a"]),
		r.restic(r.cluster, "check"))
	return r.folders("b", "c")
}

// snapshots returns the IDs of the snapshots by their tags.
func (r restic) snapshots(e endpoint) map[string]string {
	var all []struct {
		ID   string
		Tags []string
	}
	testkit.Must(r.t, json.Unmarshal([]byte(r.run(r.restic(e, "snapshots", "--json"))), &all))
	ids := make(map[string]string)
	for _, snapshot := range all {
		ids[snapshot.Tags[0]] = snapshot.ID
	}
	return ids
}

func (r restic) read(from endpoint) contents {
	got := contents{}
	for tag, id := range r.snapshots(from) {
		target := r.scratch("restored")
		r.run(r.restic(from, "restore", id, "--target", target))
		r.addDigests(got, tag, filepath.Join(target, tag))
	}
	return got
}
