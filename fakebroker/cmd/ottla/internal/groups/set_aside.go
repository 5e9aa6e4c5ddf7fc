package groups

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// waitingRecords returns the unfinished records that consumer.SetAside has listed.
func (g groupLag) waitingRecords() (all []facts.WaitingRecord) {
	for _, p := range g.partitions {
		all = append(all, facts.AsideListOf(p.PartitionLag).Records()...)
	}
	return all
}

func (g groupLag) hasWaitingRecords() bool { return len(g.waitingRecords()) > 0 }

// noteTransactionalLists says which groups must keep the metadata of their offsets. The waiting records do not show that:
// after a reset has skipped the last of them, the list stays until a member has passed the finished ones.
func noteTransactionalLists(io cli.Streams, groups []groupLag) {
	for _, g := range groups {
		var offsets []admin.GroupOffset
		for _, p := range g.partitions {
			offsets = append(offsets, admin.GroupOffset{TopicPartition: p.TopicPartition, Metadata: p.Metadata})
		}
		if needed := loss.OfLists(g.ID, offsets); needed != "" {
			io.Notef("a list is in use: %s", needed)
		}
	}
}

// printWaitingRecords prints a second table, and how to skip one of its records. flags name the cluster.
func printWaitingRecords(io cli.Streams, groups []groupLag, flags []string) error {
	t := cli.NewTable("group", "topic", "partition", "waiting_offset", "failed_attempts", "why")
	total := 0
	for _, g := range groups {
		all := g.waitingRecords()
		total += len(all)
		for _, r := range facts.OldestWaiting(all) {
			t.Add(g.ID, r.Topic, r.Partition, r.Offset, r.Attempts, r.Why())
		}
	}
	io.Println()
	err := io.PrintTable(t)

	if total > len(t.Rows) {
		io.Notef("these are the oldest records of each partition: -o json shows all %d", total)
	}
	for _, g := range groups {
		noteHowToSkip(io, g, flags)
	}
	return err
}

// noteHowToSkip takes the record that has failed most often as its example.
func noteHowToSkip(io cli.Streams, g groupLag, flags []string) {
	firsts := slices.DeleteFunc(g.waitingRecords(), func(r facts.WaitingRecord) bool { return r.SkipTo == 0 })
	if len(firsts) == 0 {
		return
	}
	r := slices.MaxFunc(firsts, func(a, b facts.WaitingRecord) int { return cmp.Compare(a.Attempts, b.Attempts) })
	see := []string{"ottla", "consume", r.Topic, "-o", fmt.Sprint(r.Partition, ":", r.Offset), "-n", "1"}
	skip := []string{"ottla", "groups", "reset-offsets", g.ID, "--topic", fmt.Sprint(r.Topic, ":", r.Partition), "--to-offset", fmt.Sprint(r.SkipTo)}
	io.Notef("to see a record: %s", shown.ShellLine(append(see, flags...)...))
	io.Notef("to skip the first waiting record of a partition, stop the group's consumers and run: %s",
		shown.ShellLine(append(skip, flags...)...))
}
