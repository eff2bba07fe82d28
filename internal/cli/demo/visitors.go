package demo

import (
	"context"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"time"

	"rookery/internal/cli/s3demo"
)

// secondUser is the subject that may read s3demo.Others.
const secondUser = "bob"

// visitInterval is the time between two reads of the visitors.
const visitInterval = 100 * time.Millisecond

// visit reads the shop through all nodes until ctx ends, so that the operators' page has something to
// show. Each object is read half as often as the one before it. The downloads are left out, because
// the greeting explains with them what a first read does. Two clients with tokens read their own files.
func visit(ctx context.Context, o Options) {
	paths := []string{s3demo.ShopStyle, s3demo.ShopPage, s3demo.ShopPhoto, s3demo.ShopFilm}
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	tick := time.NewTicker(visitInterval)
	defer tick.Stop()
	for {
		at := min(bits.TrailingZeros64(rand.Uint64()), len(paths)-1)
		node := fmt.Sprintf("http://127.0.0.1:%d", o.Port+rand.IntN(o.Nodes))
		readAs(ctx, client, node+"/shop/"+paths[at], "")
		switch rand.IntN(10) {
		case 0, 1:
			readAs(ctx, client, node+"/private/"+s3demo.Own, s3demo.Subject)
		case 2:
			readAs(ctx, client, node+"/private/"+s3demo.Others, secondUser)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// readAs reads an object with the token of a subject, or anonymously for "". The page shows failures too.
func readAs(ctx context.Context, client *http.Client, url, subject string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return
	}
	if token, err := tokenOf(subject); err == nil && subject != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if response, err := client.Do(request); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}
