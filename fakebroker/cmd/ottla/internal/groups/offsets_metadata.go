package groups

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// savedOffset is a row of a file of offsets.
type savedOffset struct {
	offset   int64
	metadata string // empty unless the row has some for this very offset
	isEdited bool   // the row has metadata for another offset
}

// A cell of the column METADATA is "v1:", the offset that was saved, ":", and then these bytes in Base64 for URLs,
// without padding. No spreadsheet changes such a text.
//
//	the metadata
//	4 bytes  CRC-32 (IEEE) of "TOPIC,PARTITION,OFFSET," and the metadata, big-endian
const cellVersion = "v1:"

// isOwnMetadata reports whether Ottla's consumers need the metadata of an offset. That of other clients stays out of the
// file, so that Kafka's tool can read it.
func isOwnMetadata(group string, o admin.GroupOffset) bool {
	isOfStream := strings.HasPrefix(o.Metadata, "done=") || loss.IsTaskOffset(group, o)
	return isOfStream || aside.IsList(o.Metadata) || strings.HasPrefix(o.Metadata, "ottla.")
}

func metadataCell(tp admin.TopicPartition, offset int64, metadata string) string {
	sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s,%d,%d,%s", tp.Topic, tp.Partition, offset, metadata))
	encoded := base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32([]byte(metadata), sum))
	return fmt.Sprintf("%s%d:%s", cellVersion, offset, encoded)
}

// parseMetadata returns a row with the metadata of its cell, which may be empty.
func parseMetadata(tp admin.TopicPartition, offset int64, cell string) (savedOffset, error) {
	if cell == "" {
		return savedOffset{offset: offset}, nil
	}
	number, encoded, _ := strings.Cut(strings.TrimPrefix(cell, cellVersion), ":")
	saved, _ := strconv.ParseInt(number, 10, 64) // the comparison below finds any damage
	b, _ := base64.RawURLEncoding.DecodeString(encoded)
	metadata := string(b[:max(len(b)-crc32.Size, 0)])
	switch {
	case metadataCell(tp, saved, metadata) != cell:
		return savedOffset{}, fmt.Errorf("the metadata %.30q is damaged, or was not saved for %v by 'ottla groups offsets': "+
			"use the original file, or empty the cell to move only the offset", cell, tp)
	case saved != offset:
		return savedOffset{offset: offset, isEdited: true}, nil
	}
	return savedOffset{offset: offset, metadata: metadata}, nil
}

// restored has the offsets that a reset commits with their metadata.
type restored map[admin.TopicPartition]admin.NewOffset

// keepNewer leaves the metadata of a group that still stands at a saved offset. It may have finished more records since,
// which the older list would repeat.
func (saved restored) keepNewer(ctx context.Context, s *cli.Session, group string) error {
	if len(saved) == 0 {
		return nil
	}
	now, err := s.Admin.ListGroupOffsets(ctx, group, slices.Collect(maps.Keys(saved))...)
	for _, o := range now {
		if o.Offset == saved[o.TopicPartition].Offset && isOwnMetadata(group, o) {
			saved[o.TopicPartition] = admin.NewOffset{Offset: o.Offset, Metadata: o.Metadata}
		}
	}
	return err
}

// split returns the rows of a plan that have saved metadata, and a plan with the others.
func (saved restored) split(plan admin.ResetPlan) (own restored, rest admin.ResetPlan) {
	own, rest = restored{}, plan
	rest.Rows = nil
	for _, r := range plan.Rows {
		if o, ok := saved[r.TopicPartition]; ok {
			own[r.TopicPartition] = o
		} else {
			rest.Rows = append(rest.Rows, r)
		}
	}
	return own, rest
}

// execute is ResetPlan.Execute, which cannot take metadata.
func (saved restored) execute(ctx context.Context, s *cli.Session, plan admin.ResetPlan) (err error) {
	own, rest := saved.split(plan)
	if len(own) > 0 {
		_, err = s.Admin.AlterGroupOffsets(ctx, plan.Group, own)
	}
	if err == nil && (len(own) == 0 || len(rest.Rows) > 0) {
		_, err = rest.Execute(ctx, s.Admin)
	}
	return err
}

// notes says what happens to the lists of a plan's partitions.
func (saved restored) notes(plan admin.ResetPlan) []string {
	own, rest := saved.split(plan)
	notes := loss.OfSetAside(rest)
	if len(own) > 0 {
		notes = append(notes, fmt.Sprintf("the file has the metadata of %s. There the group skips the records that were finished "+
			"when the file was saved, and repeats those that it has finished since, with their output", cli.Count(len(own), "partition")))
	}
	return notes
}
