package share

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Config is what a share consumer needs of the public one. Its functions must not block, since most of them are called
// with the lock.
type Config struct {
	Client     *client.Client
	Group      string
	Subscribed *atomic.Pointer[topics.Subscription]
	Earliest   bool // the partitions that the group has never had start at their first record

	ReadCommitted     bool          // the member sets the group's isolation, unless the group has chosen one
	KeepsGroupConfigs bool          // the member sets no config of the group
	BlockedAfter      time.Duration // how long an open transaction may block a partition before that is a wait; 0 reports none

	Rack, AcquireMode        string
	MaxPollRecords           int
	Grows                    bool // fetches may be larger than MaxPollRecords
	MinBytes, MaxBytes       int  // of a ShareFetch
	FitMaxBytes              bool // MaxBytes shrinks on a thin link
	MaxResponse              int
	MaxDecompressed          int
	CheckCRC                 bool
	Processor                ahead.Processor
	MaxWait, MaxPollInterval time.Duration
	UsualCall                time.Duration // a record that takes no longer is no wait
	CloseDrain               time.Duration // how long Close waits for readers if its ctx has no deadline

	Paused      *atomic.Bool                                                 // by PauseAll
	GaveUp      func(tp client.TopicPartition, offset int64, deliveries int) // called without the lock
	Accepted    func()                                                       // likewise
	WaitedUntil func() time.Time                                             // see retry.State
	NewRecords  func() Records
	Note        func(kind machine.NoticeKind, tp client.TopicPartition, reason string, err error)
	// Refused and Corrupt make the errors whose types are public.
	Refused func(Refusal) error
	Corrupt func(tp client.TopicPartition, offset, next int64, cause error) error
}

// Records is the records of a fetched set. It stands in for a type parameter, which would make each importer of package
// consumer compile this package again. It does not change after the last Append.
type Records interface {
	// Grow makes room for n more records.
	Grow(n int)
	// Append adds the records of a batch for which w.Acquire returns true.
	Append(w *Walk, tp client.TopicPartition, h *record.BatchHeader, it *record.Iterator)
}
