//go:build explore

package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

var (
	errBroken  = errors.New("connection ended")
	errTimeout = errors.New("no response in time")
)

// call is a request under way.
type call struct {
	*clockwork.Call
	conn *clockwork.Connection
	late bool // arrived after its sender had given it up
}

// send carries a request to a broker as bytes, and its response back. done runs once.
func (n *node) send(conn *clockwork.Connection, to int32, key wire.Key, appendTo func([]byte, int16) ([]byte, error),
	timeout time.Duration, done func(message.Response, error)) {
	w := n.w
	version := n.version(key)
	body := w.Encode(key, version, appendTo)
	c := &call{conn: conn}
	c.Call = conn.Start(to, func(resp message.Response, err error) { n.do(func() { done(resp, err) }) })
	if timeout <= 0 {
		timeout = 5 * time.Second
	}
	w.After(timeout, func() { c.End(nil, errTimeout) })
	if n.mute || w.net.Lost() {
		w.Sometimes("request lost")
		return
	}
	w.net.SendInOrder(&conn.Out, func() { n.arrive(c, key, version, body) })
}

// arrive hands a request to the broker. One whose connection has ended meanwhile may still arrive: that is how a retry
// and its original both get there.
func (n *node) arrive(c *call, key wire.Key, version int16, body []byte) {
	w := n.w
	if c.Ended() {
		if !w.menu.late || !w.faulty || !clockwork.Chance(w.net.Rand, 2) {
			return
		}
		c.late = true
		w.Sometimes("request arrived after its sender gave it up: " + key.String())
	}
	if w.brokers.down(c.To) {
		w.After(w.net.Delay(), func() { c.End(nil, errBroken) })
		return
	}
	req := w.DecodeRequest(key, version, body)
	w.brokers.handle(c, req, version, func(resp message.Response) {
		back := w.Encode(key, version, resp.AppendTo)
		if n.deaf || w.net.Lost() {
			w.Sometimes("answer lost")
			return
		}
		w.net.SendInOrder(&c.conn.In, func() {
			if !n.deaf {
				c.End(w.DecodeResponse(req, version, back), nil)
			}
		})
	})
}

// hangUp ends connections: of one broker, or to any.
func (n *node) hangUp(to int32) {
	for _, conn := range []*clockwork.Connection{&n.group, &n.held, &n.client} {
		for _, c := range conn.Calls() {
			if to < 0 || c.To == to {
				n.w.After(n.w.net.Delay(), func() { c.End(nil, errBroken) })
			}
		}
	}
}

// version is what this node speaks of an API: the newest, or what an older client would.
func (n *node) version(key wire.Key) int16 {
	_, newest, ok := wire.Versions(key)
	if !ok {
		panic(fmt.Sprintf("sim: no versions of %s", key))
	}
	if n.old {
		if v, ok := oldVersions[key]; ok {
			return v
		}
	}
	return newest
}

// oldVersions are those that knew static members first, and epochs of the consumer protocol.
var oldVersions = map[wire.Key]int16{wire.KeyJoinGroup: 5, wire.KeySyncGroup: 3, wire.KeyHeartbeat: 3, wire.KeyLeaveGroup: 3,
	wire.KeyOffsetCommit: 9, wire.KeyOffsetFetch: 8, wire.KeyConsumerGroupHeartbeat: 1}
