package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/estimate"
	"rookery/internal/cost/estimate/logs"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// s3Log returns lines of an S3 server access log: three reads of an object of 1 GiB in an hour of December.
func s3Log(hour int, key string) string {
	at := time.Date(2026, 12, 1, hour, 0, 0, 0, time.UTC).Format("02/Jan/2006:15:04:05 -0700")
	return strings.Repeat(
		fmt.Sprintf("owner at-s3 [%s] 192.0.2.3 - ID REST.GET.OBJECT %s \"GET /a "+
			"HTTP/1.1\" 200 - 1073741824 1073741824 7 6 \"-\" \"curl\" -\n", at, key), 3,
	)
}

func gzipped(text string) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	io.WriteString(w, text)
	w.Close()
	return out.Bytes()
}

func logFile(t *testing.T, folder, name, text string) string {
	path := filepath.Join(folder, name)
	testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestEstimateReadsFoldersStandardInputAndS3(t *testing.T) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "reader", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	const files = 1010 // more than a page of a list
	s3, folder, all := s3test.Start(t), t.TempDir(), ""
	for i := range files {
		name, text := fmt.Sprintf("logs/%d/%d", i%3, i), strings.ReplaceAll(s3Log(i*7%files, fmt.Sprint("img/", i%5)), "1073741824", "1000")
		if all += text; i%2 == 0 {
			text = string(gzipped(text))
		}
		logFile(t, folder, name, text)
		s3.Put(pattern.Object{Bucket: "b", Key: name, Version: "1", Size: int64(len(text))}, s3test.Meta{Text: text})
	}
	logFile(t, folder, ".DS_Store", "\x00")
	s3.Put(pattern.Object{Bucket: "b", Key: "other", Version: "1", Size: 10}, s3test.Meta{})
	s3.Script("b", "logs/1/1", s3test.Stub{Status: http.StatusServiceUnavailable, Code: "SlowDown"})
	whole := logFile(t, t.TempDir(), "all", all)
	want := estimated(t, "--nodes=1", "--ttl=1h", whole)
	if total := want.Scenarios[0].Total; total.Reads != 3*files || total.S3Requests != files || len(want.Scenarios[0].Months) != 2 {
		t.Fatalf("%+v", want.Scenarios[0])
	}
	inS3 := []string{"--nodes=1", "--ttl=1h", "--endpoint", s3.URL, "--region=eu-1"}
	for _, args := range [][]string{{"--nodes=1", "--ttl=1h", folder}, append(inS3, "s3://b/logs/")} {
		got := estimated(t, args...)
		if !reflect.DeepEqual(got.Scenarios, want.Scenarios) || got.Input.Files != files || got.Input.Unreadable != 0 {
			t.Errorf("%v: %+v, %+v", args, got.Input, got.Scenarios[0])
		}
	}
	if signed := s3.Requests()[0].Header.Get("Authorization"); !strings.Contains(signed, "reader/") {
		t.Errorf("signed with %q", signed)
	}
	if got := estimated(t, append(inS3, "s3://b/logs/1/1")...); got.Input.Files != 1 {
		t.Errorf("the name of one log: %+v", got.Input)
	}
	s3.Script("b", "logs/2/2", s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	for location, text := range map[string]string{"s3://b/logs/2/": "get s3://b/logs/2/2: ", "s3://b/none": "s3://b/none has no files"} {
		r := rookery(t, nil, append([]string{"estimate", location}, inS3...)...)
		if r.code != exitFailed || r.stdout != "" || !strings.Contains(r.stderr, text) {
			t.Errorf("%s: %+v", location, r)
		}
	}
	var stdout bytes.Buffer
	p := &process{
		stdin: bytes.NewReader(gzipped(all)), stdout: &stdout, stderr: &stdout, getenv: func(string) (string, bool) { return "", false },
	}
	code := runCommand(t.Context(), []string{"estimate", "-"}, p)
	if code != exitDone || stdout.String() != rookery(t, nil, "estimate", whole).stdout {
		t.Errorf("standard input: exit code %d, %s", code, &stdout)
	}
}

func TestEstimateSettings(t *testing.T) {
	log := logFile(t, t.TempDir(), "log", s3Log(0, "a/b/c")+s3Log(2, "a/b/c"))
	file := logFile(t, t.TempDir(), "rookery.yaml", `
admin: {token: x}
prices: {get_per_1000: 1000, egress_per_gb: 10, currency: EUR}
cache: {disk: 3GiB, ttl: 1h}
buckets: [{name: shop, s3: {bucket: at-s3}, auth: {enabled: false}, cache: {rules: [{match: "a/*", ttl: 24h}]}}]`)
	// The object takes 16 GETs, and one more request when it is stale, which without a TTL is at each later read.
	for flags, want := range map[string][2]float64{
		"":                                     {6 * 0.0000004, 21 * 0.0000004},
		"--prices internet --ttl 1h":           {0.54 + 6*0.0000004, 0.09 + 17*0.0000004},
		"--price get_per_1000=1000 --ttl 1h":   {6, 17},
		"--price get_per_1000=1000 --ttl 1d":   {6, 16},
		"--config FILE":                        {66, 16},
		"--config FILE --ttl 0s":               {66, 21},
		"--config FILE --prices other_region":  {6.12, 16.02},
		"--config FILE --price fetch_per_gb=1": {66, 17},
	} {
		r := estimated(t, append(strings.Fields(strings.Replace(flags, "FILE", file, 1)), log)...)
		if got := r.Scenarios[0].Total; math.Abs(got.S3Alone-want[0]) > 1e-9 || math.Abs(got.Paid-want[1]) > 1e-9 {
			t.Errorf("%s: %+v, want %v", flags, got, want)
		}
	}
	r := estimated(t, "--nodes=2,6", "--zones=1,3", "--spread=auto", "--disk=1TiB,2GiB",
		"--node-price=1", "--disk-price=0.5", "--prefix-depth=2", log)
	var got []string
	for _, s := range r.Scenarios {
		got = append(got, fmt.Sprintf("%v %.0f", s.Layout, s.PerMonth.NodeCost))
	}
	want := []string{
		"{2 1 cluster} 1462", "{2 1 cluster} 2484", "{6 1 cluster} 4386", "{6 1 cluster} 7452", "{6 3 auto} 4386", "{6 3 auto} 7452",
	}
	if !reflect.DeepEqual(got, want) || r.Prefixes[0].Prefix != "a/b/" {
		t.Errorf("%q, %+v", got, r.Prefixes)
	}
}

func TestEstimateBehindCloudFront(t *testing.T) {
	const read = "2026-12-01\t12:00:00\tGET\t/a\t200\t100\t"
	log := logFile(t, t.TempDir(), "log",
		"#Fields: date time cs-method cs-uri-stem sc-status sc-bytes x-edge-result-type\n"+read+"Miss\n"+read+"Hit\n"+read+"Miss\n")
	all, behind := estimated(t, log), estimated(t, "--behind-cdn", log)
	if all.Scenarios[0].Total.Reads != 3 || behind.Scenarios[0].Total.Reads != 2 ||
		!strings.Contains(strings.Join(all.Caveats, ""), "answered 1 of the 3") {
		t.Errorf("%+v\n%+v", all, behind)
	}
}

func TestEstimateWarnsOfCopies(t *testing.T) {
	folder := t.TempDir()
	logFile(t, folder, "a.log", s3Log(0, "a"))
	logFile(t, folder, "b.log", s3Log(1, "a"))
	before := estimated(t, folder)
	logFile(t, folder, "a.log.gz", string(gzipped(s3Log(0, "a"))))
	r := estimated(t, folder)
	if before.Input.RepeatedFiles != 0 || r.Input.RepeatedFiles != 1 || !strings.Contains(r.Caveats[0], "copies") {
		t.Errorf("%+v, %q", r.Input, r.Caveats)
	}
}

func TestEstimateRefusals(t *testing.T) {
	folder := t.TempDir()
	log, other := logFile(t, folder, "log", s3Log(0, "a")), logFile(t, folder, "other", "no log\n")
	for args, want := range map[string]result{
		"":                           {exitUsage, "", "<logs>"},
		"--disk 10 LOG":              {exitUsage, "", "--disk"},
		"--ttl soon LOG":             {exitUsage, "", "--ttl"},
		"--nodes 0 LOG":              {exitUsage, "", "--nodes"},
		"--nodes 2 --zones 3 LOG":    {exitUsage, "", "one node in each zone"},
		"--spread far LOG":           {exitUsage, "", "--spread"},
		"--prices moon LOG":          {exitUsage, "", "same_region"},
		"--price put=1 LOG":          {exitUsage, "", "get_per_1000"},
		"--node-price NaN LOG":       {exitUsage, "", "NaN"},
		"--disk-price=-1 LOG":        {exitUsage, "", "-1"},
		"LOG LOG.none":               {exitFailed, "", "no such file"},
		"--config OTHER LOG":         {exitFailed, "", other + ":1:"},
		"--html LOG OTHER":           {exitFailed, "", "is no HTML page"},
		"--html LOG.none/a.html LOG": {exitFailed, "", "--html"},
		"OTHER":                      {exitFailed, "", other + ":1: not a line of"},
	} {
		r := rookery(t, nil, strings.Fields("estimate "+strings.NewReplacer("LOG", log, "OTHER", other).Replace(args))...)
		if r.code != want.code || r.stdout != "" || !strings.Contains(r.stderr, want.stderr) {
			t.Errorf("%s: %+v, want %+v", args, r, want)
		}
	}
}

func TestEstimateShowsNamesAsText(t *testing.T) {
	folder := t.TempDir()
	log := logFile(t, folder, "log", s3Log(0, "%3Cimg%20src=x%3E%1B%5B2J%09%0A/a")+"<script>\x1b[2J\n")
	page := filepath.Join(folder, "page.html")
	r := rookery(t, nil, "estimate", "--prices=internet", "--html", page, log)
	html, err := os.ReadFile(page)
	testkit.Must(t, err)
	for text, fragments := range map[string][]string{
		r.stdout: {
			"A cache would pay", "<- best", `at-s3/<img src=x>\x1b[2J\t\n/`,
			"3 requests to S3, 1 unreadable", log + ":4: not a line of", `<script>\x1b[2J`,
		},
		string(html): {
			"A cache would pay", `at-s3/&lt;img src=x&gt;\x1b[2J\t\n/`, "&lt;script&gt;", `<rect class="cache" x="0%" width="66.67%"`,
		},
	} {
		for _, want := range fragments {
			if !strings.Contains(text, want) || strings.Contains(text, "\x1b") {
				t.Errorf("no %q, or a control character, in\n%s", want, text)
			}
		}
	}
	for _, forbidden := range []string{"<script", "<img", "http", "ZgotmplZ"} {
		if before, _, found := strings.Cut(strings.Replace(string(html), "http-equiv", "", 1), forbidden); found {
			t.Errorf("%s after %s", forbidden, before[max(0, len(before)-100):])
		}
	}
}

func TestProgressBar(t *testing.T) {
	var out bytes.Buffer
	if newProgressBar(&out) != nil {
		t.Error("a bar without a terminal")
	}
	folder := t.TempDir()
	logFile(t, folder, "a", s3Log(0, "a"))
	logFile(t, folder, "b", s3Log(1, "a"))
	bar := &progressBar{to: &out}
	bar.measure(logs.Local(folder))
	options, err := (&estimateSettings{Zones: []int{1}, Spread: []string{"auto"}}).options(&process{getenv: os.LookupEnv})
	testkit.Must(t, err)
	options.Progress = func(read int64, simulated float64) {
		bar.shown = time.Time{}
		bar.show(read, simulated)
	}
	_, err = estimate.Run(t.Context(), options, logs.Local(folder))
	testkit.Must(t, err)
	for _, want := range []string{
		"\rreading    [###############               ]  50 %", "] 100 %", "\rsimulating [#################             ]  58 %",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in %q", want, &out)
		}
	}
}

