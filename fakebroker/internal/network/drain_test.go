package network

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDrainServesANewConnectionAndThenEnds(t *testing.T) {
	f := NewSocketServer(Defaults(), &handlerFunc{handle: echo})
	defer f.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	f.Serve(Listener{Name: "PLAINTEXT", Listener: l})
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	request := func(text string) {
		_, err := c.Write(frame(text))
		require.NoError(t, err)
		require.Equal(t, text, readFrame(t, c))
	}
	request("versions")
	closed := make(chan struct{})
	go func() { // ends with the second response
		defer close(closed)
		f.Drain(time.Hour)
		f.Close()
	}()
	require.Eventually(t, func() bool { return f.accepting.Load() == 0 }, time.Minute, time.Millisecond, "the listener closes first")
	request("produce")
	<-closed
}
