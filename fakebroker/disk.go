package fakebroker

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// DiskOp selects the disk operations that a DiskFault affects.
type DiskOp uint8

// Kinds of calls to a disk.
const (
	DiskAny   DiskOp = iota // all calls
	DiskWrite               // calls that need space: writes, and creating files or directories
	DiskRead                // reading a file or a directory
	DiskSync                // fsync of a file or a directory
)

// String returns the kind in words.
func (o DiskOp) String() string {
	if int(o) < len(diskOps) {
		return diskOps[o]
	}
	return fmt.Sprintf("DiskOp(%d)", o)
}

var diskOps = []string{"any call", "write", "read", "sync"}

// DiskFault makes the disk of a broker slow, full or broken. Cluster.InjectDisk starts it.
//
//	k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync, Delay: 2 * time.Second}) // slow
//	k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.ENOSPC})   // full
//	k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync, Err: syscall.EIO})       // broken
//	k.InjectDisk(fakebroker.DiskFault{Delay: time.Hour})                                // hangs
//
// On a full disk the broker rejects records, and clients retry. Any other error takes the log dir offline until a
// restart, as in Apache Kafka. A broker with one log dir then stops; see AwaitStopped. With AddLogDir the partitions on
// other disks continue. In a cluster of several brokers, one with a full disk also stops if it cannot store a
// controller election.
type DiskFault struct {
	Op DiskOp
	// Broker is the broker whose disk it is. 0: the disks of all brokers.
	Broker int32
	// Dir is a log dir, or a directory or file in one, such as "/data/orders-0". Empty: all disks. In memory the first
	// log dir is "/kafka-logs".
	Dir string
	// Delay is the time that a call waits first.
	Delay time.Duration
	// Err is the error that the call fails with. Nil: the call succeeds.
	Err error
	// Times is the number of calls that are affected. 0: all, until Heal.
	Times int
}

// String returns the fault in words.
func (f DiskFault) String() string {
	s := f.Op.String()
	if f.Broker != 0 {
		s += fmt.Sprintf(" of broker %d", f.Broker)
	}
	if f.Dir != "" {
		s += " in " + f.Dir
	}
	if f.Times > 0 {
		s += fmt.Sprintf(", %d times", f.Times)
	}
	if f.Delay > 0 {
		s += fmt.Sprintf(": delay %v", f.Delay)
	}
	if f.Err != nil {
		s += fmt.Sprintf(": %v", f.Err)
	}
	return s
}

func (f *DiskFault) matches(op vfs.Op) bool {
	if dir := filepath.ToSlash(f.Dir); dir != "" && op.Name != dir && !strings.HasPrefix(op.Name, dir+"/") {
		return false
	}
	return f.Op == DiskAny || f.Op == diskOpOf(op)
}

// diskOpOf returns the kind of a call. It is DiskAny for one that no other kind selects, such as a rename.
func diskOpOf(op vfs.Op) DiskOp {
	switch op.Kind {
	case vfs.OpAppend, vfs.OpMkdir:
		return DiskWrite
	case vfs.OpOpen:
		if op.Flag&vfs.Create != 0 {
			return DiskWrite
		}
		return DiskRead
	case vfs.OpRead, vfs.OpList:
		return DiskRead
	case vfs.OpSync, vfs.OpSyncDir:
		return DiskSync
	}
	return DiskAny
}

// InjectDisk makes the disk slow, full or broken, until DiskInjection.Heal or Cluster.Close. The fault survives Restart
// and Kill, so a test can start a broker on a bad disk. It also works in memory. If several faults match a call, the
// first one applies.
func (k *Cluster) InjectDisk(f DiskFault) *DiskInjection {
	if f.Broker != 0 {
		k.mustHave("InjectDisk", f.Broker)
	}
	if f.Dir != "" {
		f.Dir = k.settings.path(f.Dir)
	}
	return k.disk.add(f)
}

// DiskInjection is a DiskFault that was injected.
type DiskInjection struct {
	disk    *disk
	fault   DiskFault
	hits    int
	changed wait.Signal // notified at each hit
	healed  wait.Signal // notified by Heal; a channel of InjectDisk could belong to a bubble of testing/synctest
}

