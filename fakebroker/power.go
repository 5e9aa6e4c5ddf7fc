package fakebroker

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// PowerCuts enables Cluster.PowerOff. The in-memory disks then track what was synced, which takes more memory.
func PowerCuts() Option {
	return func(s *Settings) { s.PowerCuts = true }
}

var errNoPowerCuts = errors.New("fakebroker: PowerOff needs the option PowerCuts where the cluster starts, and data in memory: without Dir")

// PowerOff ends the named brokers, or all, like a power failure: data that was not synced to disk is lost. Restart
// starts the brokers again. It needs the option PowerCuts, and data in memory.
//
// Like Apache Kafka, brokers acknowledge records before they sync them, and rely on replication. A broker that has lost
// its last records copies them from the others. If all replicas lose power together, acknowledged records are lost. See
// flush.messages.
func (k *Cluster) PowerOff(ctx context.Context, brokers ...int32) error {
	return k.exclusive(ctx, brokers, func(all []*broker) error {
		for _, b := range all {
			if disk, ok := b.fs.(*vfs.MemFS); !ok || !disk.Crashes() {
				return errNoPowerCuts
			}
		}
		err := k.kill(ctx, all, ErrStopped)
		for _, b := range all {
			if b.ending == nil {
				b.charge(nil)
				b.fs = b.fs.(*vfs.MemFS).Crash(nil)
				b.charge(k.memory)
			}
		}
		return err
	})
}
