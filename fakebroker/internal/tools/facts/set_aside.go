package facts

import (
	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
)

// AsideList is what consumer.SetAside has committed for a partition. The zero value is for an offset without a list.
type AsideList struct {
	partition admin.TopicPartition
	list      *aside.List
}

// AsideListOf returns the list of a partition, if admin has found it valid.
func AsideListOf(p admin.PartitionLag) AsideList {
	if !p.SetAside {
		return AsideList{}
	}
	list, _ := aside.Parse(p.Committed, p.Metadata)
	return AsideList{p.TopicPartition, list}
}

// Backlog is the function Backlog without the finished records, for a partition of a consumer group. Both results are
// upper bounds after a deletion, because a list does not tell where the later records of a key are.
func (a AsideList) Backlog(committed, start, end int64) (waiting, lost int64) {
	waiting, lost = Backlog(max(0, end-committed), committed, start)
	if a.list == nil {
		return waiting, lost
	}
	if rest := a.list.From(max(committed, start)); rest != nil {
		waiting = rest.Waiting + max(0, end-rest.End)
	}
	return waiting, min(lost, a.list.Waiting+max(0, start-a.list.End))
}

// Progress grows by one for each finished record, also while the committed offset stays at a waiting one.
func (a AsideList) Progress(committed int64) int64 {
	if a.list == nil {
		return committed
	}
	return max(committed, a.list.End-a.list.Waiting)
}

// WaitingRecord is an entry of an AsideList.
type WaitingRecord struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Attempts  int    `json:"failed_attempts"`
	KeyWaits  bool   `json:"key_waits"` // the later records of its key wait too, and have no entries
	// SkipTo is the offset of a reset that skips only this record. It is zero if another record waits before it, or if
	// the entry only says from where on its key waits.
	SkipTo int64 `json:"skip_to,omitempty"`
}

// Records returns the entries, by offset.
func (a AsideList) Records() (all []WaitingRecord) {
	if a.list == nil {
		return nil
	}
	for _, e := range a.list.Entries {
		r := WaitingRecord{Topic: a.partition.Topic, Partition: a.partition.Partition, Offset: e.Offset,
			Attempts: e.Attempts, KeyWaits: e.Keyed}
		namesRecord := !e.Keyed || e.Attempts > 0 // a reset moves a key's entry to an offset that may have another key
		if namesRecord && e.Offset == a.list.Entries[0].Offset {
			r.SkipTo = e.Offset + 1
		}
		all = append(all, r)
	}
	return all
}

// Why says why the record waits, as far as the list tells.
func (r WaitingRecord) Why() string {
	switch {
	case r.Attempts > 0 && r.KeyWaits:
		return "the handler fails; later records of its key wait too"
	case r.Attempts > 0:
		return "the handler fails"
	case r.KeyWaits: // after a reset, the record at this very offset may have another key
		return "the records of one key are queued from here on"
	}
	return "running or queued"
}

// shownOfPartition keeps a partition with hundreds of entries from hiding the others.
const shownOfPartition = 10

// OldestWaiting returns the first few records of each partition.
func OldestWaiting(all []WaitingRecord) (oldest []WaitingRecord) {
	counts := map[admin.TopicPartition]int{}
	for _, r := range all {
		tp := admin.TopicPartition{Topic: r.Topic, Partition: r.Partition}
		counts[tp]++
		if counts[tp] <= shownOfPartition {
			oldest = append(oldest, r)
		}
	}
	return oldest
}
