package loss

import (
	"fmt"
	"maps"
	"slices"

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
func (c Change) internal() (losses []Loss) {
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
	for _, topic := range slices.Sorted(maps.Keys(effects)) {
		if t, ok := internalTopics[topic]; ok {
			text := fmt.Sprintf("%s, and %s: then %s", Internal(topic), effects[topic], t.without)
			losses = append(losses, Loss{Text: text, Records: true})
		}
	}
	return losses
}
