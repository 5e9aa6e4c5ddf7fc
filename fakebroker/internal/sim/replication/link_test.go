package replication

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// delay is what a packet takes. Every packet has its own way: they overtake each other.
func (w *world) delay() time.Duration {
	if w.calm {
		return time.Millisecond
	}
	if w.faulty && w.menu.slowNet && clockwork.Chance(w.net, w.menu.slowPackets) {
		return clockwork.Between(w.net, 0, 4*time.Second)
	}
	return clockwork.Between(w.net, 500*time.Microsecond, 5*time.Millisecond)
}

func (w *world) lost(from, to int32) bool {
	if w.cuts[[2]int32{from, to}] {
		w.Sometimes("packet cut off")
		return true
	}
	if w.faulty && w.menu.loss && clockwork.Chance(w.net, 20) {
		w.Sometimes("packet lost")
		return true
	}
	return false
}

// packet has something happen at another node, perhaps twice, perhaps never. 0 is the controller.
func (w *world) packet(from, to int32, arrive func()) {
	copies := 1
	if w.faulty && w.menu.twice && clockwork.Chance(w.net, 15) {
		copies = 2
		w.Sometimes("packet delivered twice")
	}
	for range copies {
		if w.lost(from, to) {
			continue
		}
		d := w.delay()
		if late, ok := w.late[[2]int32{from, to}]; ok {
			delete(w.late, [2]int32{from, to})
			d = late
		}
		w.After(d, func() {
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
	return w.Now.Before(n.deafUntil) || w.faulty && w.menu.lag && clockwork.Chance(w.net, 3)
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
	body, err := req.AppendTo(nil, version)
	if err != nil {
		w.fail("%s does not encode: %v", key, err)
	}
	w.Mix(body)
	life := n.life
	w.packet(n.id, to, func() {
		req := message.NewRequest(key)
		if err := req.ReadFrom(wire.NewReader(body), version); err != nil {
			w.fail("%s does not decode: %v", key, err)
		}
		w.node(to).serve(req, func(resp message.Response) {
			back, err := resp.AppendTo(nil, version)
			if err != nil {
				w.fail("answer to %s does not encode: %v", key, err)
			}
			w.packet(to, n.id, func() {
				resp := req.NewResponse()
				if err := resp.ReadFrom(wire.NewReader(back), version); err != nil {
					w.fail("answer to %s does not decode: %v", key, err)
				}
				if n.life == life {
					end(resp)
				}
			})
		})
	})
}
