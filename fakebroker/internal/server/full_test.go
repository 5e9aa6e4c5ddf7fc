package server

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// On a full disk, writes fail with a clear message and one line in the log. Everything else works, and writes resume
// without a restart once there is space.
func TestABrokerWhoseDiskIsFullReadsAndWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem())
		l := network.NewMemoryListener("broker:9092")
		properties := oneReplica("1")
		properties["offsets.topic.num.partitions"], properties["offsets.topic.replication.factor"] = "1", "1"
		opts := optionsOf(t, fs, l, properties)
		var said wiretest.Log
		opts.Logger = said.Logger(slog.LevelInfo)
		b, err := Open(t.Context(), alone(opts))
		require.NoError(t, err)
		conn, err := l.Dial(t.Context())
		require.NoError(t, err)
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 1)
		a.begin("shop", "payments")
		require.Zero(t, a.produce("orders", "a").ErrorCode)
		commit := func() errcode.Code {
			req := &message.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1, Topics: []message.OffsetCommitRequestTopic{
				{Name: "orders", Partitions: []message.OffsetCommitRequestPartition{{CommittedOffset: 1}}}}}
			return errcode.Code(send[*message.OffsetCommitResponse](a, 8, req).Topics[0].Partitions[0].ErrorCode)
		}
		said.Reset()

		fs.Set(func(op vfs.Op) error { // existing files can grow, but no directory can be created
			if op.Kind == vfs.OpMkdir {
				return syscall.ENOSPC
			}
			return nil
		})
		a.create("later", 3)
		require.Equal(t, errcode.KafkaStorageError, errcode.Code(a.produce("later", "x").ErrorCode))
		send[*message.FindCoordinatorResponse](a, 3, &message.FindCoordinatorRequest{CoordinatorKey: "g"})
		require.Equal(t, errcode.NotCoordinator, commit(), "its log cannot be made")
		fs.Set(func(op vfs.Op) error {
			switch op.Kind {
			case vfs.OpMkdir:
				return syscall.ENOSPC
			case vfs.OpAppend:
				return &vfs.Torn{Kept: op.Len / 3, Err: syscall.ENOSPC}
			}
			return nil
		})
		for range 10 {
			refused := a.produce("orders", "refused")
			require.Equal(t, errcode.KafkaStorageError, errcode.Code(refused.ErrorCode))
			require.Contains(t, *refused.ErrorMessage, "disk of the broker is full")
			time.Sleep(time.Minute)
		}
		created := send[*message.CreateTopicsResponse](a, 7, &message.CreateTopicsRequest{Topics: []message.CreatableTopic{{Name: "refused", NumPartitions: 1, ReplicationFactor: 1}}})
		require.Equal(t, errcode.KafkaStorageError, errcode.Code(created.Topics[0].ErrorCode))
		require.Contains(t, *created.Topics[0].ErrorMessage, "is full, nothing was changed")
		got := send[*message.FetchResponse](a, 12, waitingFetch(1, "orders")).Responses[0].Partitions[0]
		require.EqualValues(t, 1, got.HighWatermark)
		require.NotEmpty(t, got.Records)
		require.LessOrEqual(t, strings.Count(said.String(), "the disk is full"), 2, "%s", said.String()) // one of them of the metadata log

		fs.Set(nil)
		require.EqualValues(t, 1, a.produce("orders", "b").BaseOffset)
		time.Sleep(2 * time.Second)
		require.Zero(t, a.produce("later", "x").ErrorCode)
		require.Zero(t, commit())
		a.create("refused", 1)
		require.NotContains(t, said.String(), "offline")
		_, err = b.AwaitTransaction(t.Context(), "shop", func(v *transaction.View) bool { return v.State == transaction.CompleteAbort })
		require.NoError(t, err, "its time was over long ago")
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	})
}

// A start defers its writes until there is space. Existing records can be read meanwhile.
func TestABrokerStartsOnAFullDisk(t *testing.T) {
	for _, stop := range []string{"clean stop", "kill"} {
		t.Run(stop, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewFault(vfs.NewMem())
				fill := func(op vfs.Op) error {
					_, err := disk.Stat(op.Name)
					if op.Kind == vfs.OpAppend || op.Kind == vfs.OpRename || err != nil && (op.Kind == vfs.OpMkdir || op.Kind == vfs.OpOpen && op.Flag&vfs.Create != 0) {
						return syscall.ENOSPC
					}
					return nil
				}
				var said wiretest.Log
				starts := byte(0)
				start := func(full bool) (*admin, *vfs.Process, func()) {
					starts++
					process := vfs.NewProcess(disk)
					fs := vfs.NewFault(process)
					if full {
						fs.Set(fill)
					}
					l := network.NewMemoryListener("broker:9092")
					opts := optionsOf(t, fs, l, oneReplica("1"))
					opts.Logger = said.Logger(slog.LevelInfo)
					opts.Listeners[0].Port += int32(starts) // the controller has another free port each time, which is one more record
					ids := opts.NewUUID
					opts.NewUUID = func() wire.UUID { u := ids(); u[0] = starts; return u } // each start is another incarnation
					b, err := Open(t.Context(), alone(opts))
					require.NoError(t, err)
					conn, err := l.Dial(t.Context())
					require.NoError(t, err)
					return &admin{t: t, broker: b, conn: conn}, process, func() { fs.Set(nil) }
				}
				end := func(a *admin, p *vfs.Process) {
					require.NotContains(t, said.String(), "metadata log failed")
					if stop == "kill" {
						p.Kill(func() {})
					}
					require.NoError(t, a.conn.Close())
					if err := a.broker.Close(); stop != "kill" {
						require.NoError(t, err)
					}
					said.Reset()
				}
				read := func(a *admin) int64 {
					got := send[*message.FetchResponse](a, 12, waitingFetch(0, "orders")).Responses[0].Partitions[0]
					require.Zero(t, got.ErrorCode)
					require.NotEmpty(t, got.Records)
					return got.HighWatermark
				}
				a, p, _ := start(false)
				a.create("orders", 1)
				require.Zero(t, a.produce("orders", "a").ErrorCode)
				end(a, p)

				for range 2 {
					a, p, _ := start(true)
					require.EqualValues(t, 1, read(a))
					require.Equal(t, errcode.KafkaStorageError, errcode.Code(a.produce("orders", "refused").ErrorCode))
					created := send[*message.CreateTopicsResponse](a, 7, &message.CreateTopicsRequest{Topics: []message.CreatableTopic{{Name: "refused", NumPartitions: 1, ReplicationFactor: 1}}})
					require.Equal(t, errcode.KafkaStorageError, errcode.Code(created.Topics[0].ErrorCode))
					require.Contains(t, said.String(), "the start is written to the metadata log when there is room")
					end(a, p)
				}
				a, p, free := start(true)
				free()
				time.Sleep(3 * time.Second)
				require.Zero(t, a.produce("orders", "b").ErrorCode)
				a.create("later", 1)
				end(a, p)
				a, p, _ = start(false)
				require.EqualValues(t, 2, read(a))
				require.Zero(t, a.produce("later", "c").ErrorCode)
				end(a, p)
			})
		})
	}
}

func TestANewBrokerNeedsRoom(t *testing.T) {
	fs := vfs.NewFault(vfs.NewMem())
	fs.Set(func(op vfs.Op) error {
		if op.Kind == vfs.OpAppend {
			return syscall.ENOSPC
		}
		return nil
	})
	_, err := Open(t.Context(), alone(optionsOf(t, fs, network.NewMemoryListener("broker:9092"), oneReplica("1"))))
	require.ErrorContains(t, err, "free some space and start again")
}
