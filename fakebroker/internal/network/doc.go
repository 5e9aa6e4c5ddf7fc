// Package network is the broker's socket server. It reads request frames from connections and writes responses. It
// enforces sizes, order, limits and timeouts. It does not parse frames: the Handler does.
//
// Apache Kafka's SocketServer has these stages:
//
//	acceptor -> processors (num.network.threads) -> request channel (queued.max.requests)
//	         -> request handlers (num.io.threads) -> response queues -> processors -> socket
//
// Go's runtime poller does the work of the processors. So one goroutine per connection reads, handles and writes,
// within the same limits:
//
//	listener ── acceptor ──┐ one goroutine per listener; checks max.connections and max.connections.per.ip
//	                       v
//	connection goroutine:  TLS handshake (10 s)
//	   ┌─> read one frame        the buffer grows as bytes arrive, within queued.max.request.bytes
//	   │      v
//	   │   request channel       at most queued.max.requests wait for a slot
//	   │      v
//	   │   Handler.Handle(x)     in one of num.io.threads slots; a handler blocked for 1 s loses its slot
//	   │      v
//	   │   wait for x.Complete   at once, or later from a purgatory; the slot is free meanwhile
//	   │      v
//	   └── encode and write      vectored write, sendfile for stored files, or a plain copy
//
// A connection reads its next frame only after it has written the previous response. That keeps responses in order and
// provides backpressure. Pipelined requests wait in the socket buffers, so the broker holds one request and one
// response per connection.
//
// # Broker configs
//
// num.network.threads has no effect, because the runtime owns the poller's threads. socket.listen.backlog.size has no
// effect, because Go requests the system's maximum. socket.send.buffer.bytes and socket.receive.buffer.bytes are set on
// TCP sockets if configured. Otherwise, or with -1, the system sizes the buffers. That carries large batches faster
// than Apache Kafka's default of 100 KiB.
//
// # Shutdown and tests
//
// A clean shutdown calls Drain, then Close. Every goroutine of this package ends before Close returns.
//
// The package waits only in ways that testing/synctest recognizes. With a MemoryListener, or a Mesh for several nodes, it
// therefore runs in virtual time. Tests partition, delay and limit traffic with a Link, both in memory and over TCP.
package network
