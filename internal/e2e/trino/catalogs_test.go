package trino

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
)

// format is a table format with its connector.
type format struct {
	name       string
	properties string // of its catalogs
	// location and partitions are the table properties for a table's folder and for its partition columns.
	location, partitions string
}

var (
	iceberg = format{
		name: "iceberg", location: "location", partitions: "partitioning",
		properties: "connector.name=iceberg\niceberg.catalog.type=TESTING_FILE_METASTORE\n",
	}
	delta = format{
		name: "delta", location: "location", partitions: "partitioned_by",
		properties: "connector.name=delta_lake\nhive.metastore=file\ndelta.enable-non-concurrent-writes=true\n" +
			"delta.default-checkpoint-writing-interval=2\n",
	}
	hive = format{
		name: "hive", location: "external_location", partitions: "partitioned_by",
		properties: "connector.name=hive\nhive.metastore=file\nhive.security=allow-all\nhive.storage-format=PARQUET\n" +
			"hive.non-managed-table-writes-enabled=true\n",
	}
)

// fileSystem is one of Trino's clients for S3. The manual has its settings in a section.
type fileSystem struct{ name, section string }

var (
	native = fileSystem{"native", "The native file system"}
	legacy = fileSystem{"legacy", "The legacy file system"}
)

// pair is two catalogs with the same tables: one straight at the store, and one through the nodes.
type pair struct {
	format     format
	fileSystem fileSystem
	// variant is the name of another kind of catalog through the nodes, and section has its further settings.
	variant, section string
}

// withRole is the variant that gets its credentials by AssumeRole at the nodes.
const withRole = "role"

// pairs has all catalogs. Each pair gets the tests of writes and of bills.
var pairs = []pair{
	{format: iceberg, fileSystem: native},
	{format: iceberg, fileSystem: legacy},
	{format: iceberg, fileSystem: native, variant: withRole, section: "Credentials from AssumeRole"},
	{format: delta, fileSystem: native},
	{format: delta, fileSystem: legacy},
	{format: hive, fileSystem: native},
	{format: hive, fileSystem: legacy},
}

func (p pair) name() string {
	return strings.TrimSuffix(p.format.name+"-"+p.fileSystem.name+"-"+p.variant, "-")
}

func (p pair) straight() string { return p.format.name + "_" + p.fileSystem.name + "_straight" }

func (p pair) through() string { return identifier(p.name()) + "_through" }

// identifier returns a name as SQL accepts it without quotes.
func identifier(name string) string { return strings.ReplaceAll(name, "-", "_") }

// catalogs returns the properties of all catalogs, by their names.
func catalogs(t *testing.T, straight, through endpoint) map[string]string {
	page, err := manual.Read("../../../docs/guide/clients.md")
	testkit.Must(t, err)
	metastores := t.TempDir()
	all := map[string]string{"tpch": "connector.name=tpch\n"}
	for _, p := range pairs {
		shared := p.format.properties + fmt.Sprintf("hive.metastore.catalog.dir=file://%s/%s\n", metastores, p.format.name)
		all[p.straight()] = shared + propertiesIn(t, page, p.fileSystem.section, straight)
		all[p.through()] = shared + propertiesIn(t, page, p.fileSystem.section, through)
		if p.section != "" {
			all[p.through()] += propertiesIn(t, page, p.section, through)
		}
	}
	return all
}

// propertiesIn returns the settings in a section of the manual, with the values of an endpoint.
func propertiesIn(t *testing.T, page manual.Text, title string, e endpoint) string {
	section, err := page.Section(title)
	testkit.Must(t, err)
	_, rest, _ := strings.Cut(string(section), "```properties\n")
	block, _, _ := strings.Cut(rest, "```")
	const exampleURL = "http://rookery:8080"
	if !strings.Contains(block, exampleURL) {
		t.Fatalf("the section %q has the properties %q, want the endpoint %s", title, block, exampleURL)
	}
	return strings.NewReplacer(exampleURL, e.url, "rookery-client", e.accessKey, "SECRET", e.secret).Replace(block)
}
