package apps

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/testkit"
)

type barman struct{ *site }

func startBarman(s *site) workload {
	b := barman{s}
	return startPostgres(s, b, strings.Join(b.words(s.cluster, "wal-archive", "%p"), " "))
}

func (b barman) words(e endpoint, command string, args ...string) []string {
	return slices.Concat([]string{"barman-cloud-" + command},
		b.printed(e, "--endpoint-url https://cache.example.com s3://acme-apps/barman main"), args)
}

func (b barman) backup() *exec.Cmd {
	return b.command(b.cluster, b.words(b.cluster, "backup", "--immediate-checkpoint", "--host", b.home)...)
}

func (b barman) expire() *exec.Cmd {
	return b.command(b.cluster, b.words(b.cluster, "backup-delete", "--retention-policy", "REDUNDANCY 1")...)
}

// restore also fetches the WAL, each segment once. PostgreSQL would start barman for several of them twice, and for
// history files, which doubles the time of the slowest test.
func (b barman) restore(from endpoint, dir string) {
	var list struct {
		Backups []struct {
			ID       string `json:"backup_id"`
			BeginWAL string `json:"begin_wal"`
		} `json:"backups_list"`
	}
	text := b.run(b.command(from, b.words(from, "backup-list", "--format", "json")...))
	if err := json.Unmarshal([]byte(text), &list); err != nil || len(list.Backups) == 0 {
		b.t.Fatalf("got the list %s, want backups: %v", text, err)
	}
	last, wal := list.Backups[len(list.Backups)-1], b.scratch("wal")
	b.run(b.command(from, "mkdir", "-m", "700", dir, wal), b.command(from, b.words(from, "restore", last.ID, dir)...))
	b.fetchWAL(from, last.BeginWAL, wal)
	testkit.Must(b.t, os.WriteFile(filepath.Join(dir, "recovery.signal"), nil, 0o644),
		os.WriteFile(filepath.Join(dir, "postgresql.auto.conf"), []byte("restore_command = 'cp "+wal+"/%f %p'\n"), 0o644))
}

// fetchWAL fetches consecutive segments into a directory, until the archive lacks one.
func (b barman) fetchWAL(from endpoint, first, dir string) {
	const notFound = 1 // barman's exit code
	number, err := strconv.ParseUint(first[16:], 16, 32)
	testkit.Must(b.t, err)
	for ; ; number++ {
		name := fmt.Sprintf("%s%08X", first[:16], number)
		_, err := testkit.Output(b.command(from, b.words(from, "wal-restore", name, filepath.Join(dir, name))...))
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == notFound {
			return
		}
		testkit.Must(b.t, err)
	}
}
