package network

import (
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func crowdedServer(t testing.TB) *MemoryListener {
	cfg := Defaults()
	cfg.QueuedMaxBytes = 2 << 20
	_, l := memoryServer(t, cfg, &handlerFunc{handle: echo})
	return l
}

// Connections that rest after a large request do not keep the memory from others.
func TestProducersThatRestLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := crowdedServer(t)
		body := string(make([]byte, 1<<20))
		for range 10 {
			c := dial(t, l)
			defer c.Close()
			go func() { _, _ = c.Write(frame(body)) }()
			require.Len(t, readFrame(t, c), len(body))
		}
	})
}

// Ten slow producers need five times the memory that there is, at the same time: each is served, none is closed.
func TestSlowProducersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := crowdedServer(t)
		request := frame(string(make([]byte, 1<<20)))
		responses := make(chan int, 10)
		for range 10 {
			c := dial(t, l)
			defer c.Close()
			go func() {
				for piece := range slices.Chunk(request, 100<<10) {
					time.Sleep(5 * time.Second)
					_, _ = c.Write(piece)
				}
			}()
			go func() {
				n, _ := io.ReadFull(c, make([]byte, len(request)))
				responses <- n
			}()
		}
		for range 10 {
			require.Equal(t, len(request), <-responses)
		}
	})
}

// Requests that stop half-way are what is closed when others need their memory.
func TestHalfRequestsMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := crowdedServer(t)
		for range 8 {
			c := dial(t, l)
			defer c.Close()
			go func() { _, _ = c.Write(append(binary.BigEndian.AppendUint32(nil, 1<<20), make([]byte, 900<<10)...)) }()
		}
		time.Sleep(time.Second)
		c := dial(t, l)
		defer c.Close()
		go func() { _, _ = c.Write(frame(string(make([]byte, 1<<20)))) }()
		require.Len(t, readFrame(t, c), 1<<20)
	})
}
