package quorum

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// response is the outcome of a request.
type response struct {
	resp message.Response
	err  bool
}

// delay is what a packet takes. Every packet has its own way: they overtake each other.
func (w *world) delay() time.Duration {
	if w.calm {
		return time.Millisecond
	}
	if w.faulty && w.menu.slowNet && clockwork.Chance(w.net, 15) {
		return clockwork.Between(w.net, 0, 3*time.Second)
	}
	return clockwork.Between(w.net, 500*time.Microsecond, 5*time.Millisecond)
}

func (w *world) lost(from, to int32) bool {
	if w.cuts[[2]int32{from, to}] {
		w.Sometimes("packet cut off")
		return true
	}
	return w.faulty && w.menu.loss && clockwork.Chance(w.net, 20)
}

// at is the node behind an endpoint. One that has moved is still reached where it was.
func (w *world) at(e machine.Endpoint) *node {
	for _, n := range w.nodes {
		if uint16(n.id) == e.Port%100 {
			return n
		}
	}
	return nil
}

// send carries out the second half of a step.
func (n *node) send(e *machine.Effects) {
	w := n.w
	for _, a := range e.Replies {
		if a.Read != nil {
			n.fill(&a)
		}
		done := w.requests[a.Ticket]
		if done == nil {
			w.fail("node %d answers ticket %d twice, or to nobody", n.id, a.Ticket)
		}
		delete(w.requests, a.Ticket)
		done(response{resp: a.Response})
	}
	for _, c := range e.Calls {
		n.call(c)
	}
}

// fill reads the log or snapshot bytes into a response.
func (n *node) fill(a *machine.Reply) {
	switch resp := a.Response.(type) {
	case *message.FetchResponse:
		resp.Responses[0].Partitions[0].Records = n.disk.read(a.Read.From, a.Read.MaxBytes)
	case *message.FetchSnapshotResponse:
		data := n.disk.checkpoint(*a.Read.Checkpoint).data[a.Read.From:]
		resp.Topics[0].Partitions[0].UnalignedRecords = data[:min(len(data), int(a.Read.MaxBytes))]
	}
}

// call sends a request to another node as bytes, perhaps twice, and carries its response back.
func (n *node) call(c machine.Call) {
	w, life, over := n.w, n.life, false
	end := func(ev machine.Event) {
		if !over && n.m != nil && n.life == life {
			over = true
			n.do(func() { n.step(ev) })
		}
	}
	w.After(c.Timeout, func() { end(machine.Failed{Call: c.ID}) })
	to := w.at(c.To.Endpoint)
	if to == nil {
		w.After(w.delay(), func() { end(machine.Failed{Call: c.ID}) })
		return
	}
	key := c.Request.Key()
	_, version, _ := wire.Versions(key)
	body, err := c.Request.AppendTo(nil, version)
	if err != nil {
		w.fail("%s does not encode: %v", key, err)
	}
	w.Mix(body)
	copies := 1
	if w.faulty && w.menu.twice && clockwork.Chance(w.net, 15) {
		copies = 2
		w.Sometimes("request delivered twice")
	}
	for range copies {
		if w.lost(n.id, to.id) {
			w.Sometimes("request lost")
			continue
		}
		w.After(w.delay(), func() {
			to.receive(key, version, body, func(a response) {
				if a.err {
					w.After(w.delay(), func() { end(machine.Failed{Call: c.ID}) })
					return
				}
				back, err := a.resp.AppendTo(nil, version)
				if err != nil {
					w.fail("answer to %s does not encode: %v", key, err)
				}
				w.Mix(back)
				if w.lost(to.id, n.id) {
					w.Sometimes("answer lost")
					return
				}
				w.After(w.delay(), func() {
					resp := c.Request.NewResponse()
					if err := resp.ReadFrom(wire.NewReader(back), version); err != nil {
						w.fail("answer to %s does not decode: %v", key, err)
					}
					end(machine.Responded{Call: c.ID, Response: resp})
				})
			})
		})
	}
}

// receive hands a request to the process; done may never run.
func (n *node) receive(key wire.Key, version int16, body []byte, done func(response)) {
	if n.m == nil {
		done(response{err: true}) // connection refused
		return
	}
	req := message.NewRequest(key)
	if err := req.ReadFrom(wire.NewReader(body), version); err != nil {
		n.w.fail("%s does not decode: %v", key, err)
	}
	if key == wire.KeyApiVersions {
		done(response{resp: &message.ApiVersionsResponse{SupportedFeatures: []message.SupportedFeatureKey{{Name: "kraft.version", MaxVersion: 1}}}})
		return
	}
	n.do(func() {
		n.w.tickets++
		n.w.requests[n.w.tickets] = done
		n.step(machine.Requested{Ticket: n.w.tickets, Request: req})
	})
}
