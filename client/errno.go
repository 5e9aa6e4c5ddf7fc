package client

import (
	"errors"
	"net"
	"runtime"
	"slices"
	"syscall"
)

// windowsCodes are the codes that sockets on Windows return for those of POSIX. errors.Is does not match them.
var windowsCodes = map[syscall.Errno][]syscall.Errno{
	syscall.ECONNREFUSED: {10061, 1225},      // WSAECONNREFUSED, ERROR_CONNECTION_REFUSED
	syscall.ECONNRESET:   {10054, 10053, 64}, // WSAECONNRESET, WSAECONNABORTED, ERROR_NETNAME_DELETED
	syscall.EPIPE:        {10058},            // WSAESHUTDOWN
	syscall.EHOSTUNREACH: {10065, 1232},      // WSAEHOSTUNREACH, ERROR_HOST_UNREACHABLE
	syscall.ENETUNREACH:  {10051, 1231},      // WSAENETUNREACH, ERROR_NETWORK_UNREACHABLE
}

// isErrno reports whether err has a code, or one that means the same on this system.
func isErrno(err error, code syscall.Errno) bool {
	return errors.Is(err, code) || (runtime.GOOS == "windows" &&
		slices.ContainsFunc(windowsCodes[code], func(same syscall.Errno) bool { return errors.Is(err, same) }))
}

// watchedConn remembers the errors of a connection, to tell them from TLS failures. crypto/tls does not mark them, and
// a connection from a custom Dialer may fail with any error.
type watchedConn struct {
	net.Conn
	readErr, writeErr error // the first of each; crypto/tls has one reader and one writer at a time
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.readErr == nil {
		c.readErr = err
	}
	return n, err
}

func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if c.writeErr == nil {
		c.writeErr = err
	}
	return n, err
}

// caused reports whether err comes from the connection, and not from the bytes that it has carried.
func (c *watchedConn) caused(err error) bool {
	return errors.Is(err, c.readErr) || errors.Is(err, c.writeErr)
}
