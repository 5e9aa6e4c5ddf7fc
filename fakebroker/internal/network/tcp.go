package network

import (
	"context"
	"errors"
	"net"
	"time"
)

// ErrBubble refuses a TCP listener inside testing/synctest. Virtual time stands still while a goroutine waits for a
// socket, so the test would hang.
var ErrBubble = errors.New("cannot listen on TCP inside a testing/synctest bubble, because a socket stops virtual time")

// InBubble reports whether the caller runs inside testing/synctest. Go has no function for that. But only there does
// time.Now lack the monotonic reading that Round strips.
func InBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

// Listen is net.Listen for TCP, or ErrBubble.
func Listen(addr string) (net.Listener, error) {
	if InBubble() {
		return nil, ErrBubble
	}
	var config net.ListenConfig
	config.SetMultipathTCP(false) // as in Apache Kafka; such a socket also takes longer to open
	return config.Listen(context.Background(), "tcp", addr)
}

// Linked wraps a TCP listener so that network faults apply to its connections: in for requests, out for responses.
// Connecting always succeeds, because the operating system completes the handshake.
func Linked(l net.Listener, in, out *Link) net.Listener { return &linkedListener{l, in, out} }

type linkedListener struct {
	net.Listener
	in, out *Link
}

// Accept implements net.Listener.
func (l *linkedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if tcp, ok := c.(*net.TCPConn); ok {
		return newLinkedConn(tcp, l.in, l.out), nil
	}
	return c, err
}

// tcpOf returns the TCP connection of c, or nil if c is in memory or uses TLS.
func tcpOf(c net.Conn) *net.TCPConn {
	if linked, ok := c.(*linkedConn); ok {
		return linked.TCPConn
	}
	tcp, _ := c.(*net.TCPConn)
	return tcp
}
