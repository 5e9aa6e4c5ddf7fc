package quorum

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// response is the outcome of a request.
type response struct {
	resp message.Response
	err  bool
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
			w.Fail("node %d answers ticket %d twice, or to nobody", n.id, a.Ticket)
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
		w.After(w.net.Delay(), func() { end(machine.Failed{Call: c.ID}) })
		return
	}
	key := c.Request.Key()
	_, version, _ := wire.Versions(key)
	body := w.Encode(key, version, c.Request.AppendTo)
	respond := func(a response) {
		if a.err {
			w.After(w.net.Delay(), func() { end(machine.Failed{Call: c.ID}) })
			return
		}
		back := w.Encode(key, version, a.resp.AppendTo)
		sent := w.net.Send(to.id, n.id, func() {
			end(machine.Responded{Call: c.ID, Response: w.DecodeResponse(c.Request, version, back)})
		})
		if !sent {
			w.Sometimes("answer lost")
		}
	}
	for range w.net.Copies() {
		sent := w.net.Send(n.id, to.id, func() { to.receive(key, version, body, respond) })
		if !sent {
			w.Sometimes("request lost")
		}
	}
}

// receive hands a request to the process; done may never run.
func (n *node) receive(key wire.Key, version int16, body []byte, done func(response)) {
	if n.m == nil {
		done(response{err: true}) // connection refused
		return
	}
	req := n.w.DecodeRequest(key, version, body)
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
