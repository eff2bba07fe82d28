package events

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
	"rookery/internal/testkit/watch"
)

func TestMcWatchGetsEveryEvent(t *testing.T) {
	mc := testkit.Env(t, "ROOKERY_MC", "test-events")
	c := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	node := c.nodes[0]
	command := exec.CommandContext(ctx, mc, "--config-dir", t.TempDir(), "--json", "watch", "--prefix", "img", "--suffix", ".jpg",
		"r/"+watch.Bucket)
	command.Env = []string{
		"HOME=" + t.TempDir(), "MC_UPDATE_DISABLE=on", "MC_HOST_r=http://" + watch.AccessKey + ":" + watch.SecretKey + "@" + node.Client,
	}
	output, err := command.StdoutPipe()
	testkit.Must(t, err)
	launch(t, command)
	patiently.Until(t, "mc is connected", func() bool { return c.metric(node, "rookery_event_streams") == 1 })

	type event struct {
		Type, Path string
		Size       int
	}
	lines, count := json.NewDecoder(output), 0
	for i := range 10 {
		for _, name := range []string{"plain", "a b", "a+b", "100%25", "größe/猫", `"&?#=`} {
			key := fmt.Sprintf("img%s%s-%d.jpg", []string{"/", "-"}[i%2], name, i) // mc decodes only keys with %2F
			path := "http://" + node.Client + "/" + watch.Bucket + "/" + key
			c.mustWrite("other/"+key, 1)
			c.mustWrite(key+".txt", 1)
			c.mustWrite(key, 123)
			c.mustWrite(key, watch.Deleted)
			for _, want := range []event{{"s3:ObjectCreated:Put", path, 3}, {"s3:ObjectRemoved:Delete", path, 0}} {
				var line struct{ Events event }
				if err := lines.Decode(&line); err != nil || line.Events != want {
					t.Fatalf("mc printed %+v (%v), want %+v", line.Events, err, want)
				}
				count++
			}
		}
	}
	t.Logf("mc printed %d events in order, and none of the %[1]d outside its filter", count)
}

// An EventSource gives up after the balancer's 502, so the page itself must reconnect.
func TestTheManualsPageResumes(t *testing.T) {
	testkit.Env(t, "ROOKERY_BROWSER", "test-events")
	manual := testkit.ReadFile(t, "../../../docs/features/events.md")
	_, html, _ := strings.Cut(string(manual), "```html\n")
	html, _, _ = strings.Cut(html, "```")
	c := start(t)
	browser := c.browse(strings.Replace(html, "?events", "?events&token="+c.client.Token, 1))
	shows := func(want string) {
		t.Helper()
		patiently.Until(t, "the page shows "+want, func() bool {
			text, err := chromedp.Run(browser, chromedp.Evaluate[string]("document.body.innerText.trim()"))
			return err == nil && text == want
		})
	}
	patiently.Until(t, "the page is connected", func() bool { return c.metric(c.nodes[0], "rookery_event_streams") == 1 })
	c.mustWrite("img/a.jpg", 1)
	shows("created img/a.jpg")

	c.kill(c.nodes[0], "the page's node")
	c.mustWrite("img/a.jpg", watch.Deleted)
	patiently.Until(t, "the page has got a 502", func() bool { return c.badGateways.Load() > 0 })
	c.target.Store(c.nodes[1])
	shows("created img/a.jpg\nremoved img/a.jpg")
	c.restart(c.nodes[0])
}

func (c *cluster) mustWrite(key string, version int) {
	c.t.Helper()
	testkit.Must(c.t, c.write(key, version))
}
