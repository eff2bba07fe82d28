package inprocess

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// billedRead is a GET of which a client reads some bytes.
type billedRead struct {
	key, byteRange string
	stopsAfter     int64 // 0: it reads all
}

// billedLoads puts the objects of five kinds of client, each in the folder of its name, and returns their reads.
func billedLoads(c *testCluster, random *rand.Rand) map[string][]billedRead {
	all := map[string][]billedRead{}
	put := func(client string, i int, size int64) string {
		return c.put(fmt.Sprintf("%s/%08x-%d", client, random.Uint32(), i), size, s3test.Meta{}).Key
	}
	for i := range 40 {
		all["web"] = append(all["web"], billedRead{key: put("web", i, 1000+random.Int64N(100_000))})
		o := c.put(fmt.Sprintf("loader/%04d", i), 100_000, s3test.Meta{})
		all["loader"] = append(all["loader"], billedRead{key: o.Key})
	}
	for i := range 6 {
		table := put("engine", i, 4*mib)
		for range 1 + 2*i { // the third miss in a MiB fetches all of it
			at := random.Int64N(4*mib - 100)
			all["engine"] = append(all["engine"], billedRead{key: table, byteRange: fmt.Sprintf("bytes=%d-%d", at, at+99)})
		}
		all["player"] = append(all["player"], billedRead{key: put("player", i, 30*mib), stopsAfter: 1000})
	}
	all["backup"] = []billedRead{{key: put("backup", 0, 70*mib)}}
	return all
}

func (c *testCluster) readAs(client string, i int, read billedRead) {
	c.T.Helper()
	signer := proxySigner
	signer.AccessKey = client
	options := []web.Option{signer.Sign}
	if read.byteRange != "" {
		options = []web.Option{web.Header("Range", read.byteRange), signer.Sign}
	}
	response, err := web.Open(c.T.Context(), c.Client.Do, http.MethodGet, c.target(i, read.key).String(), options...)
	testkit.Must(c.T, err)
	defer response.Body.Close()
	body := io.Reader(response.Body)
	if read.stopsAfter > 0 {
		body = io.LimitReader(body, read.stopsAfter)
	}
	if _, err := io.Copy(io.Discard, body); err != nil || response.StatusCode > http.StatusPartialContent {
		c.T.Fatalf("%s: %s, %v", read.key, response.Status, err)
	}
}

// runBilled sends the loads of some clients in turn to new nodes, and returns each client's bill, and each folder's.
func runBilled(t *testing.T, clients ...string) (byClient, byFolder map[string]float64) {
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Prices.FetchPerGB, cfg.Buckets[0].Prefetch = 0.09, true
		a := &cfg.Buckets[0].Auth
		a.Enabled = true
		for _, client := range clients {
			a.SigV4 = append(a.SigV4, config.SigV4Key{AccessKey: client, SecretKey: signingSecret, Subject: client})
		}
	})
	defer c.CloseAll()
	loads := billedLoads(c, rand.New(rand.NewPCG(1, 2)))
	for turn := range 40 {
		for _, client := range clients {
			if turn < len(loads[client]) {
				c.readAs(client, turn%3, loads[client][turn])
			}
		}
	}
	c.awaitFetches()
	byClient, byFolder = map[string]float64{}, map[string]float64{}
	for _, row := range c.savings(0, "by=client").Rows {
		byClient[row.Client] += row.Cost.Paid
	}
	for _, row := range c.savings(0, "by=prefix").Rows {
		byFolder[row.Prefix] += row.Cost.Paid
	}
	return byClient, byFolder
}

// Each client's bill is compared with the cost of its folder in the same run, and with a run of that client alone. The
// player's second comparison is only logged, because the bytes of an abandoned download depend on the machine's speed.
func TestEachClientPaysWhatItCostsAlone(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	clients := []string{"web", "loader", "engine", "player", "backup"}
	bills, folders := runBilled(t, clients...)
	for _, client := range clients {
		got, want := bills[client], folders[client+"/"]
		t.Logf("%s pays %.3f of what its objects have cost", client, got/want)
		if !(math.Abs(got-want) < want/5) {
			t.Errorf("%s pays %g, want the %g that its objects have cost, within a fifth", client, got, want)
		}
	}
	for _, client := range clients {
		alone, _ := runBilled(t, client)
		got, want := bills[client], alone[client]+alone[""]
		t.Logf("%s pays %.3f of what the nodes pay for it alone", client, got/want)
		if client != "player" && !(math.Abs(got-want) < want/5) {
			t.Errorf("%s pays %g, want the %g that the nodes pay for it alone, within a fifth", client, got, want)
		}
	}
}
