package raft

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

var at = time.UnixMilli(1_796_000_000_000)

// memoryLog is a Log in memory that checks what a log relies on: offsets follow each other, epochs never go back.
type memoryLog struct {
	t       testing.TB
	data    []byte
	start   int64
	end     int64
	synced  int64
	epoch   int32
	epochs  []machine.EpochStart
	hw      int64
	failing error
	calls   *[]string
}

func newLog(t testing.TB) *memoryLog { return &memoryLog{t: t, epoch: -1, calls: new([]string)} }

func (l *memoryLog) Append(batch []byte, _ time.Time) error {
	if l.failing != nil {
		return l.failing
	}
	require.NoError(l.t, record.Validate(batch))
	h, err := record.ParseHeader(batch)
	require.NoError(l.t, err)
	require.Equal(l.t, l.end, h.BaseOffset)
	require.Equal(l.t, len(batch), h.Size(), "one batch at a time")
	require.GreaterOrEqual(l.t, h.PartitionLeaderEpoch, l.epoch)
	if h.PartitionLeaderEpoch > l.epoch {
		l.epochs = append(l.epochs, machine.EpochStart{Epoch: h.PartitionLeaderEpoch, Offset: l.end})
	}
	l.data, l.end, l.epoch = append(l.data, batch...), h.LastOffset()+1, h.PartitionLeaderEpoch
	*l.calls = append(*l.calls, fmt.Sprint("append ", h.BaseOffset))
	return nil
}

func (l *memoryLog) Flush(time.Time) error {
	l.synced = l.end
	*l.calls = append(*l.calls, "flush")
	return nil
}

func (l *memoryLog) Read(dst []byte, from int64, _ int) ([]byte, error) {
	if from < l.start {
		return nil, errcode.OffsetOutOfRange
	}
	rest := l.data
	for len(rest) > 0 {
		one, after, err := record.Next(rest)
		require.NoError(l.t, err)
		h, _ := record.ParseHeader(one)
		if h.LastOffset() >= from {
			return append(dst, one...), nil // a batch at a time: reading has to go on
		}
		rest = after
	}
	return dst, nil
}

func (l *memoryLog) StartOffset() int64               { return l.start }
func (l *memoryLog) EndOffset() int64                 { return l.end }
func (l *memoryLog) Epochs() []machine.EpochStart     { return l.epochs }
func (l *memoryLog) Truncate(int64, time.Time) error  { panic("a node alone does not truncate") }
func (l *memoryLog) RestartAt(int64, time.Time) error { panic("a node alone fetches no checkpoint") }
func (l *memoryLog) SetHighWatermark(o int64) {
	require.LessOrEqual(l.t, o, l.synced, "committed before it was synced")
	l.hw = o
	*l.calls = append(*l.calls, fmt.Sprint("committed ", o))
}
func (l *memoryLog) DeleteBefore(o int64) error { l.start = o; return nil }
func (l *memoryLog) Size() int64                { return int64(len(l.data)) }
func (l *memoryLog) Close(time.Time) error      { return nil }

func options(t testing.TB, log Log, fsys vfs.FS) Options {
	require.NoError(t, fsys.MkdirAll("/m"))
	return Options{FS: fsys, Dir: "/m", Log: log, Dynamic: true, Retention: Retention{Bytes: -1, Age: -1},
		Self: Voter{ID: 1, DirectoryID: wire.UUID{15: 9}, Endpoints: []Endpoint{{Name: "CONTROLLER", Host: "127.0.0.1", Port: 9093}}, MaxKRaftVersion: 1}}
}

// start opens a directory and starts a single node on it, as the controller's driver does.
func start(o Options, load func(Batch) error) (n *Node, fresh bool, err error) {
	if n, err = Open(at, o); err != nil {
		return nil, false, err
	}
	fresh = n.EndOffset() == 0
	if _, err = n.Read(0, load); err == nil {
		err = n.Start(at)
	}
	return n, fresh, err
}

func values(texts ...string) (out [][]byte) {
	for _, s := range texts {
		out = append(out, []byte(s))
	}
	return out
}

// collected gathers what a state machine is given.
type collected []string

func (c *collected) load(b Batch) error {
	for i, v := range b.Values {
		where := fmt.Sprint(b.BaseOffset+int64(i), "/", b.Epoch)
		if b.Checkpoint != nil {
			where = "checkpoint " + b.Checkpoint.String()
		}
		*c = append(*c, where+" "+string(v))
	}
	return nil
}

