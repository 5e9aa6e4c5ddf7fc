package client

import (
	"fmt"
	"maps"
)

// Brokers can take each other's addresses, as pods do. A connection that was made from older metadata may then lead to
// the wrong broker, and before Kafka 4.4 that broker does not object.

// errMoved ends a connection, or an attempt to connect, without anything being wrong.
var errMoved = fmt.Errorf("%w: the broker has another address now", ErrDisconnected)

// checkAddresses makes all links follow a change of the brokers.
func (c *Client) checkAddresses(before, now *Topology) {
	if maps.Equal(before.Brokers, now.Brokers) {
		return
	}
	for _, l := range c.allLinks() {
		l.mu.Lock()
		l.checkAddress()
		l.mu.Unlock()
		l.signal() // or it may be dialling a broker that has left or moved
	}
}

// checkAddress compares the open connection with the newest metadata. A connection to another address ends when its
// calls have their responses; queued calls wait for the next one. The lock is held.
func (l *link) checkAddress() {
	addr, err := l.c.addrOf(l.broker)
	l.moved = l.conn != nil && err == nil && addr != l.conn.addr
}
