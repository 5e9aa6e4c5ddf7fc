package core

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// marksOf reads a response of 30,000 bytes and the start of the next one, in pieces that follow each other after gap.
func marksOf(t *testing.T, gap time.Duration) (marks []int) {
	synctest.Test(t, func(t *testing.T) {
		a := NewArrivals(bytes.NewReader(make([]byte, 1<<20)))
		a.lowWater.set = func(n int) error {
			marks = append(marks, n)
			return nil
		}
		a.Expect(30_000)
		for range 8 {
			time.Sleep(gap)
			_, err := a.Read(make([]byte, 5000))
			require.NoError(t, err)
		}
	})
	return marks
}

func TestTheLowWaterMarkFollowsTheMissingBytes(t *testing.T) {
	require.Equal(t, []int{maxLowWater, 15_000, 10_000, 5000, 1}, marksOf(t, time.Millisecond))
}

func TestEachPieceOnASlowLinkIsASignOfLife(t *testing.T) {
	require.Empty(t, marksOf(t, time.Second))
}

func TestASocketThatRefusesTheMarkIsStillRead(t *testing.T) {
	a := NewArrivals(bytes.NewReader(make([]byte, 100)))
	a.lowWater.set = func(int) error { return errors.ErrUnsupported }
	a.lowWater.notePiece(0)
	a.Expect(100)
	got, err := io.ReadAll(a)
	require.NoError(t, err)
	require.Len(t, got, 100)
}

// The peer waits after each response, so a mark that is too high would hang. The last response is cut short.
func TestResponsesInPiecesArriveWhole(t *testing.T) {
	sizes := []int{2, 300, 5000, 7, maxLowWater + 1, 100_000, 1, 4000}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	nc, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer nc.Close()
	require.NoError(t, nc.SetDeadline(time.Now().Add(time.Minute)))
	peer, err := l.Accept()
	require.NoError(t, err)

	requested := make(chan int, 1)
	go func() {
		defer peer.Close()
		random := rand.New(rand.NewPCG(1, 2))
		for left := range requested {
			for left > 0 {
				n := min(1+random.IntN(200), left)
				_, _ = peer.Write(make([]byte, n)) // the reader notices
				left -= n
			}
		}
	}()

	a := NewArrivals(nc)
	for _, size := range sizes {
		a.Expect(size)
		requested <- size
		_, err := io.ReadFull(a, make([]byte, size))
		require.NoError(t, err, "%d bytes", size)
	}
	a.Expect(1000)
	requested <- 10
	close(requested)
	_, err = io.ReadFull(a, make([]byte, 1000))
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
