package groups

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// offsetsCmd prints the committed offsets of a group in the form of Apache Kafka's --export.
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
	var file strings.Builder
	for _, o := range offsets {
		if o.Offset >= 0 {
			fmt.Fprintf(&file, "%s,%d,%d\n", shown.Cell(o.Topic), o.Partition, o.Offset)
		}
	}
	if file.Len() == 0 {
		return fmt.Errorf("group %s has no committed offsets", c.Group)
	}
	WarnOfUnsavedLists(s, c.Group, offsets)
	_, err = fmt.Fprint(s.Out, file.String())
	return err
}

// WarnOfUnsavedLists is called before offsets are printed as a file. The reset that reads the file cannot know that
// they had lists.
func WarnOfUnsavedLists(s *cli.Session, group string, offsets []admin.GroupOffset) {
	if lost := loss.OfLists(group, offsets); lost != "" {
		s.Notef("warning: the file has no lists: %s. Save the offsets when no record is set aside", lost)
	}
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
