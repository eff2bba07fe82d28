package peer

import (
	"context"

	"rookery/internal/obs/trace"
)

// maxClientBytes limits a client's name in a request. Longer names are truncated. Truncation does no harm, because the
// cost report has no separate entry for a name of that length anyway.
const maxClientBytes = 512

// payer identifies the S3 client on whose behalf a read is made, so that the owner can charge the read's S3 requests to
// that client. The zero payer means that a node reads for itself.
type payer struct {
	name     trace.Named
	isClient bool
}

func payerOf(ctx context.Context) payer {
	name, ok := trace.ClientOf(ctx)
	return payer{trace.Named(cut(name, maxClientBytes)), ok}
}

func (p *payer) append(dst []byte) []byte {
	if !p.isClient {
		return dst
	}
	return appendBytes(append(dst, partClient), string(p.name))
}

// payer decodes what payer.append has encoded.
func (f *fields) payer() payer {
	if rest := f.Rest(); len(rest) == 0 || rest[0] != partClient {
		return payer{}
	}
	f.Byte()
	return payer{trace.Named(f.str(maxClientBytes)), true}
}
