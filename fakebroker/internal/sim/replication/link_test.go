package replication

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// packet has something happen at another node, perhaps twice, perhaps never. 0 is the controller.
func (w *world) packet(from, to int32, arrive func()) {
	for range w.net.Copies() {
		w.net.Send(from, to, func() {
			if to == 0 {
				arrive()
				return
			}
			w.node(to).do(arrive)
		})
	}
}

// lag reports whether a broker misses new metadata for now. It gets it with a later heartbeat.
func (w *world) lag(n *node) bool {
	return w.Now.Before(n.deafUntil) || w.faulty && w.menu.lag && clockwork.Chance(w.net.Rand, 3)
}

// call sends a request to another broker as bytes, and carries its response back. done gets nil if there is none.
func (n *node) call(to int32, req message.Request, timeout time.Duration, done func(message.Response)) {
	w, over := n.w, false
	end := func(resp message.Response) {
		if !over {
			over = true
			done(resp)
		}
	}
	n.schedule(timeout, func() { n.do(func() { end(nil) }) })
	key := req.Key()
	_, version, _ := wire.Versions(key)
	body := w.Encode(key, version, req.AppendTo)
	life := n.life
	w.packet(n.id, to, func() {
		w.node(to).serve(w.DecodeRequest(key, version, body), func(resp message.Response) {
			back := w.Encode(key, version, resp.AppendTo)
			w.packet(to, n.id, func() {
				resp := w.DecodeResponse(req, version, back)
				if n.life == life {
					end(resp)
				}
			})
		})
	})
}
