package client

import (
	"fmt"
	"maps"
)

// Brokers can take each other's addresses, as pods do. A connection that was made from older metadata may then lead to
// the wrong broker, and before Kafka 4.4 that broker does not object.

// errMoved closes a connection, or cancels a dial, to a broker's old address. It is not a failure.
var errMoved = fmt.Errorf("%w: the broker has another address now", ErrDisconnected)

// checkAddresses makes all links check their broker's address, if the list of brokers has changed.
func (c *Client) checkAddresses(before, now *Topology) {
	if maps.Equal(before.Brokers, now.Brokers) {
		return
	}
	for _, l := range c.allLinks() {
		l.mu.Lock()
		l.checkAddress()
		l.mu.Unlock()
		l.signal() // also wakes a link that is dialling a broker that has left or moved
	}
}

// checkAddress compares the open connection with the latest metadata. A connection to an old address closes once its
// calls have their responses. Queued calls wait for the next connection. The caller holds l.mu.
func (l *link) checkAddress() {
	addr, err := l.c.addrOf(l.broker)
	l.moved = l.conn != nil && err == nil && addr != l.conn.addr
}
