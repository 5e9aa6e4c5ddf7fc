package distance

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// upload is how long a broker on object storage takes for a Produce request. It works on many at once.
const upload = 400 * time.Millisecond

// onObjectStorage returns the work with such a broker. franz-go gets as large a buffer as Ottla has with opts.
func onObjectStorage(do work, opts ...producer.Option) work {
	cfg := producer.DefaultConfig()
	for _, apply := range opts {
		apply(&cfg)
	}

	return func(w *world, n int) error {
		dial := w.dial
		defer func() { w.dial, w.ourOptions, w.theirOptions = dial, nil, nil }()
		w.ourOptions = opts
		w.theirOptions = []kgo.Opt{kgo.MaxBufferedRecords(int(cfg.BufferMemory) / len(value))}
		w.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			broker, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			client, near := net.Pipe()
			go delayProduce(broker, near) // both end with the connection
			go func() {
				defer near.Close()
				io.Copy(near, broker)
			}()
			return client, nil
		}
		return do(w, n)
	}
}

// delayProduce passes requests on in their order, and holds each Produce for the time of an upload.
func delayProduce(broker, client net.Conn) {
	type request struct {
		bytes []byte
		due   time.Time
	}
	held := make(chan request, heldChunks)
	defer close(held)
	go func() {
		defer broker.Close()
		for r := range held {
			time.Sleep(time.Until(r.due))
			broker.Write(r.bytes) // the client notices a failure by its reads
		}
	}()

	for {
		var size uint32
		if binary.Read(client, binary.BigEndian, &size) != nil {
			return
		}
		r := request{bytes: make([]byte, 4+size)}
		binary.BigEndian.PutUint32(r.bytes, size)
		if _, err := io.ReadFull(client, r.bytes[4:]); err != nil {
			return
		}
		if wire.Key(binary.BigEndian.Uint16(r.bytes[4:])) == wire.KeyProduce {
			r.due = time.Now().Add(upload)
		}
		held <- r
	}
}
