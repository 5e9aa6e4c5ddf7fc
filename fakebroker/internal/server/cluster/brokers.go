package cluster

import (
	"cmp"
	"fmt"
	"net"
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Brokers sends requests to the other brokers, over the inter-broker listener.
type Brokers struct {
	meta    *Metadata
	channel *channel.Channel
}

// NewBrokers returns a client that sends over c. With a nil c, no broker is reachable.
func NewBrokers(meta *Metadata, c *channel.Channel) *Brokers {
	return &Brokers{meta: meta, channel: c}
}

// Address returns the inter-broker address of a live broker. The listener is inter.broker.listener.name, or the one
// named like security.inter.broker.protocol, or else the broker's first one.
func (b *Brokers) Address(img *image.Image, id int32) (channel.Node, bool) {
	other := img.Broker(id)
	reachable := other != nil && !other.Fenced && len(other.Endpoints) != 0
	if b.channel == nil || !reachable {
		return channel.Node{}, false
	}
	c := b.meta.Config()
	e, ok := other.Endpoint(cmp.Or(c.String("inter.broker.listener.name"), c.String("security.inter.broker.protocol")))
	if !ok {
		e = other.Endpoints[0]
	}
	return channel.Node{ID: id, Addr: net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))}, true
}

// Reachable reports whether another broker is alive and has a known address.
func (b *Brokers) Reachable(img *image.Image, id int32) bool {
	_, ok := b.Address(img, id)
	return ok
}

// Send sends a request to another broker, at its address in img. done runs once, on another goroutine.
func (b *Brokers) Send(img *image.Image, id int32, req message.Request, done func(message.Response, error)) {
	to, ok := b.Address(img, id)
	if !ok {
		go done(nil, fmt.Errorf("%w: broker %d is not alive", errcode.BrokerNotAvailable, id)) // ends when done returns
		return
	}
	b.channel.Send(to, req, b.meta.Millis("request.timeout.ms"), done)
}
