package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/keymap"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A history is one log under everything that happens to logs, drawn from a seed: batches of all kinds, transactions, rolls,
// flushes, truncation, retention, DeleteRecords, compaction; clean stops, kills and power cuts between and within all of
// that; index files and producer snapshots that are damaged or gone. After each start, and now and then, what the log says
// is held against a model (history_model_test.go). To play one again, or many:
//
//	OTTLA_EFFORT=seed=17 go test ./fakebroker/internal/storage -run TestHistories
//	OTTLA_EFFORT=10000 go test ./fakebroker/internal/storage -run TestHistories
type history struct {
	model
	seed   uint64
	rnd    *rand.Rand
	codecs *codecs
	cfg    LogConfig
	now    time.Time
	forget func(op vfs.OpKind, name string) bool // syncs that the log forgets; nil: none

	disk    *vfs.MemFS
	faults  *vfs.FaultFS
	fault   vfs.Fault // that is set
	process *vfs.Process
	m       *Manager
	l       *Log
	after   *vfs.MemFS // what the disk held when the run ended within a call
	killed  bool       // it ended by a kill: everything that was written is there

	epoch   int32 // of the leader
	since   int   // batches before are known to the log by each producer's last one only
	cutting bool  // the last step cuts something off
	damaged bool  // the test has damaged files
	vague   bool  // producer snapshots among them
	careful bool  // the test damages no files
	eager   bool  // it compacts much more often
	steps   []string
}

// histories is the usual number of them.
const histories = 150

func TestHistories(t *testing.T) {
	coders, steps := newCodecs(), 0
	seeds := wiretest.Seeds(t, wiretest.Effort(t, histories/4, histories))
	for _, seed := range seeds {
		h := newHistory(seed, coders)
		if err := h.play(); err != nil {
			t.Fatal(err)
		}
		steps += len(h.steps)
	}
	t.Logf("%d histories from seed %d on, %d steps", len(seeds), seeds[0], steps)
}

// Few histories compact often enough to purge much. These do.
func TestHistoriesOfCompactedLogs(t *testing.T) {
	coders := newCodecs()
	seeds := wiretest.Seeds(t, wiretest.Effort(t, histories/4, histories))
	for _, seed := range seeds[:max(len(seeds)/15, 1)] {
		h := newHistory(seed, coders)
		h.cfg.CleanupCompact, h.cfg.CleanupDelete, h.cfg.DeleteRetentionMs, h.eager = true, false, int64(seed%2)*300, true
		if err := h.play(); err != nil {
			t.Fatal(err)
		}
	}
}

func newHistory(seed uint64, c *codecs) *history {
	h := &history{seed: seed, rnd: rand.New(rand.NewPCG(seed, 11)), codecs: c, now: t0, disk: vfs.NewCrash(), model: newModel(0)}
	h.cfg = DefaultLogConfig()
	h.cfg.SegmentBytes = 300 + h.rnd.Int32N(1500)
	h.cfg.IndexIntervalBytes = h.rnd.Int32N(300)
	h.cfg.FileDeleteDelayMs = h.rnd.Int64N(2) * 300
	switch h.rnd.IntN(8) {
	case 0:
		h.cfg.FlushMessages = 1
	case 1, 2:
		h.cfg.RetentionBytes = h.rnd.Int64N(4000)
	case 3:
		h.cfg.RetentionMs = h.rnd.Int64N(3000)
	case 4, 5:
		h.cfg.CleanupCompact, h.cfg.CleanupDelete = true, false
		h.cfg.DeleteRetentionMs = h.rnd.Int64N(3) * 1000
	}
	h.cfg.Preallocate = h.rnd.IntN(3) == 0
	return h
}

// wrong is thrown by a step or a check and caught by play.
type wrong string

func (h *history) wrongf(format string, args ...any) { panic(wrong(fmt.Sprintf(format, args...))) }

