package groupmember

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
)

// Committed returns the offsets that the group has committed for partitions, whether this member holds them or not. Partitions
// without one are not in the result. While an open transaction may change an offset, Committed waits for the transaction to end
// (KIP-447). It takes at most default.api.timeout.ms.
func (m *Member) Committed(ctx context.Context, parts ...TopicPartition) (map[TopicPartition]Offset, error) {
	return committed(ctx, m.cl, m.cfg.GroupID, parts)
}

func committed(ctx context.Context, cl *client.Client, group string, parts []TopicPartition) (map[TopicPartition]Offset, error) {
	if ctx.Err() != nil {
		return nil, fmt.Errorf("groupmember: group %q: the offsets of %d partitions were not requested: %w", group, len(parts), context.Cause(ctx))
	}
	found, err := offsets.Committed(ctx, cl, group, parts...)
	if err != nil {
		return nil, err
	}
	out := make(map[TopicPartition]Offset, len(found))
	for tp, o := range found {
		out[tp] = Offset{At: o.At, Metadata: o.Metadata}.WithEpoch(o.Epoch)
	}
	return out, nil
}