func TestEstimateSaysWhichTTLItAssumes(t *testing.T) {
	dir := t.TempDir()
	log := logFile(t, dir, "log", s3Log(0, "a/b/c")+s3Log(2, "a/b/c"))
	withCache := func(name, cache string) string {
		return logFile(t, dir, name, "admin: {token: x}\nbuckets: [{name: shop, s3: {bucket: at-s3}, "+
			"auth: {enabled: false}, cache: {"+cache+"}}]")
	}
	for flags, want := range map[string]string{
		"":         "a TTL of 0s in at-s3, so each read is revalidated. To estimate cache.ttl: 1h, add --ttl 1h.",
		"--ttl 2d": "a TTL of 48h in at-s3.",
		"--ttl 0s": "a TTL of 0s in at-s3, so each read is revalidated.",

		"--config " + withCache("short", "ttl: 10m"):             "a TTL of 10m in at-s3.",
		"--config " + withCache("tables", "profile: lakehouse"):  "0s in at-s3, unless a rule or the profile gives a key another.",
		"--config " + withCache("no-queue", "profile: followed"): "add --ttl 1h. The profile followed gives",
		"--config " + logFile(t, dir, "minio", "admin: {token: x}\nbuckets: [{name: shop, auth: {enabled: false}, "+
			"s3: {bucket: at-s3, endpoint: 'http://127.0.0.1:1'}, cache: {profile: followed}}]"): "1h in at-s3. The profile followed gives",
	} {
		page := filepath.Join(t.TempDir(), "page.html")
		r := rookery(t, nil, append(strings.Fields("estimate --html "+page+" "+flags), log)...)
		inJSON := estimated(t, append(strings.Fields(flags), log)...).Lifetime
		for _, text := range []string{r.stdout, string(testkit.ReadFile(t, page)), inJSON} {
			if !strings.Contains(text, want) {
				t.Errorf("%q: got %s, want %q", flags, text, want)
			}
		}
	}
}
