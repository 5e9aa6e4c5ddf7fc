package network

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDropEndsATCPRequestThatALinkHolds(t *testing.T) {
	for name, fault := range map[string]Condition{
		"cut":   {Cut: true},
		"delay": {Delay: time.Hour},
		"limit": {Limits: []*Limit{NewLimit(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			tcp, err := Listen("127.0.0.1:0")
			require.NoError(t, err)
			in := new(Link)
			s := NewSocketServer(Defaults(), &handlerFunc{handle: echo})
			defer s.Close()
			s.Serve(Listener{Listener: Linked(tcp, in, nil)})
			connect := func() net.Conn {
				c, err := net.Dial("tcp", tcp.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { _ = c.Close() })
				return c
			}
			idle, busy := connect(), connect()

			in.set(fault)
			_, err = busy.Write(frame(string(make([]byte, 1000))))
			require.NoError(t, err)
			require.Eventually(t, func() bool { return len(s.Drop((*Conn).Busy)) > 0 }, time.Minute, time.Millisecond)
			in.set(Condition{})

			response, _ := io.ReadAll(busy) // the error may be a reset
			require.Empty(t, response)
			_, err = idle.Write(frame("next"))
			require.NoError(t, err)
			require.Equal(t, "next", readFrame(t, idle))
		})
	}
}