func TestEachStartLeadsANewEpochAndLoadsEverything(t *testing.T) {
	fsys, log := vfs.NewMem(), newLog(t)
	o := options(t, log, fsys)
	require.NoError(t, Format(at, o, values("level")))
	formatted, err := Formatted(fsys, "/m")
	require.NoError(t, err)
	require.True(t, formatted)

	var got collected
	q, fresh, err := start(o, got.load)
	require.NoError(t, err)
	require.True(t, fresh)
	require.Equal(t, LeaderAndEpoch{1, 1}, q.Leader())
	require.Equal(t, collected{"checkpoint 00000000000000000000-0000000000 level"}, got)
	require.EqualValues(t, 3, q.EndOffset(), "LeaderChange, KRaftVersion, KRaftVoters")
	last, err := q.Append(at, 1, values("a", "b"))
	require.NoError(t, err)
	require.EqualValues(t, 4, last)
	require.EqualValues(t, 5, q.HighWatermark())
	_, err = q.AppendAt(at, 1, 4, values("c"))
	require.ErrorIs(t, err, ErrMoved)
	_, err = q.Append(at, 2, values("c"))
	require.ErrorIs(t, err, ErrNotLeader)
	require.NoError(t, q.Close(at))
	_, err = q.Append(at, 1, values("c"))
	require.ErrorIs(t, err, ErrNotLeader)

	got = nil
	q, fresh, err = start(o, got.load)
	require.NoError(t, err)
	require.False(t, fresh)
	require.Equal(t, LeaderAndEpoch{1, 2}, q.Leader())
	require.EqualValues(t, 6, q.EndOffset(), "voters stand in the log once")
	require.Equal(t, collected{"checkpoint 00000000000000000000-0000000000 level", "3/1 a", "4/1 b"}, got)
	require.Equal(t, Voters{o.Self}, q.Voters())
}

func TestRecordsAreSyncedBeforeTheyAreCommitted(t *testing.T) {
	log := newLog(t)
	o := options(t, log, vfs.NewMem())
	require.NoError(t, Format(at, o, nil))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	*log.calls = nil
	_, err = q.Append(at, 1, values("a"))
	require.NoError(t, err)
	require.Equal(t, []string{"append 3", "flush", "committed 4"}, *log.calls)
	log.failing = errors.New("disk full")
	_, err = q.Append(at, 1, values("b"))
	require.ErrorIs(t, err, log.failing)
}

func TestAStaticQuorumHasNoVotersInItsLog(t *testing.T) {
	fsys := vfs.NewMem()
	o := options(t, newLog(t), fsys)
	o.Dynamic = false
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	require.EqualValues(t, 1, q.EndOffset())
	require.Zero(t, q.KRaftVersion())
	b, err := vfs.ReadFile(fsys, "/m/quorum-state")
	require.NoError(t, err)
	require.Equal(t, `{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}`, string(b))
}

func TestACheckpointReplacesTheLogBelowIt(t *testing.T) {
	fsys, log := vfs.NewMem(), newLog(t)
	o := options(t, log, fsys)
	o.Retention.Bytes = 1
	require.NoError(t, Format(at, o, values("level")))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	_, err = q.Append(at, 1, values("a", "b"))
	require.NoError(t, err)
	require.NoError(t, q.WriteCheckpoint(at, CheckpointID{Offset: 5, Epoch: 1}, at.UnixMilli(), list("ab")))
	_, err = q.Append(at, 1, values("c"))
	require.NoError(t, err)
	require.EqualValues(t, 5, log.start, "retention of one byte keeps nothing but the newest checkpoint")

	var got collected
	q, _, err = start(o, got.load)
	require.NoError(t, err)
	require.Equal(t, collected{"checkpoint 00000000000000000005-0000000001 ab", "5/1 c"}, got)
	require.Equal(t, Voters{o.Self}, q.Voters())
}

// A checkpoint that is fetched can replace the log while the state machine reads it.
func TestAReaderThatIsOvertakenGoesOnWithTheCheckpoint(t *testing.T) {
	o := options(t, newLog(t), vfs.NewMem())
	o.Retention.Bytes = 1
	require.NoError(t, Format(at, o, values("level")))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	for _, value := range []string{"a", "b"} {
		_, err = q.Append(at, 1, values(value))
		require.NoError(t, err)
	}
	next, err := q.Read(3, func(Batch) error {
		return q.WriteCheckpoint(at, CheckpointID{Offset: 5, Epoch: 1}, at.UnixMilli(), list("ab"))
	})
	require.NoError(t, err)
	var got collected
	_, err = q.Read(next, got.load)
	require.NoError(t, err)
	require.Equal(t, collected{"checkpoint 00000000000000000005-0000000001 ab"}, got)
}

// interrupted runs a function before the next file is opened.
type interrupted struct {
	vfs.FS
	by func()
}

func (i *interrupted) Open(name string, flag vfs.Flag) (vfs.File, error) {
	if by := i.by; by != nil {
		i.by = nil
		by()
	}
	return i.FS.Open(name, flag)
}

