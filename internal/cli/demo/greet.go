package demo

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/cli/s3demo"
	"rookery/internal/object"
	"rookery/ring"
)

// greet prints the addresses and some commands to paste. token is for the private bucket.
func greet(o Options, token, advice string) {
	fmt.Fprintf(o.Out, "Rookery %s: %d nodes in front of an S3 origin, all on this machine.\n\n", o.Version, o.Nodes)
	for i := range o.Nodes {
		fmt.Fprintf(o.Out, "  %s   gateway http://127.0.0.1:%d/   admin http://127.0.0.1:%d\n",
			nodeName(i), o.Port+i, o.Port+adminOffset+i)
	}
	fmt.Fprintf(o.Out, "  origin   http://127.0.0.1:%d\n\n", o.Port+originOffset)
	fmt.Fprintln(o.Out, "The demo sets a TTL of an hour. Without one, each read is revalidated at S3.")
	fmt.Fprintf(o.Out, "A shop with a photo, a video and events is at http://127.0.0.1:%d/shop/%s\n",
		o.Port, s3demo.ShopPage)
	fmt.Fprintf(o.Out,
		"Open http://127.0.0.1:%d/ in a browser and log in with the token %q. "+
			"A few simulated clients read all the time.\n",
		o.Port+adminOffset, adminToken)
	if o.Month {
		fmt.Fprintf(o.Out,
			"The savings begin with %d synthetic days of an imaginary web shop. They are not a measurement.\n",
			monthDays)
	}
	fmt.Fprint(o.Out, "\n"+advice)
	last, admin := o.Port+o.Nodes-1, o.Port+adminOffset
	small, large := s3demo.ShopManual, s3demo.ShopArchive
	fmt.Fprintf(o.Out, `
Try:

  # the same object through two nodes: first a MISS, then a HIT
  curl -sD- -o /dev/null 'http://127.0.0.1:%[1]d%[2]s'
  curl -sD- -o /dev/null 'http://127.0.0.1:%[3]d%[2]s'

  # one byte of 256 MiB: one chunk is fetched from S3
  curl -sD- -o /dev/null -r 200000000-200000000 'http://127.0.0.1:%[3]d%[4]s'

  # a bucket that requires a token: 403 without one, 200 in your own directory, 403 in another
  curl -sD- -o /dev/null 'http://127.0.0.1:%[1]d/private/%[9]s'
  curl -sD- -o /dev/null -H 'Authorization: Bearer %[11]s' 'http://127.0.0.1:%[1]d/private/%[9]s'
  curl -sD- -o /dev/null -H 'Authorization: Bearer %[11]s' 'http://127.0.0.1:%[1]d/private/%[10]s'

%[12]s
  # the owner of an object, and the cached data on its owner
  curl -sH 'Authorization: Bearer %[5]s' 'http://127.0.0.1:%[6]d/admin/ring?key=shop:%[7]s'
  curl -sH 'Authorization: Bearer %[5]s' 'http://127.0.0.1:%[8]d/admin/cache/info?key=shop:%[7]s'
  curl -s http://127.0.0.1:%[6]d/metrics | grep ^rookery_origin

Press Ctrl-C to stop.
`, o.Port, "/shop/"+small, last, "/shop/"+large, adminToken, admin, url.QueryEscape(large), admin+owner(o, large),
		s3demo.Own, s3demo.Others, token, imageLines(o)+shopLines(o))
}

// shopLines are the commands for video and events in the greeting.
func shopLines(o Options) string {
	return fmt.Sprintf(`
  # a video as HLS, made while it plays; give the address to a player
  curl -s 'http://127.0.0.1:%[1]d/shop/%[3]s?hls'

  # follow the shop's changes for 3 s, while a purge causes one
  curl -sN -m 3 -H 'Accept: text/event-stream' 'http://127.0.0.1:%[1]d/shop?events' & sleep 1; `+
		`curl -so /dev/null -H 'Authorization: Bearer %[5]s' -d '{"bucket": "shop", "key": "%[4]s"}' `+
		`http://127.0.0.1:%[2]d/admin/cache/purge; wait
`, o.Port, o.Port+adminOffset, s3demo.ShopFilm, s3demo.ShopStyle, adminToken)
}

// owner returns the number of the node that owns an object of the shop.
func owner(o Options, key string) int {
	names := make([]string, o.Nodes)
	for i := range names {
		names[i] = nodeName(i)
	}
	first := ring.Build(names).Owners(object.Key{Bucket: "shop", Name: key}, 0)[0]
	return slices.Index(names, first)
}

// path returns the request target of a sample in the public bucket. Every byte is
// percent-encoded except slashes and the unreserved characters (RFC 3986 §2.3).
func path(key string) string {
	const unreserved = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~/"
	var b strings.Builder
	b.WriteString("/public/")
	for i := range len(key) {
		if strings.IndexByte(unreserved, key[i]) >= 0 {
			b.WriteByte(key[i])
		} else {
			fmt.Fprintf(&b, "%%%02X", key[i])
		}
	}
	return b.String()
}

func size(bytes int64) string {
	switch {
	case bytes >= object.ChunkBytes && bytes%object.ChunkBytes == 0:
		return fmt.Sprintf("%d MiB", bytes>>20)
	case bytes >= 1<<10 && bytes%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", bytes>>10)
	}
	return fmt.Sprintf("%d B", bytes)
}
