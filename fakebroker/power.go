package fakebroker

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// PowerCuts lets a test call Cluster.PowerOff. The disks in memory then remember what was synced, which takes more memory.
func PowerCuts() Option {
	return func(s *Settings) { s.PowerCuts = true }
}

var errNoPowerCuts = errors.New("fakebroker: PowerOff needs the option PowerCuts where the cluster starts, and data in memory: without Dir")

// PowerOff ends the named brokers, or all, as a power cut does: what was written and not synced to disk is lost. Restart starts the brokers
// again. It needs the option PowerCuts, and data in memory.
//
// Like Apache Kafka, brokers do not sync records before they acknowledge them. They rely on replicas: a broker that has lost its last records
// gets them from the others. If all brokers lose power at the same time, acknowledged records are gone. See flush.messages.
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