func TestAReaderWhoseCheckpointIsRemovedTakesTheNewOne(t *testing.T) {
	fsys := &interrupted{FS: vfs.NewMem()}
	o := options(t, newLog(t), fsys)
	o.Retention.Bytes = 1
	require.NoError(t, Format(at, o, values("level")))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	fsys.by = func() {
		require.NoError(t, q.WriteCheckpoint(at, CheckpointID{Offset: 3, Epoch: 1}, at.UnixMilli(), list("new")))
	}
	var got collected
	next, err := q.Read(0, got.load)
	require.NoError(t, err)
	require.EqualValues(t, 3, next)
	require.Equal(t, collected{"checkpoint 00000000000000000003-0000000001 new"}, got)
}

func list(texts ...string) func() ([]byte, bool, error) {
	return func() ([]byte, bool, error) {
		if len(texts) == 0 {
			return nil, false, nil
		}
		v := texts[0]
		texts = texts[1:]
		return []byte(v), true, nil
	}
}

func TestCheckpointsOfAnySizeComeBackWhole(t *testing.T) {
	big := string(make([]byte, maxCheckpointBatch+5))
	for name, texts := range map[string][]string{
		"empty": nil, "one": {"a"}, "two batches": {big[:maxCheckpointBatch-100], big[:200]}, "larger than a batch": {big, "a", big},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMem()
			require.NoError(t, fsys.MkdirAll("/m"))
			id := CheckpointID{Offset: 7, Epoch: 3}
			require.NoError(t, writeCheckpoint(fsys, "/m", id, nil, 5, 4, list(texts...)))
			var got []string
			voters, err := ReadCheckpoint(fsys, "/m", id, func(b Batch) error {
				require.EqualValues(t, 3, b.Epoch)
				for _, v := range b.Values {
					got = append(got, string(v))
				}
				return nil
			})
			require.NoError(t, err)
			require.Nil(t, voters)
			require.Equal(t, len(texts), len(got))
			for i := range texts {
				require.True(t, texts[i] == got[i])
			}
		})
	}
}

func TestADamagedCheckpointIsRefused(t *testing.T) {
	fsys := vfs.NewMem()
	require.NoError(t, fsys.MkdirAll("/m"))
	id := CheckpointID{Offset: 7, Epoch: 3}
	require.NoError(t, writeCheckpoint(fsys, "/m", id, nil, 5, 4, list("a", "b")))
	name := "/m/" + id.String() + checkpointSuffix
	whole, err := vfs.ReadFile(fsys, name)
	require.NoError(t, err)
	for cut := range whole {
		require.NoError(t, vfs.WriteFile(fsys, name, whole[:cut]))
		_, err := ReadCheckpoint(fsys, "/m", id, func(Batch) error { return nil })
		require.Error(t, err, "cut at %d", cut)
	}
	whole[len(whole)/2] ^= 1
	require.NoError(t, vfs.WriteFile(fsys, name, whole))
	_, err = ReadCheckpoint(fsys, "/m", id, func(Batch) error { return nil })
	require.Error(t, err)
}

func TestHalfWrittenCheckpointsAreRemoved(t *testing.T) {
	fsys := vfs.NewMem()
	require.NoError(t, fsys.MkdirAll("/m"))
	require.NoError(t, vfs.WriteFile(fsys, "/m/00000000000000000007-0000000003.checkpoint.part", []byte("x")))
	require.NoError(t, vfs.WriteFile(fsys, "/m/other.checkpoint", []byte("x")))
	files, err := ListCheckpoints(fsys, "/m")
	require.NoError(t, err)
	require.Empty(t, files)
	infos, err := fsys.List("/m")
	require.NoError(t, err)
	require.Len(t, infos, 1)
}

// A replica may fetch a checkpoint from its leader while its own state machine writes one.
func TestACheckpointThatIsBeingWrittenIsLeftAlone(t *testing.T) {
	fsys := vfs.NewMem()
	o := options(t, newLog(t), fsys)
	require.NoError(t, Format(at, o, nil))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	require.NoError(t, vfs.WriteFile(fsys, "/m/00000000000000000009-0000000001.checkpoint.part", []byte("x")))
	require.NoError(t, q.WriteCheckpoint(at, CheckpointID{Offset: 3, Epoch: 1}, at.UnixMilli(), list("a")))
	_, err = fsys.Stat("/m/00000000000000000009-0000000001.checkpoint.part")
	require.NoError(t, err)
}

