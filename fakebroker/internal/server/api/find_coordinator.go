package api

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/hash"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleFindCoordinator returns the leader of a key's partition of the internal topic. The first request creates that
// topic. Kafka returns COORDINATOR_NOT_AVAILABLE meanwhile; this broker waits for the topic instead.
func handleFindCoordinator(b *Broker, r *request.Request) {
	req := r.Body.(*message.FindCoordinatorRequest)
	kind := req.KeyType
	known := kind == cluster.GroupKey || kind == cluster.TransactionKey || (kind == cluster.ShareKey && r.Version >= 6)
	if !known {
		r.Respond(errresp.FindCoordinator(req, r.Version, func(string) message.Coordinator {
			return errresp.NoCoordinator(errcode.InvalidRequest, invalidRequestText)
		}))
		return
	}
	respond := func() {
		r.Respond(errresp.FindCoordinator(req, r.Version, func(key string) message.Coordinator {
			return b.findCoordinator(r, kind, key)
		}))
	}
	hasKeys := r.Version < 4 || len(req.CoordinatorKeys) > 0
	if topic := cluster.CoordinatorTopic(kind); hasKeys && b.Image().Topic(topic) == nil {
		b.Topics.Create([]string{topic}, respond)
		return
	}
	respond()
}

func (b *Broker) findCoordinator(r *request.Request, kind int8, key string) message.Coordinator {
	if kind == cluster.ShareKey && !validShareKey(key) {
		return errresp.NoCoordinator(errcode.InvalidRequest, "")
	}
	unavailable := errresp.NoCoordinator(errcode.CoordinatorNotAvailable, "")
	img := b.Image()
	t := img.Topic(cluster.CoordinatorTopic(kind))
	if t == nil {
		return unavailable
	}
	p := t.Partition(hash.CoordinatorPartition(key, int32(len(t.Partitions))))
	if p == nil || !img.Alive(p.Leader) {
		return unavailable
	}
	e, ok := img.Broker(p.Leader).Endpoint(r.Listener)
	if !ok {
		return unavailable
	}
	return message.Coordinator{NodeId: p.Leader, Host: r.AdvertisedHost(e.Host), Port: int32(e.Port),
		ErrorMessage: new("")}
}

// validShareKey checks the form group:topicId:partition. The group id may contain colons.
func validShareKey(key string) bool {
	parts := strings.Split(key, ":")
	if len(parts) < 3 || strings.Join(parts[:len(parts)-2], ":") == "" {
		return false
	}
	_, err := wire.ParseUUID(parts[len(parts)-2])
	partition := parts[len(parts)-1]
	return err == nil && partition != "" && strings.Trim(partition, "0123456789") == ""
}