// Hits returns the number of calls that the fault has affected.
func (in *DiskInjection) Hits() int {
	in.disk.mu.Lock()
	defer in.disk.mu.Unlock()
	return in.hits
}

// Await waits until the fault has affected n calls. Those with a Delay may still wait then.
func (in *DiskInjection) Await(ctx context.Context, n int) error {
	if err := in.disk.k.checkBubble(); err != nil {
		return err
	}
	for {
		in.disk.mu.Lock()
		hits, changed := in.hits, in.changed.Next()
		in.disk.mu.Unlock()
		if hits >= n && ctx.Err() == nil {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("fakebroker: disk fault %q has affected %d of %d calls: %w", in.fault, hits, n, context.Cause(ctx))
		}
	}
}

// Heal ends the fault. Calls that it delays continue at once.
func (in *DiskInjection) Heal() { in.disk.heal(in) }

// disk holds the disk faults of a cluster. Faults wrap the vfs.Process, so a delayed call has not started yet and Kill
// does not wait for it.
type disk struct {
	k *Cluster

	mu     sync.Mutex
	faults []*DiskInjection
	drives map[int32]*drive // by broker
	closed bool
}

// drive is one broker's file system, with the faults applied.
type drive struct {
	fs     *vfs.FaultFS
	killed chan struct{} // closed and set to nil when the broker is killed
}

// attach returns the disk for a broker that starts.
func (d *disk) attach(broker int32, p *vfs.Process) vfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.drives == nil {
		d.drives = make(map[int32]*drive)
	}
	one := &drive{fs: vfs.NewFault(p), killed: make(chan struct{})}
	d.drives[broker] = one
	d.set()
	return one.fs
}

// set installs or removes the fault hook of every broker. Without a hook, reads stay zero-copy. d.mu must be held.
func (d *disk) set() {
	for id, one := range d.drives {
		if len(d.faults) == 0 {
			one.fs.Set(nil)
			continue
		}
		killed := one.killed
		one.fs.Set(func(op vfs.Op) error { return d.applyFault(id, op, killed) })
	}
}

// applyFault applies the first matching fault to one call.
func (d *disk) applyFault(broker int32, op vfs.Op, killed <-chan struct{}) error {
	in, healed := d.match(broker, op)
	if in == nil {
		return nil
	}
	if healed == nil { // see match
		time.Sleep(in.fault.Delay)
	} else if in.fault.Delay > 0 {
		timer := time.NewTimer(in.fault.Delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-healed:
			return nil
		case <-killed:
			return nil // the killed process fails the call
		}
	}
	if in.fault.Err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", op.Kind, op.Name, in.fault.Err)
}

// match returns the fault for a call, and counts it. The end of the fault closes healed.
func (d *disk) match(broker int32, op vfs.Op) (_ *DiskInjection, healed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, in := range d.faults {
		otherBroker := in.fault.Broker != 0 && in.fault.Broker != broker
		usedUp := in.fault.Times > 0 && in.hits >= in.fault.Times
		if otherBroker || !in.fault.matches(op) || usedUp {
			continue
		}
		in.hits++
		in.changed.Notify()
		if d.k.checkBubble() != nil { // a test reads records from a bubble, which can share no channel with the cluster
			return in, nil
		}
		return in, in.healed.Next()
	}
	return nil, nil
}

func (d *disk) add(f DiskFault) *DiskInjection {
	in := &DiskInjection{disk: d, fault: f}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.faults = append(d.faults, in)
		d.set()
	}
	return in
}

func (d *disk) heal(in *DiskInjection) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.Index(d.faults, in); i >= 0 {
		d.faults = slices.Delete(d.faults, i, i+1)
		in.healed.Notify()
		d.set()
	}
}

// close ends all faults for good, so that a shutdown does not wait for a slow disk.
func (d *disk) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	for _, in := range d.faults {
		in.healed.Notify()
	}
	d.faults = nil
	d.set()
}

// kill wakes the delayed calls of a broker that is killed.
func (d *disk) kill(broker int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if one := d.drives[broker]; one != nil && one.killed != nil {
		close(one.killed)
		one.killed = nil
	}
}

// healthy reports whether there are no faults.
func (d *disk) healthy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.faults) == 0
}
