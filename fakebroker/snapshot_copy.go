package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// copy returns the data for one new cluster. Data on disk is copied to dir or, if that is empty, to a new directory
// beside the original.
func (k *Cluster) copy(ctx context.Context, dir string) (*Snapshot, error) {
	s := new(Snapshot)
	return s, k.holding(ctx, nil, func(all []*broker) (err error) {
		if all[0].closed {
			return errors.New("fakebroker: the cluster is closed and has no data: use Snapshot or Fork before Close")
		}
		s.dataTime = k.timeOfData()
		for _, b := range all {
			_, stopped := serverOf(b)
			s.brokers = append(s.brokers, &brokerData{single: true, more: b.dirs[1:], running: stopped == nil && len(all) > 1})
		}
		switch disk := all[0].fs.(type) {
		case *vfs.MemFS:
			err = k.copyMemory(s)
		case vfs.OSFS:
			err = k.copyDataDirs(s, dir)
		default:
			err = fmt.Errorf("it is on a %T", disk)
		}
		if err == nil {
			return nil
		}
		if s.temporary {
			err = errors.Join(err, s.remove())
		}
		return fmt.Errorf("fakebroker: the data cannot be copied: %w", err)
	})
}

// withWritesPaused calls f while no broker writes to its disk. Otherwise a follower's copy could have records that its
// leader's lacks.
func withWritesPaused(all []*broker, f func()) {
	switch {
	case len(all) == 0:
		f()
	case all[0].asleep != nil:
		withWritesPaused(all[1:], f)
	default:
		all[0].process.Pause(func() { withWritesPaused(all[1:], f) })
	}
}

// beforeCopy calls f for each broker that can write to its disk now. The copies of the others start with crash
// recovery.
func beforeCopy(k *Cluster, f func(*server.Broker)) {
	for _, b := range k.brokers {
		if running, err := serverOf(b); err == nil && b.asleep == nil && k.disk.healthy() {
			f(running)
		}
	}
}

func (k *Cluster) copyMemory(s *Snapshot) (err error) {
	beforeCopy(k, (*server.Broker).Settle)
	withWritesPaused(k.brokers[1:], func() { // Clone is atomic, so the first broker need not pause
		for i, b := range k.brokers {
			s.brokers[i].disk = b.fs.(*vfs.MemFS).Clone()
		}
	})
	for _, d := range s.brokers {
		d.of, err = storage.ReadMetaProperties(d.disk, memoryDir)
		if err != nil {
			break
		}
	}
	return err
}

func (k *Cluster) copyDataDirs(s *Snapshot, dir string) (err error) {
	own := k.settings.dirs()
	s.temporary = dir == ""
	if s.temporary {
		dir, err = os.MkdirTemp(filepath.Dir(own[0]), filepath.Base(own[0])+"-fork-")
		if err != nil {
			dir, err = os.MkdirTemp("", "ottla-fork-") // if this is another disk, nothing can be hard-linked
		}
		if err != nil {
			return err
		}
	}
	for _, dataDir := range append([]string{dir}, siblingDirs(dir, len(own)-1)...) {
		if err := vacant(dataDir); err != nil {
			return err
		}
		s.dirs = append(s.dirs, dataDir)
	}
	var from, to []string
	for _, b := range k.brokers {
		from, to = append(from, b.dirs...), append(to, b.dirsIn(s.dirs)...)
	}
	beforeCopy(k, func(s *server.Broker) { s.Storage().Checkpoint() }) // so the copy has the log start offsets
	err = copyDirs(from, to, func(f func()) { withWritesPaused(k.brokers, f) })
	for i := 0; i < len(s.brokers) && err == nil; i++ {
		s.brokers[i].of, err = storage.ReadMetaProperties(vfs.OSFS{}, to[i*len(own)])
	}
	return err
}

// copyDirs copies all log dirs as they are at one moment.
func copyDirs(from, to []string, pause func(func())) (err error) {
	if len(from) == 1 {
		return storage.CopyDir(from[0], to[0], pause)
	}
	first := storage.CopyDir(from[0], to[0], func(copyFirst func()) {
		err = copyDirs(from[1:], to[1:], func(copyRest func()) {
			pause(func() { copyFirst(); copyRest() })
		})
	})
	return errors.Join(first, err)
}

// vacant returns an error unless dir is empty or missing.
func vacant(dir string) error {
	files, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) || (err == nil && len(files) == 0) {
		return nil
	}
	return errors.Join(fmt.Errorf("the directory %s is not empty: a copy of a cluster needs a new one", dir), err)
}
