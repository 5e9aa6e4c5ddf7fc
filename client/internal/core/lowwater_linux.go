package core

import (
	"cmp"
	"io"
	"net"
	"os"
	"syscall"
)

// lowWaterOf returns the mark of a plain TCP connection. Any other reader may have bytes in a buffer of its own.
func lowWaterOf(from io.Reader) lowWater {
	tcp, ok := from.(*net.TCPConn)
	if !ok {
		return lowWater{}
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return lowWater{}
	}

	var mark int
	var refused error
	apply := func(fd uintptr) {
		refused = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, mark)
	}
	return lowWater{set: func(bytes int) error {
		mark = bytes
		closed := raw.Control(apply)
		return cmp.Or(closed, os.NewSyscallError("setsockopt", refused))
	}}
}
