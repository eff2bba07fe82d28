package datatools

import (
	"bytes"
	"encoding/json"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// mainEnvironment is the conda environment of most tools.
const mainEnvironment = "data-tools"

// tool is a module of testdata.
type tool struct {
	name        string
	environment string
	// layouts are the ways in which it opens data: a "file" by HEAD, a "folder" by list, or a "table" of its format.
	layouts []string
	// mayMix says that the tool reads objects without a HEAD or a list, so a lifetime lets it mix versions.
	mayMix bool
}

// These tools also have a job whose bill is counted.
var (
	lance      = tool{name: "lance", environment: "data-tools-lance", layouts: []string{"table"}}
	clickHouse = tool{name: "clickhouse", environment: mainEnvironment, layouts: []string{"file", "folder"}}
	zarr       = tool{name: "zarr", environment: mainEnvironment, layouts: []string{"table"}, mayMix: true}
)

// These tools have only such a job.
var (
	gdal     = tool{name: "gdal", environment: "data-tools-gdal"}
	samtools = tool{name: "samtools", environment: mainEnvironment}
)

var tools = []tool{
	{name: "duckdb", environment: mainEnvironment, layouts: []string{"file", "folder", "csv"}},
	{name: "deltalake", environment: mainEnvironment, layouts: []string{"table"}},
	{name: "pyarrow", environment: mainEnvironment, layouts: []string{"file", "folder"}},
	{name: "polars", environment: mainEnvironment, layouts: []string{"file", "folder"}},
	{name: "pyiceberg", environment: "data-tools-iceberg", layouts: []string{"table"}},
	lance,
	clickHouse,
	zarr,
	{name: "s3fs", environment: mainEnvironment, layouts: []string{"file"}},
	{name: "s5cmd", environment: mainEnvironment, layouts: []string{"file", "folder"}},
}

// dataset is one case for a tool. See Case in testdata/cases.py.
type dataset struct {
	Path    string `json:"path"`
	Layout  string `json:"layout"`
	Change  string `json:"change"`
	Warmth  string `json:"warmth"`
	S3      string `json:"s3"`
	Cluster string `json:"cluster"`
	Writer  string `json:"writer"`
	setup   setup
}

func TestDataTools(t *testing.T) {
	w := newWorld(t)
	for _, tool := range tools {
		t.Run(tool.name, func(t *testing.T) {
			t.Parallel()
			w.testTool(t, tool)
		})
	}
	t.Run("lance-random-rows", func(t *testing.T) {
		t.Parallel()
		w.testRandomRows(t)
	})
	t.Run("clickhouse-scan", func(t *testing.T) {
		t.Parallel()
		w.testScan(t)
	})
	for _, job := range archiveJobs {
		t.Run(job.bucket, func(t *testing.T) {
			t.Parallel()
			w.testArchive(t, job)
		})
	}
	t.Run("opentofu", func(t *testing.T) {
		t.Parallel()
		w.testOpenTofu(t)
	})
	t.Run("opentofu-in-turns", func(t *testing.T) {
		t.Parallel()
		w.testOpenTofuInTurns(t)
	})
	t.Run("tensorstore-in-turns", func(t *testing.T) {
		t.Parallel()
		w.testTensorStoreInTurns(t)
	})
	t.Run("compare-and-swap", func(t *testing.T) {
		t.Parallel()
		w.testCompareAndSwap(t)
	})
}

// testTool lets one process write, warm and change all datasets, and a second one read them.
func (w *world) testTool(t *testing.T, tool tool) {
	all, home := w.datasets(tool, w.startBalancer(t)), t.TempDir()
	before := w.runPhase(t, home, tool, "prepare", all)
	awaitQuietSecond(t)
	after := w.runPhase(t, home, tool, "read", all)
	var old, mixed int
	for i, d := range all {
		was, want, got := before[i].S3, after[i].S3, after[i].Cluster
		switch {
		case was == want:
			t.Errorf("%s: the change left the result at %s", d.Path, want)
		case got == want:
		case d.setup.mayBeOld() && got == was:
			old++
		case d.setup.mayBeOld() && tool.mayMix:
			mixed++
		default:
			t.Errorf("%s:\n got %s\nwant %s\n was %s", d.Path, got, want, was)
		}
	}
	t.Logf("%d cases; with unseen writers and a lifetime %d old, %d mixed", len(all), old, mixed)
}

func (w *world) datasets(tool tool, cluster string) (all []dataset) {
	for _, s := range setups {
		for _, layout := range tool.layouts {
			for _, change := range []string{"append", "overwrite", "recreate"} {
				for _, warmth := range []string{"partly", "wholly"} {
					all = append(all, dataset{
						Path:   path.Join(s.bucket, tool.name, strings.Join([]string{s.name, layout, change, warmth}, "-")),
						Layout: layout, Change: change, Warmth: warmth, S3: w.s3, Cluster: cluster, Writer: w.writer(s, cluster), setup: s,
					})
				}
			}
		}
	}
	return all
}

// result is a digest of a dataset, as a tool reads it from each endpoint.
type result struct{ S3, Cluster string }

func (w *world) runPhase(t *testing.T, home string, tool tool, phase string, all []dataset) (results []result) {
	t.Helper()
	script, err := filepath.Abs("testdata/main.py")
	testkit.Must(t, err)
	input, err := json.Marshal(all)
	testkit.Must(t, err)
	cmd := w.command(t.Context(), home, tool.environment, "python", script, tool.name, phase)
	cmd.Stdin = bytes.NewReader(input)
	text, err := testkit.Output(cmd)
	testkit.Must(t, err)
	if err := json.Unmarshal([]byte(text), &results); err != nil || len(results) != len(all) {
		t.Fatalf("%s: want %d results: %v\n%s", phase, len(all), err, text)
	}
	return results
}
