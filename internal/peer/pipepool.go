package peer

import (
	"sync"

	"rookery/internal/lib/bufferpool"
	"rookery/internal/lib/sockets"
)

const (
	pipeBytes = 256 << 10
	// maxPipes limits the number of pipes, because each pipe needs two file descriptors.
	maxPipes = 32
)

// pipePool is a bounded pool of empty pipes. Pipes in use count as buffer memory. It is safe for concurrent use.
type pipePool struct {
	buffers *bufferpool.Pool

	mu   sync.Mutex
	idle []*sockets.Pipe
	most int // limit on open pipes; 0 after close
	open int
}

// newPipePool returns a pool whose pipes together use at most half of the memory limit bufferBytes. If bufferBytes is
// 0, only maxPipes limits the number of pipes.
func newPipePool(b *bufferpool.Pool, bufferBytes int64) *pipePool {
	p := &pipePool{buffers: b, most: maxPipes}
	if bufferBytes > 0 {
		p.most = int(min(maxPipes, bufferBytes/2/pipeBytes))
	}
	return p
}

// get returns an empty pipe, or nil if there is none.
func (p *pipePool) get() (pipe *sockets.Pipe) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		pipe, p.idle = p.idle[last], p.idle[:last]
	} else if p.open < p.most {
		if pipe, _ = sockets.NewPipe(pipeBytes); pipe != nil { // on an error, the caller copies the bytes
			p.open++
		}
	}
	if pipe != nil {
		p.buffers.Used.Add(pipeBytes)
	}
	return pipe
}

// put returns a pipe to the pool, or closes the pipe if it still holds bytes.
func (p *pipePool) put(pipe *sockets.Pipe, isEmpty bool) {
	p.buffers.Used.Add(-pipeBytes)
	p.mu.Lock()
	defer p.mu.Unlock()
	if isEmpty && p.most > 0 {
		p.idle = append(p.idle, pipe)
		return
	}
	pipe.Close()
	p.open--
}

// close closes the idle pipes. Pipes that are in use are closed later, when put gets them back.
func (p *pipePool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, pipe := range p.idle {
		pipe.Close()
	}
	p.idle, p.most = nil, 0
}