// play returns what was wrong, and how it came to that.
func (h *history) play() (err error) {
	defer h.caught(&err)
	h.open(h.disk, "first start")
	for range 20 + h.rnd.IntN(60) {
		h.pass()
		h.step()
		if h.after != nil {
			h.openAfterStep()
		}
	}
	h.fault = nil
	h.check()
	h.stop(0)
	return nil
}

// caught turns what was thrown into an error.
func (h *history) caught(err *error) {
	thrown := recover()
	if thrown == nil {
		return
	}
	how := fmt.Sprintf("OTTLA_EFFORT=seed=%d: compact %t, preallocate %t, segment.bytes %d, index.interval.bytes %d, retention.bytes %d, retention.ms %d\n%s",
		h.seed, h.cfg.CleanupCompact, h.cfg.Preallocate, h.cfg.SegmentBytes, h.cfg.IndexIntervalBytes, h.cfg.RetentionBytes, h.cfg.RetentionMs, strings.Join(h.steps, "\n"))
	w, ok := thrown.(wrong)
	if !ok {
		panic(fmt.Sprintf("%v\n%s", thrown, how))
	}
	*err = fmt.Errorf("%s\n%s", string(w), how)
}

// pass lets some time go by.
func (h *history) pass() { h.now = h.now.Add(time.Duration(h.rnd.IntN(200)) * time.Millisecond) }

// trace records a step for the failure report.
func (h *history) trace(format string, args ...any) {
	h.steps = append(h.steps, fmt.Sprintf("%3d  [%d %d %d]  ", len(h.steps), h.start, h.hw, h.end)+fmt.Sprintf(format, args...))
}

func (h *history) step() {
	switch n := h.rnd.IntN(100); {
	case n < 8 && h.eager:
		h.compact()
	case n < 40:
		h.produce()
	case n < 52:
		h.endTransaction()
	case n < 56:
		h.repeat()
	case n < 58:
		h.misbehave()
	case n < 60:
		h.epoch++
		h.trace("leader epoch %d", h.epoch)
		h.done(h.l.AssignEpochStart(h.epoch))
	case n < 66:
		h.flush()
	case n < 68:
		h.trace("checkpoint")
		if h.m.Checkpoint(); h.after == nil {
			h.savedLow = h.start
		}
	case n < 70:
		h.now = h.now.Add(time.Second)
		h.trace("tick")
		h.m.Tick(h.now)
	case n < 74:
		h.roll()
	case n < 78:
		h.truncate()
	case n < 80:
		h.deleteRecords()
	case n < 83:
		h.retain()
	case n < 87:
		h.compact()
	case n < 88:
		h.check()
	case n < 92:
		left := 1 + h.rnd.IntN(40)
		kill := h.rnd.IntN(2) == 0
		h.trace("%d calls from now the power is cut; or it is a kill: %t", left, kill)
		h.endRun(left, kill)
	default:
		h.stop(n - 92)
	}
}

// done reports whether a call took effect. It did not if the power was cut meanwhile.
func (h *history) done(err error) bool {
	if h.after == nil && err != nil {
		h.wrongf("%v", err)
	}
	return h.after == nil
}

// refused holds that an error has this code.
func (h *history) refused(err error, code errcode.Code) {
	if h.after == nil && !errors.Is(err, code) {
		h.wrongf("%v instead of %v", err, code)
	}
}

var errEnded = errors.New("this run has ended")

// endRun lets n more calls of the disk happen. Then the process is killed, or the power is cut.
func (h *history) endRun(n int, kill bool) {
	h.fault = func(op vfs.Op) error {
		if op.Kind == vfs.OpRead || op.Kind == vfs.OpList {
			return nil
		}
		if n--; n > 0 {
			return nil
		}
		switch {
		case h.after != nil:
		case !kill:
			h.after = h.disk.Crash(h.rnd)
		default:
			h.after, h.killed = h.disk, true
			if op.Kind == vfs.OpAppend {
				return &vfs.Torn{Kept: h.rnd.IntN(op.Len + 1), Err: errEnded}
			}
		}
		return errEnded
	}
	h.faults.Set(h.fault)
}

