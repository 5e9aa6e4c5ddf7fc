package api

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleCreateTopics applies the profile's policy on the replication factor. If the cluster has too few brokers for
// that factor, topics get the default.
func handleCreateTopics(b *Node, r *request.Request) {
	m := r.Profile()
	if m == nil || m.Replicas == 0 {
		handleMutation(b, r)
		return
	}
	req := r.Body.(*message.CreateTopicsRequest)
	allowed, refused := request.Split(req.Topics, func(t *message.CreatableTopic) bool {
		return t.ReplicationFactor == -1 || t.ReplicationFactor == m.Replicas
	})
	for i := 0; len(b.Image().Brokers()) < int(m.Replicas) && i < len(allowed); i++ {
		allowed[i].ReplicationFactor = -1
	}
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		created := resp.(*message.CreateTopicsResponse)
		for i := range refused {
			var t message.CreatableTopicResult
			t.SetDefaults()
			t.Name, t.ErrorCode = refused[i].Name, int16(errcode.PolicyViolation)
			t.ErrorMessage = new(fmt.Sprintf("Topic replication factor must be %d", m.Replicas))
			created.Topics = append(created.Topics, t)
		}
	})
	r.Continue(len(allowed), len(refused), func() { handleMutation(b, r) })
}
