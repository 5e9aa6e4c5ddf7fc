package network

import (
	"net"
	"syscall"
)

// seesClose says that established knows of a close before the broker has read up to it.
const seesClose = true

func established(tcp *net.TCPConn) bool {
	const tcpEstablished = 1 // the state is the first byte of TCP_INFO
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false
	}

	open := false
	_ = raw.Control(func(fd uintptr) { // fails if the broker has closed it
		info, err := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO) // reads four bytes
		open = err != nil || info[0] == tcpEstablished
	})
	return open
}