// openAfterStep starts a broker after a run that ended within a step.
func (h *history) openAfterStep() {
	if !h.killed {
		h.open(h.after, "power cut within the last step")
		return
	}
	h.kill("kill within the last step")
	if h.cutting { // a power cut could bring the rest back, and a follower would have to cut it off again
		h.cutting = false
		h.flush()
	}
}

// kill ends the process and starts the next one. What was written is there, and the next power cut may still take it.
func (h *history) kill(why string) {
	left := max(h.durable, h.l.RecoveryPoint())
	h.durable = h.written
	h.process.Kill(func() {})
	h.open(h.disk, why)
	h.durable = min(h.durable, left)
}

func (h *history) flush() {
	h.trace("flush")
	var err error
	if h.rnd.IntN(4) == 0 {
		err = h.l.Settle(h.now)
	} else {
		err = h.l.Flush(h.now)
	}
	if h.done(err) {
		h.durable = h.end
	}
}

func (h *history) roll() {
	h.trace("roll")
	h.done(h.l.Roll(h.now))
}

// truncate does what a follower does to agree with its leader: it drops what is above the high watermark, seldom more, or
// begins again where the leader's log begins, behind its own end.
func (h *history) truncate() {
	h.cutting = true
	defer func() { h.cutting = h.killed }()
	if h.rnd.IntN(8) == 0 && (h.fault == nil || !h.cfg.CleanupCompact) { // half of a compacted log has no last values
		to := h.end + h.rnd.Int64N(10)
		h.trace("truncate fully and start at %d", to)
		h.durable, h.written, h.savedLow, h.restartAt = 0, 0, 0, to
		if h.done(h.l.TruncateFullyAndStartAt(to, h.now)) {
			h.model, h.since = newModel(to), 0
			h.epochless = true // after two crashes the file may be about what was there before
		}
		return
	}
	lowest := max(h.hw, h.start)
	if !h.cfg.CleanupCompact && h.rnd.IntN(3) == 0 {
		lowest = h.start
	}
	later := h.from(lowest)
	if len(later) == 0 {
		return
	}
	to := later[h.rnd.IntN(len(later))].last + 1
	h.trace("truncate to %d", to)
	h.durable, h.written = min(h.durable, to), min(h.written, to)
	if h.done(h.l.TruncateTo(to, h.now)) {
		h.truncateModel(to)
		h.since = len(h.batches)
		h.hw = h.end // as Apache Kafka, the log takes the end of a transaction for replicated when it reads of it in a snapshot
		h.l.SetHighWatermark(h.end)
		h.adoptProducers(!h.damaged && h.producersFrom == h.base)
	}
}

func (h *history) deleteRecords() {
	to := h.start + h.rnd.Int64N(h.hw-h.start+1)
	h.trace("delete records up to %d", to)
	_, err := h.l.DeleteRecordsTo(to)
	if h.done(err) {
		h.start = to
	}
	_, err = h.l.DeleteRecordsTo(h.hw + 1)
	h.refused(err, errcode.OffsetOutOfRange)
}

// retain deletes old segments. A power cut may leave any number of them.
func (h *history) retain() {
	want := h.start
	if h.cfg.CleanupDelete {
		want = h.retained(h.l.Segments(), &h.cfg, millis(h.now))
	}
	h.trace("retention, up to %d", want)
	_, err := h.l.DeleteOldSegments(h.now)
	was := h.start
	h.start = want
	if h.done(err) {
		got := h.l.LogStartOffset()
		if got != want && !(h.damaged && got >= was && got < want) { // a damaged time index may keep a segment longer
			h.wrongf("retention left the log start offset at %d", got)
		}
		h.start = got
	}
}

func (h *history) compact() {
	if !h.cfg.CleanupCompact {
		return
	}
	if h.roll(); h.after != nil {
		return
	}
	c := DefaultCleanerConfig()
	c.DedupeBufferBytes = keymap.SlotSize * (2 + h.rnd.Int64N(20))
	c.IOBufferBytes = 1 + h.rnd.IntN(4000)
	h.trace("compact")
	if h.done(h.l.Compact(context.Background(), c, h.now)) {
		h.checkCompacted()
		h.checkCopies(1)
	}
}

