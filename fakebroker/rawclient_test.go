package fakebroker_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// rawClient sends frames to a broker without this module's client, so that a client bug cannot hide a broker bug.
type rawClient struct {
	t    testing.TB
	conn net.Conn
	id   int32
}

func connect(t testing.TB, k *fakebroker.Cluster) *rawClient {
	t.Helper()
	return connectTo(t, k, k.Addrs()[0])
}

func connectTo(t testing.TB, k *fakebroker.Cluster, addr string) *rawClient {
	t.Helper()
	conn, err := k.DialContext(context.Background(), "tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &rawClient{t: t, conn: conn}
}

// send writes one request and returns its correlation id.
func (c *rawClient) send(version int16, req message.Request) {
	c.t.Helper()
	c.id++
	client := "raw"
	b := wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, c.id, &client)
	b, err := req.AppendTo(b, version)
	require.NoError(c.t, err)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	_, err = c.conn.Write(b)
	require.NoError(c.t, err)
}

// receive reads the response to the last request into resp.
func (c *rawClient) receive(version int16, resp message.Response) {
	c.t.Helper()
	b, err := c.frame()
	require.NoError(c.t, err)
	r := wire.NewReader(b)
	id, err := wire.ReadResponseHeader(r, resp.Key(), version)
	require.NoError(c.t, err)
	require.Equal(c.t, c.id, id)
	require.NoError(c.t, resp.ReadFrom(r, version))
	require.Zero(c.t, r.Remaining(), "bytes behind the response")
}

func (c *rawClient) frame() ([]byte, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(2 * time.Minute))
	var size [4]byte
	if _, err := io.ReadFull(c.conn, size[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(c.conn, b)
	return b, err
}

// call sends a request and returns its response.
func call[R message.Response](c *rawClient, version int16, req message.Request) R {
	c.t.Helper()
	c.send(version, req)
	resp := req.NewResponse()
	c.receive(version, resp)
	return resp.(R)
}

// closed requires that the broker closes the connection without another byte.
func (c *rawClient) closed() {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(2 * time.Minute))
	n, err := c.conn.Read(make([]byte, 1))
	require.Zero(c.t, n)
	require.ErrorIs(c.t, err, io.EOF)
}

// batch makes one batch of records with the given values and key "k".
func batch(t testing.TB, values ...string) []byte {
	t.Helper()
	return sequenced(t, -1, -1, -1, values...)
}

func sequenced(t testing.TB, id int64, epoch int16, seq int32, values ...string) []byte {
	t.Helper()
	b := record.NewBuilder(nil)
	for _, v := range values {
		b.Append(time.Now().UnixMilli(), []byte("k"), []byte(v), nil)
	}
	s := record.NoProducer()
	s.ProducerID, s.ProducerEpoch, s.BaseSequence = id, epoch, seq
	return b.Seal(s)
}

func produceRequest(topic string, partition int32, acks int16, records []byte) *message.ProduceRequest {
	return &message.ProduceRequest{Acks: acks, TimeoutMs: 5000, TopicData: []message.TopicProduceData{{
		Name: topic, PartitionData: []message.PartitionProduceData{{Index: partition, Records: records}},
	}}}
}

// produce appends one batch with acks=all and returns the partition's response.
func produce(c *rawClient, topic string, partition int32, records []byte) message.PartitionProduceResponse {
	c.t.Helper()
	resp := call[*message.ProduceResponse](c, 12, produceRequest(topic, partition, -1, records))
	return resp.Responses[0].PartitionResponses[0]
}

// fetchRequest builds a Fetch for one partition, without a session.
func fetchRequest(topic string, partition int32, offset int64) *message.FetchRequest {
	req := message.NewFetchRequest()
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = 500, 1, 1<<20
	p := message.FetchRequestFetchPartition{}
	p.SetDefaults()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	req.Topics = []message.FetchRequestFetchTopic{{Topic: topic, Partitions: []message.FetchRequestFetchPartition{p}}}
	return req
}

// values returns the record values of a response.
func values(t testing.TB, raw []byte) []string {
	t.Helper()
	var all []string
	for len(raw) > 0 {
		b, rest, err := record.Next(raw)
		require.NoError(t, err)
		raw = rest
		it, err := record.Open(b, record.ReadOptions{})
		require.NoError(t, err)
		for r := range it.All() {
			all = append(all, string(r.Value))
		}
		require.NoError(t, it.Err())
	}
	return all
}

// send writes values with one raw request. It does not retry.
func send(k *fakebroker.Cluster, topic string, partition int32, values ...string) error {
	b := record.NewBuilder(nil)
	for _, v := range values {
		b.Append(time.Now().UnixMilli(), []byte("k"), []byte(v), nil)
	}
	nc, err := k.DialContext(context.Background(), "tcp", k.Addrs()[0])
	if err != nil {
		return err
	}
	defer nc.Close()
	id := "example"
	frame := wire.AppendRequestHeader(make([]byte, 4), wire.KeyProduce, 12, 1, &id)
	frame, err = produceRequest(topic, partition, -1, b.Seal(record.NoProducer())).AppendTo(frame, 12)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := nc.Write(frame); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return err
	}
	response := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(nc, response); err != nil {
		return err
	}
	r := wire.NewReader(response)
	if _, err := wire.ReadResponseHeader(r, wire.KeyProduce, 12); err != nil {
		return err
	}
	var resp message.ProduceResponse
	if err := resp.ReadFrom(r, 12); err != nil {
		return err
	}
	return errcode.Code(resp.Responses[0].PartitionResponses[0].ErrorCode).Err()
}
