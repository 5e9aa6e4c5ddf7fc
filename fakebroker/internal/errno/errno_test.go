package errno

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorsOfRealSocketsMatch(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	addr := l.Addr().String()
	_, err = net.Listen("tcp", addr)
	require.True(t, Is(err, syscall.EADDRINUSE), "%#v", err)
	require.False(t, Is(err, syscall.ECONNREFUSED))

	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()
	peer, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, peer.(*net.TCPConn).SetLinger(0))
	require.NoError(t, peer.Close())
	for err == nil { // until the reset has arrived
		_, err = conn.Write([]byte{0})
	}
	require.True(t, Is(err, syscall.ECONNRESET) || Is(err, syscall.EPIPE), "%v", err)

	require.NoError(t, l.Close())
	_, err = net.Dial("tcp", addr)
	require.True(t, Is(err, syscall.ECONNREFUSED), "%v", err)
}

func TestErrorsForWindowsHaveBothCodes(t *testing.T) {
	for code, native := range map[syscall.Errno]syscall.Errno{syscall.EPIPE: 10054, syscall.ECONNREFUSED: 10061} {
		require.ErrorIs(t, of("windows", code), code)
		require.ErrorIs(t, of("windows", code), native)
		require.Equal(t, code, of("linux", code))
	}
}
