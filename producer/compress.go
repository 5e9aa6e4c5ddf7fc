package producer

import (
	"runtime"
	"sync"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// compressPool compresses sealed batches, so that neither Submit nor the loop has to. It starts up to GOMAXPROCS
// goroutines on demand, and they exit when the queue is empty.
type compressPool struct {
	p          *Producer
	c          *compress.Compressor
	maxWorkers int

	mu      sync.Mutex
	queue   []*batch
	busy    int
	scratch [][]byte // output buffers left by workers that have exited
}

func newCompressPool(p *Producer) (*compressPool, error) {
	c, err := p.cfg.Compression.compressor(p.cfg.CompressionLevel)
	if err != nil {
		return nil, err
	}
	return &compressPool{p: p, c: c, maxWorkers: runtime.GOMAXPROCS(0)}, nil
}

func (k *compressPool) add(b *batch) {
	k.mu.Lock()
	k.queue = append(k.queue, b)
	more := k.busy < k.maxWorkers
	if more {
		k.busy++
	}
	k.mu.Unlock()
	if more {
		k.p.goroutines.Go(k.work) // ends when the queue is empty
	}
}

func (k *compressPool) work() {
	var scratch []byte
	for {
		k.mu.Lock()
		if scratch == nil && len(k.scratch) > 0 {
			scratch = k.scratch[len(k.scratch)-1]
			k.scratch = k.scratch[:len(k.scratch)-1]
		}
		if len(k.queue) == 0 {
			k.busy--
			if scratch != nil {
				k.scratch = append(k.scratch, scratch)
			}
			k.mu.Unlock()
			return
		}
		b := k.queue[0]
		k.queue = append(k.queue[:0], k.queue[1:]...)
		k.mu.Unlock()
		if k.p.quit.Err() == nil { // otherwise b has failed, and the loop only has to free its memory
			scratch = k.compress(b, scratch[:0])
		}
		k.p.loop.prepared(b)
	}
}

// compress compresses b into scratch and then copies the result, so that b keeps only the memory that it needs.
func (k *compressPool) compress(b *batch, scratch []byte) []byte {
	if n := b.b.Size() / 2; cap(scratch) < n {
		scratch = make([]byte, 0, n)
	}
	c := k.c
	if b.m.Compress {
		c, _ = Gzip.compressor(0) // only a level can be wrong
	}
	scratch = b.b.SealCompressed(scratch, record.NoProducer(), c)
	b.dropBuffer(k.p.mem)
	b.encoded = append(k.p.mem.Force(len(scratch))[:0], scratch...)
	return scratch
}
