package channel

import (
	"bytes"
	"encoding/binary"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestAFrameIsReadIntoTheMemoryOfAnEarlierOne(t *testing.T) {
	var memory buffers
	read := func(size int, fill byte) []byte {
		content := bytes.Repeat([]byte{fill}, size)
		sent := append(binary.BigEndian.AppendUint32(nil, uint32(size)), content...)
		frame, err := readFrame(bytes.NewReader(sent), size, &memory)
		require.NoError(t, err)
		require.True(t, bytes.Equal(content, frame))
		memory.put(frame)
		return frame
	}
	for i, size := range []int{0, 5000, 3000, 5001, 2*readStep + 1, 10} {
		read(size, byte(i))
	}
	reused := false
	for i := 0; i < 100 && !reused; i++ { // a sync.Pool may drop a buffer
		reused = &read(5000, 1)[0] == &read(4000, 2)[0]
	}
	require.True(t, reused)

	_, err := readFrame(bytes.NewReader([]byte{0, 0, 16, 0, 1}), 1<<20, &memory)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}

func TestAResponseIsValidUntilItsCallbackReturns(t *testing.T) {
	records := func(n int32) []byte { return bytes.Repeat([]byte{byte(n)}, 5000) }
	bubble(t, Options{ReuseFrames: true}, func(r *wiretest.Request) message.Response {
		var p message.FetchResponsePartitionData
		p.SetDefaults()
		p.Records = records(r.Body.(*message.FetchRequest).MinBytes)
		return &message.FetchResponse{Responses: []message.FetchableTopicResponse{
			{Partitions: []message.FetchResponsePartitionData{p}}}}
	}, func(t *testing.T, c *Channel, _ *wiretest.Peer) {
		intact := make(chan bool, 20)
		for n := range int32(20) {
			req := message.NewFetchRequest()
			req.MinBytes = n
			c.Send(one, req, time.Minute, func(resp message.Response, err error) {
				time.Sleep(3 * time.Millisecond) // later responses arrive meanwhile
				intact <- err == nil &&
					bytes.Equal(records(n), resp.(*message.FetchResponse).Responses[0].Partitions[0].Records)
			})
			time.Sleep(time.Millisecond)
		}
		for range 20 {
			require.True(t, <-intact)
		}
	})
}
