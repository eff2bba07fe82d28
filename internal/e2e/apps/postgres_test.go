package apps

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

// summary is the query whose result describes the table.
const summary = `SELECT count(*) || ' rows, ' || md5(string_agg(id || note, ',' ORDER BY id)) FROM notes`

// archiver is a program that keeps the backups and the WAL of PostgreSQL in S3.
type archiver interface {
	backup() *exec.Cmd
	// expire deletes all but the last backup, and their WAL.
	expire() *exec.Cmd
	// restore writes the last backup into a directory, and prepares its recovery with the WAL from the same endpoint.
	restore(from endpoint, dir string)
}

// postgres is a server that archives its WAL through the cluster. Each stage ends with rows that only the WAL has.
type postgres struct {
	*site
	archiver archiver
	bin      string // the directory of PostgreSQL's programs
}

func startPostgres(s *site, a archiver, archiveCommand string) *postgres {
	versions, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if err != nil || len(versions) == 0 {
		s.t.Fatal("Debian's package postgresql is missing")
	}
	p := &postgres{site: s, archiver: a, bin: versions[len(versions)-1]}
	if os.Geteuid() == 0 {
		s.run(exec.Command("chown", "nobody", s.home))
		s.prefix = []string{"setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=keep"}
	}
	s.run(p.program(s.cluster, "initdb", "--no-sync", "--auth=trust", "--wal-segsize=1", "data"))
	server := nodes.Background(s.t, p.program(s.cluster, "postgres", "-D", "data", "-k", s.home, "-c", "listen_addresses=",
		"-c", "fsync=off", "-c", "autovacuum=off", "-c", "archive_mode=on", "-c", "archive_command="+archiveCommand))
	s.t.Cleanup(func() {
		_ = server.Signal(syscall.SIGQUIT) // unlike SIGKILL, it also ends the server's children
		<-server.Ended
	})
	testkit.Until(s.t, "PostgreSQL", func() bool { return p.sql("SELECT 1").Run() == nil })
	return p
}

func (p *postgres) program(e endpoint, name string, args ...string) *exec.Cmd {
	return p.command(e, append([]string{filepath.Join(p.bin, name)}, args...)...)
}

func (p *postgres) sql(statement string) *exec.Cmd {
	return p.program(p.cluster, "psql", "-XAt", "-h", p.home, "-d", "postgres", "-c", statement)
}

func (p *postgres) insert() *exec.Cmd {
	return p.sql("INSERT INTO notes (note) SELECT md5(random()::text) FROM generate_series(1, 1000)")
}

// finishStage adds rows, waits until the archive has them, and returns the table's summary.
func (p *postgres) finishStage() contents {
	last := p.run(p.insert(), p.sql("SELECT pg_walfile_name(pg_switch_wal())"))
	done := p.path("data/pg_wal/archive_status/" + last + ".done")
	testkit.Wait{Patience: siteLimit / 2}.Until(p.t, "the archiving of "+last, func() bool {
		_, err := os.Stat(done)
		return err == nil
	})
	if failed := p.run(p.sql("SELECT failed_count FROM pg_stat_archiver")); failed != "0" {
		p.t.Errorf("the archive command failed %s times, want 0", failed)
	}
	return contents{"notes": p.run(p.sql(summary))}
}

func (p *postgres) fill() contents {
	p.run(p.sql("CREATE TABLE notes (id serial, note text)"), p.insert(), p.archiver.backup())
	return p.finishStage()
}

// race takes a backup while the server archives WAL.
func (p *postgres) race() contents {
	const endSegment = "SELECT pg_switch_wal()"
	p.together(inOrder(p.archiver.backup()), inOrder(p.insert(), p.sql(endSegment), p.insert(), p.sql(endSegment)))
	return p.finishStage()
}

func (p *postgres) prune() contents {
	p.run(p.archiver.expire())
	return p.finishStage()
}

// read restores the last backup, and replays the archived WAL in a server for a single user.
func (p *postgres) read(from endpoint) contents {
	dir, result := p.scratch("restored"), p.scratch("result")
	p.archiver.restore(from, dir)
	recovery := p.program(from, "postgres", "--single", "-D", dir, "-c", "fsync=off", "-c", "exit_on_error=on", "postgres")
	recovery.Stdin = strings.NewReader(fmt.Sprintf("COPY (%s) TO '%s'\n", summary, result))
	p.run(recovery)
	return contents{"notes": strings.TrimSpace(string(testkit.ReadFile(p.t, result)))}
}