const cleanStop = "start after a clean stop"

// stop ends the run in one of several ways, and starts the next one.
func (h *history) stop(how int) {
	switch {
	case how < 3:
		h.trace("clean stop")
		err := h.m.Close(-1, h.now)
		if !h.done(err) {
			return
		}
		h.savedLow = h.start
		h.durable = h.end
		h.checkFiles()
		h.open(h.disk, cleanStop)
	case how < 5:
		h.kill("start after a kill")
	default:
		h.durable = max(h.durable, h.l.RecoveryPoint())
		h.open(h.disk.Crash(h.rnd), "power cut")
	}
}

// open starts a broker on a disk, and holds what it finds against the model.
func (h *history) open(disk *vfs.MemFS, why string) {
	clean := why == cleanStop
	if !h.damaged {
		h.asKafka(disk, why)
	}
	spoilt := false
	if !h.careful && h.rnd.IntN(4) == 0 {
		spoilt = h.damage(disk)
	}
	h.trace("%s", why)
	h.boot(disk)
	h.adopt(clean, spoilt)
	h.since = len(h.batches)
	h.l.SetHighWatermark(h.end)
	h.hw = h.end
	h.check()
	if h.rnd.IntN(4) > 0 {
		return
	}
	offsets, producers, files := fmt.Sprint(h.l.Offsets()), h.l.ActiveProducers(), h.files()
	h.process.Kill(func() {})
	h.trace("start again")
	h.boot(disk)
	h.l.SetHighWatermark(h.end)
	if h.vague || h.cfg.CleanupCompact { // it may know less: another snapshot counts
		h.adoptProducers(false)
		return
	}
	if again := fmt.Sprint(h.l.Offsets()); again != offsets {
		h.wrongf("the second start has offsets %s, the first had %s", again, offsets)
	}
	if again := h.l.ActiveProducers(); !slices.Equal(again, producers) {
		h.wrongf("the second start knows producers %v, the first knew %v", again, producers)
	}
	if again := h.files(); !clean && !h.damaged && again != files {
		h.wrongf("the second start left %s, the first %s", again, files)
	}
}

func (h *history) boot(disk *vfs.MemFS) {
	var below vfs.FS = disk
	if h.forget != nil {
		below = forgetful{disk, h.forget}
	}
	h.disk, h.faults, h.fault, h.after, h.killed = disk, vfs.NewFault(below), nil, nil, false
	h.process = vfs.NewProcess(h.faults)
	m, err := NewManager(ManagerOptions{FS: h.process, Dirs: []string{"data"}, ClusterID: "c", NodeID: 1,
		NewUUID: func() wire.UUID { return testUUID(3) }, TopicID: func(TopicPartition) (wire.UUID, bool) { return testUUID(1), true },
		Cleaner: func() CleanerConfig { return CleanerConfig{BackoffMs: 1e9} }}, h.now)
	if err == nil {
		err = m.LoadLogs(func(string) LogConfig { return h.cfg }, h.now)
	}
	if err == nil {
		h.l, err = m.Create(orders, testUUID(1), h.cfg, h.now)
	}
	if h.m = m; err != nil {
		h.wrongf("start: %v", err)
	}
}

// forgetful is a disk under a log that forgets some of its syncs.
type forgetful struct {
	vfs.FS
	forget func(op vfs.OpKind, name string) bool
}

func (f forgetful) SyncDir(dir string) error {
	if f.forget(vfs.OpSyncDir, dir) {
		return nil
	}
	return f.FS.SyncDir(dir)
}

func (f forgetful) Open(name string, flag vfs.Flag) (vfs.File, error) {
	file, err := f.FS.Open(name, flag)
	return forgetfulFile{file, name, f.forget}, err
}

type forgetfulFile struct {
	vfs.File
	name   string
	forget func(op vfs.OpKind, name string) bool
}

func (f forgetfulFile) Sync() error {
	if f.forget(vfs.OpSync, f.name) {
		return nil
	}
	return f.File.Sync()
}
