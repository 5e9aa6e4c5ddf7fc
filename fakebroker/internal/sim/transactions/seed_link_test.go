//go:build explore

package transactions

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// lane is one connection of a session. Bytes keep their order in both directions, and the broker handles one request at
// a time.
type lane struct {
	clockwork.Connection
	inbox []func() // at the broker
	busy  bool
	// What is lost on a connection takes all that comes behind it along.
	mute, deaf bool
}

// enter has the broker take a request; next lets it take the one behind it.
func (l *lane) enter(f func()) {
	l.inbox = append(l.inbox, f)
	l.next(false)
}

func (l *lane) next(replied bool) {
	if replied {
		l.busy = false
	}
	if l.busy || len(l.inbox) == 0 {
		return
	}
	f := l.inbox[0]
	l.inbox, l.busy = l.inbox[1:], true
	f()
}

// call is a request under way.
type call struct {
	*clockwork.Call
	lane    *lane
	key     wire.Key
	version int16
}

// send sends a request to a broker as bytes, and calls done once with its response. After a timeout or a broken
// connection, slot gets a new connection.
func (n *node) send(slot **lane, to int32, req message.Request, version int16, done func(message.Response, error)) {
	w, l := n.w, *slot
	body := w.Encode(req.Key(), version, req.AppendTo)
	c := &call{lane: l, key: req.Key(), version: version}
	c.Call = l.Start(to, func(resp message.Response, err error) { n.do(func() { done(resp, err) }) })
	w.After(5*time.Second, func() {
		if !c.Ended() {
			c.End(nil, errTimeout)
			w.breaks(slot, l)
		}
	})
	if w.faulty && w.menu.late && clockwork.Chance(w.net.Rand, 25) {
		// The connection breaks; the request is in some buffer and comes through when its sender has gone on.
		w.After(w.net.Delay(), func() { w.breaks(slot, l) })
		at := clockwork.Between(w.net.Rand, 0, 8*time.Second)
		if late := w.Now.Add(at); late.After(l.Out) {
			l.Out = late // what was sent behind it comes behind it
		}
		w.After(l.Out.Sub(w.Now), func() { l.enter(func() { n.arrive(c, body) }) })
		return
	}
	l.mute = l.mute || n.mute || w.net.Lost()
	if l.mute {
		return
	}
	w.net.SendInOrder(&l.Out, func() { l.enter(func() { n.arrive(c, body) }) })
}

// breaks closes a connection, and fails its requests in flight.
func (w *world) breaks(slot **lane, l *lane) {
	if *slot == l {
		*slot = &lane{}
	}
	for _, c := range l.Calls() {
		c.End(nil, errBroken)
	}
}

// arrive hands a request to its broker, whether its sender still waits or not.
func (n *node) arrive(c *call, body []byte) {
	w := n.w
	if !w.up[c.To] {
		w.After(w.net.Delay(), func() { c.End(nil, errBroken) })
		c.lane.next(true)
		return
	}
	if c.Ended() {
		w.Sometimes("request arrived after its sender gave it up: " + c.key.String())
	}
	req := w.DecodeRequest(c.key, c.version, body)
	w.handle(c.To, req, c.version, func(resp message.Response) {
		back := w.Encode(c.key, c.version, resp.AppendTo)
		defer c.lane.next(true)
		c.lane.deaf = c.lane.deaf || n.deaf || w.net.Lost()
		if c.lane.deaf {
			return
		}
		w.net.SendInOrder(&c.lane.In, func() {
			if !n.deaf {
				c.End(w.DecodeResponse(req, c.version, back), nil)
			}
		})
	})
}
