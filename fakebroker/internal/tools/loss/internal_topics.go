package loss

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
)

// internalTopics hold the state of the cluster or of the schema registry.
var internalTopics = map[string]struct{ holds, without string }{
	"__consumer_offsets": {"the committed offsets of all groups",
		"every group starts again where its auto.offset.reset says"},
	"__transaction_state": {"the state of all transactions",
		"open transactions hang, and block their consumers"},
	"__share_group_state": {"the acknowledgements of all share groups",
		"share groups repeat or skip records"},
	"__remote_log_metadata": {"the list of the segments in tiered storage",
		"those segments cannot be read"},
	"_schemas": {"all schemas of the registry",
		"records that were written with a schema cannot be decoded"},
}

// Internal describes an internal topic, such as "_schemas holds all schemas of the registry". For any other topic it
// returns "".
func Internal(topic string) string {
	if t, ok := internalTopics[topic]; ok {
		return topic + " holds " + t.holds
	}
	return ""
}

// internal returns a loss for each internal topic that the change touches.
func (c Change) internal(ctx context.Context, l lookup) (losses []Loss) {
	effects := map[string]string{}
	const damages = "a wrong change can destroy that"
	for _, change := range c.Configs {
		if change.Resource.Type == admin.TopicResource {
			effects[change.Resource.Name] = damages
		}
	}
	for _, more := range c.Partitions {
		effects[more.Topic] = damages
	}
	for _, topic := range c.Writes {
		effects[topic] = damages
	}
	for _, topic := range c.Deletes {
		effects[topic] = "this deletes that"
	}
	var registries []string
	if len(effects) > len(c.Writes) || c.MayHoldSchemas { // other writes are too frequent to ask every broker
		registries = l.registryTopics(ctx)
	}
	for _, topic := range slices.Sorted(maps.Keys(effects)) {
		t, ok := internalTopics[topic]
		if !ok && slices.Contains(registries, topic) {
			t, ok = internalTopics["_schemas"]
		}
		if ok {
			text := fmt.Sprintf("%s holds %s, and %s: then %s", topic, t.holds, effects[topic], t.without)
			losses = append(losses, Loss{Text: text, Records: true})
		}
	}
	return losses
}

// registryTopics returns the topics of Ottla's registries. Each writes with the transactional id registry-TOPIC, which
// the cluster keeps for transactional.id.expiration.ms after the last write.
func (l lookup) registryTopics(ctx context.Context) (topics []string) {
	ids, _ := l.adm.ListTransactions(ctx, admin.TransactionFilter{}) // has the rows of the brokers that respond
	for _, t := range ids {
		if topic, ok := strings.CutPrefix(t.ID, "registry-"); ok {
			topics = append(topics, topic)
		}
	}
	return topics
}
