package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// offsetsCmd prints the committed offsets of a group in the form of Apache Kafka's --export. If Ottla's own metadata
// belongs to them, it adds a header and a column.
type offsetsCmd struct {
	cli.Connection
	Group string `arg:"" help:"Group name. The group may be running."`
}

// RunConnected prints TOPIC,PARTITION,OFFSET for each partition. After an error it prints nothing, so that no file is
// partial.
func (c *offsetsCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeGroups(ctx, s, []string{c.Group})
	if err != nil {
		return err
	}
	offsets, err := committedOffsets(ctx, s, groups[0])
	if err != nil {
		return err
	}
	offsets = slices.DeleteFunc(offsets, func(o admin.GroupOffset) bool { return o.Offset < 0 })
	if len(offsets) == 0 {
		return fmt.Errorf("group %s has no committed offsets", c.Group)
	}
	var file strings.Builder
	hasMetadata := slices.ContainsFunc(offsets, func(o admin.GroupOffset) bool { return isOwnMetadata(c.Group, o) })
	if hasMetadata {
		file.WriteString("TOPIC,PARTITION,OFFSET,METADATA\n")
	}
	for _, o := range offsets {
		fmt.Fprintf(&file, "%s,%d,%d", shown.Cell(o.Topic), o.Partition, o.Offset)
		if hasMetadata {
			file.WriteByte(',')
		}
		if isOwnMetadata(c.Group, o) {
			file.WriteString(metadataCell(o.TopicPartition, o.Offset, o.Metadata))
		}
		file.WriteByte('\n')
	}
	_, err = fmt.Fprint(s.Out, file.String())
	return err
}

// committedOffsets returns the offsets of a group. Those of a share group are its start offsets.
func committedOffsets(ctx context.Context, s *cli.Session, g admin.Group) (all []admin.GroupOffset, err error) {
	if g.Type != admin.ShareGroup {
		return s.Admin.ListGroupOffsetsNow(ctx, g.ID)
	}
	starts, err := s.Admin.ListShareGroupOffsets(ctx, g.ID)
	for _, o := range starts {
		all = append(all, admin.GroupOffset{TopicPartition: o.TopicPartition, Offset: o.Start})
	}
	return all, err
}
