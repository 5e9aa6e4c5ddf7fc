package server

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// threeBrokers: 1 is alive, 2 is fenced, 3 is alive but may lack the listener PLAINTEXT; 4 is not registered.
func threeBrokers(t *testing.T, thirdListens bool) *image.Image {
	d := image.NewDelta(image.Empty())
	add := func(r image.Record) { require.NoError(t, d.Apply(0, 1, r)) }
	for id := int32(1); id <= 3; id++ {
		b := &image.Broker{ID: id, Fenced: id == 2, Endpoints: []image.Endpoint{{Listener: "INTERNAL", Host: "h", Port: uint16(id)}}}
		if id != 3 || thirdListens {
			b.Endpoints = append(b.Endpoints, image.Endpoint{Listener: "PLAINTEXT", Host: "i", Port: uint16(id)})
		}
		add(b.Record(image.MetadataVersionLatest))
	}
	topic := wire.UUID{15: 7}
	add(image.Record{Record: &logrecord.TopicRecord{Name: "t", TopicId: topic}})
	for n, leader := range []int32{1, 2, 3, -1} {
		p := image.Partition{ID: int32(n), Replicas: []int32{1, 2, 3}, ISR: []int32{1, 3}, Leader: leader, Directories: make([]wire.UUID, 3)}
		add(p.Record(topic, image.MetadataVersionLatest))
	}
	return d.Image()
}

// metadataOf returns what a broker with this image tells a client of the listener PLAINTEXT.
func metadataOf(t *testing.T, img *image.Image, version int16) (resp *message.MetadataResponse) {
	synctest.Test(t, func(t *testing.T) {
		a := startAdmin(t, nil)
		synctest.Wait() // for the images of the start
		defer a.broker.meta.Publish(a.broker.meta.Image())
		a.broker.meta.Publish(img)
		req := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("t")}}}
		req.AllowAutoTopicCreation = true // older versions cannot say otherwise
		resp = send[*message.MetadataResponse](a, version, req)
	})
	return resp
}

func TestLeadersThatCannotBeNamed(t *testing.T) {
	codes := func(thirdListens bool, version int16) (codes []errcode.Code, leaders []int32) {
		for _, p := range metadataOf(t, threeBrokers(t, thirdListens), version).Topics[0].Partitions {
			codes, leaders = append(codes, errcode.Code(p.ErrorCode)), append(leaders, p.LeaderId)
		}
		return codes, leaders
	}
	c, l := codes(true, 13)
	require.Equal(t, []errcode.Code{errcode.None, errcode.LeaderNotAvailable, errcode.None, errcode.LeaderNotAvailable}, c)
	require.Equal(t, []int32{1, -1, 3, -1}, l)
	c, _ = codes(false, 13)
	require.Equal(t, errcode.ListenerNotFound, c[2])
	c, _ = codes(false, 5)
	require.Equal(t, errcode.LeaderNotAvailable, c[2])
	c, _ = codes(true, 0)
	require.Equal(t, errcode.ReplicaNotAvailable, c[0], "version 0 cannot list offline replicas")
}

func TestReplicasThatAreDownAreOffline(t *testing.T) {
	img := threeBrokers(t, false)
	resp := metadataOf(t, img, 13)
	require.Equal(t, []int32{2, 3}, resp.Topics[0].Partitions[0].OfflineReplicas)
	require.Equal(t, []int32{1, 2, 3}, resp.Topics[0].Partitions[0].ReplicaNodes)
	require.Len(t, resp.Brokers, 1)
	require.Equal(t, int32(1), resp.ControllerId)
	require.Equal(t, []int32{1}, metadataOf(t, img, 0).Topics[0].Partitions[0].ReplicaNodes)
}
