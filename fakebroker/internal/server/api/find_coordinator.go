package api

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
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
	kind, keys := req.KeyType, req.CoordinatorKeys
	if r.Version < 4 {
		keys = []string{req.CoordinatorKey}
	}
	known := kind == cluster.GroupKey || kind == cluster.TransactionKey || (kind == cluster.ShareKey && r.Version >= 6)
	if !known {
		r.Respond(errresp.FindCoordinator(r.Version, keys, func(string) message.Coordinator {
			return errresp.NoCoordinator(errcode.InvalidRequest, invalidRequestText)
		}))
		return
	}
	respond := func() {
		r.Respond(errresp.FindCoordinator(r.Version, keys, func(key string) message.Coordinator {
			return b.findCoordinator(r, kind, key)
		}))
	}
	if topic := cluster.CoordinatorTopic(kind); topic != "" && len(keys) > 0 && b.Image().Topic(topic) == nil {
		b.Topics.Create([]string{topic}, respond)
		return
	}
	respond()
}

func (b *Broker) findCoordinator(r *request.Request, kind int8, key string) message.Coordinator {
	if kind == cluster.ShareKey && !validShareKey(key) {
		return errresp.NoCoordinator(errcode.InvalidRequest, "")
	}
	img := b.Image()
	t := img.Topic(cluster.CoordinatorTopic(kind))
	if t == nil {
		return errresp.NoCoordinator(errcode.CoordinatorNotAvailable, "")
	}
	p := t.Partition(hash.CoordinatorPartition(key, int32(len(t.Partitions))))
	if p == nil || p.Leader == image.NoLeader {
		return errresp.NoCoordinator(errcode.CoordinatorNotAvailable, "")
	}
	leader := img.Broker(p.Leader)
	if leader == nil || leader.Fenced {
		return errresp.NoCoordinator(errcode.CoordinatorNotAvailable, "")
	}
	e, ok := leader.Endpoint(r.Listener)
	if !ok {
		return errresp.NoCoordinator(errcode.CoordinatorNotAvailable, "")
	}
	none := ""
	return message.Coordinator{NodeId: p.Leader, Host: r.AdvertisedHost(e.Host), Port: int32(e.Port),
		ErrorMessage: &none}
}

// validShareKey checks the form group:topicId:partition. The group id may contain colons.
func validShareKey(key string) bool {
	parts := strings.Split(key, ":")
	if len(parts) < 3 || strings.Join(parts[:len(parts)-2], ":") == "" {
		return false
	}
	if _, err := wire.ParseUUID(parts[len(parts)-2]); err != nil {
		return false
	}
	for _, d := range parts[len(parts)-1] {
		if d < '0' || d > '9' {
			return false
		}
	}
	return parts[len(parts)-1] != ""
}
