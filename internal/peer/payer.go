package peer

import (
	"context"

	"rookery/internal/obs/trace"
)

// maxClientBytes is more than the longest name that has a row in the bill.
const maxClientBytes = 512

// payer is the client to whom the owner charges a read's requests to S3. The zero payer is a node's own work.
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
