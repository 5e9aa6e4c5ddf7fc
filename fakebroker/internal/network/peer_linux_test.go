package network

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPeerIsGoneBeforeAnybodyHasReadItsLastRequest(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	accepted, err := listener.Accept()
	require.NoError(t, err)
	defer accepted.Close()

	peer := &Peer{tcp: tcpOf(accepted)}
	_, err = client.Write([]byte("a heartbeat"))
	require.NoError(t, err)
	require.True(t, peer.Connected())

	require.NoError(t, client.Close())
	require.Eventually(t, func() bool { return !peer.Connected() }, time.Minute, time.Millisecond)
}