func TestRetentionKeepsTheNewestCheckpoint(t *testing.T) {
	file := func(offset, size int64, age time.Duration) CheckpointFile {
		return CheckpointFile{CheckpointID{Offset: offset, Epoch: 1}, size, at.Add(-age)}
	}
	files := []CheckpointFile{file(0, 10, 3*time.Hour), file(5, 10, 2*time.Hour), file(9, 10, time.Hour)}
	require.Zero(t, Retention{Bytes: -1, Age: -1}.expired(files, 100, at))
	require.Equal(t, 1, Retention{Bytes: 20, Age: -1}.expired(files, 0, at))
	require.Equal(t, 2, Retention{Bytes: -1, Age: 90 * time.Minute}.expired(files, 0, at))
	require.Equal(t, 2, Retention{Bytes: 0, Age: 0}.expired(files, 0, at))
}

func TestACheckpointAheadOfTheLogIsRefused(t *testing.T) {
	fsys := vfs.NewMem()
	o := options(t, newLog(t), fsys)
	require.NoError(t, writeCheckpoint(fsys, "/m", CheckpointID{Offset: 7, Epoch: 3}, nil, 5, 4, list("a")))
	_, _, err := start(o, new(collected).load)
	require.ErrorContains(t, err, "checkpoint 00000000000000000007-0000000003 is ahead of the log, which ends at 0")
}

func TestAMissingCheckpointIsNamed(t *testing.T) {
	fsys := vfs.NewMem()
	o := options(t, newLog(t), fsys)
	o.Retention.Bytes = 1
	require.NoError(t, Format(at, o, values("level")))
	q, _, err := start(o, new(collected).load)
	require.NoError(t, err)
	_, err = q.Append(at, 1, values("a", "b"))
	require.NoError(t, err)
	id := CheckpointID{Offset: 5, Epoch: 1}
	require.NoError(t, q.WriteCheckpoint(at, id, at.UnixMilli(), list("ab")))
	require.NoError(t, fsys.Remove("/m/"+id.String()+checkpointSuffix))
	_, _, err = start(o, new(collected).load)
	require.ErrorContains(t, err, "the file /m/00000000000000000005-*.checkpoint is missing: the metadata log begins at offset 5")
}

func ExampleOpen() {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll("/m"); err != nil {
		panic(err)
	}
	o := Options{FS: fsys, Dir: "/m", Log: newLog(nil), Self: Voter{ID: 1}}
	q, fresh, err := start(o, func(Batch) error { return nil })
	fmt.Println(q.Leader(), fresh, err)
	// Output: {1 1} true <nil>
}

// A single-node quorum would fork the metadata of the cluster that the directory belongs to.
func TestADirectoryOfAnotherQuorumIsNotTakenOver(t *testing.T) {
	for name, c := range map[string]struct {
		state  QuorumState
		voters []Voter // in a checkpoint
		want   string
	}{
		"one of three static voters": {state: QuorumState{LeaderID: 2, LeaderEpoch: 5, VotedID: NoVote, CurrentVoters: []int32{1, 2, 3}},
			want: "/m/quorum-state: this directory belongs to a quorum of the voters 1, 2, 3 (controller.quorum.voters), and node 1 runs a quorum of its own"},
		"an observer of a static voter": {state: QuorumState{LeaderID: 7, LeaderEpoch: 5, VotedID: NoVote, CurrentVoters: []int32{7}},
			want: "quorum of the voters 7 (controller.quorum.voters)"},
		"one of two dynamic voters": {state: QuorumState{LeaderID: 2, LeaderEpoch: 5, VotedID: NoVote, Version: 1}, voters: []Voter{{ID: 1}, {ID: 2}},
			want: "/m: this directory belongs to a quorum of the voters 1, 2 (KRaftVoters in the metadata log), and node 1 runs a quorum of its own"},
		"an observer of a dynamic voter": {state: QuorumState{LeaderID: 7, LeaderEpoch: 5, VotedID: NoVote, Version: 1}, voters: []Voter{{ID: 7}},
			want: "quorum of the voters 7 (KRaftVoters in the metadata log)"},
	} {
		t.Run(name, func(t *testing.T) {
			fsys, log := vfs.NewMem(), newLog(t)
			o := options(t, log, fsys)
			require.NoError(t, writeState(fsys, o.Dir, c.state))
			if c.voters != nil {
				require.NoError(t, writeCheckpoint(fsys, o.Dir, CheckpointID{}, c.voters, 5, 4, list("level")))
			}
			before, err := vfs.ReadFile(fsys, "/m/quorum-state")
			require.NoError(t, err)
			_, _, err = start(o, new(collected).load)
			require.ErrorContains(t, err, c.want)
			after, err := vfs.ReadFile(fsys, "/m/quorum-state")
			require.NoError(t, err)
			require.Equal(t, string(before), string(after))
			require.Zero(t, log.end, "nothing was written")
		})
	}
}
