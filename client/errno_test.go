package client

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// failingSocket fails at the first read, or already at the first write.
type failingSocket struct {
	net.Conn
	read, write error
}

func (s failingSocket) Read([]byte) (int, error)    { return 0, s.read }
func (s failingSocket) Write(p []byte) (int, error) { return len(p), s.write }

func TestASocketErrorInATLSHandshakeIsTemporary(t *testing.T) {
	c, err := New(Seeds("broker:9093"), TLS(&tls.Config{}))
	require.NoError(t, err)
	defer c.Close()
	near, far := net.Pipe()
	defer far.Close()
	for _, cause := range []error{syscall.ECONNABORTED, syscall.EHOSTUNREACH, errors.New("the tunnel is down")} {
		for _, socket := range []failingSocket{{Conn: near, read: cause}, {Conn: near, write: cause}} {
			_, err := c.encrypt(t.Context(), socket, "broker:9093")
			require.ErrorIs(t, err, cause)
			require.NotErrorIs(t, err, ErrTLS)
			require.True(t, Retriable(err), "%v", err)
		}
	}
}

func TestARefusalOfTheRealNetworkIsRecognized(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	_, err = net.Dial("tcp", l.Addr().String())
	require.True(t, isErrno(err, syscall.ECONNREFUSED), "%v", err)
}
