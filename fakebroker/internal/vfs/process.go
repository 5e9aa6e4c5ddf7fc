package vfs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// ErrKilled is what a Process answers after Kill.
var ErrKilled = errors.New("vfs: the process was killed")

// Process is the hold that one process has on an FS, so that a process can be
// killed without a process of its own: from Kill on nothing that was asked
// through it changes the FS any more, and its files and locks are given back,
// as the operating system does after kill -9. What was written stays. All
// methods may be called from any goroutine.
//
// A call counts itself in calls while it runs, and Kill waits on a channel until
// there are none: a call is either done when Kill returns or never happens. No
// lock is held over a call, so that a slow disk does not stop virtual time.
type Process struct {
	under FS

	calls atomic.Int64  // under way, and dead or paused
	idle  chan struct{} // one slot: there may be no call under way any more
	gate  chan struct{} // one slot: held by Kill and Pause

	mu      sync.Mutex         // guards what follows
	open    map[*handle]uint64 // how many came before it
	held    uint64
	resumed chan struct{} // closed at the end of the pause
}

// Bits of Process.calls: no call begins.
const (
	dead   = 1 << 62 // any more
	paused = 1 << 61 // for now
)

// NewProcess returns a hold on an FS. Several may be had, one after the other.
func NewProcess(under FS) *Process {
	return &Process{under: under, idle: make(chan struct{}, 1), gate: make(chan struct{}, 1), open: make(map[*handle]uint64)}
}

// Kill ends the process. atThatMoment runs when the calls under way are done
// and no other can begin; it must not change the FS. A second Kill waits for
// the first.
func (p *Process) Kill(atThatMoment func()) {
	p.gate <- struct{}{}
	defer func() { <-p.gate }()
	if !p.halt(dead) {
		return
	}
	atThatMoment()
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.Collect(maps.Keys(p.open))
	slices.SortFunc(all, func(a, b *handle) int { return cmp.Compare(p.open[a], p.open[b]) })
	for _, h := range all { // in an order that does not follow memory addresses, so that a seed repeats it
		_ = h.under.Close()
	}
	clear(p.open)
}

// Pause runs f between two calls: those under way are done, and none that changes
// the FS begins before f has returned. f must not use the process.
func (p *Process) Pause(f func()) {
	p.gate <- struct{}{}
	defer func() { <-p.gate }()
	resumed := make(chan struct{})
	p.mu.Lock()
	p.resumed = resumed
	p.mu.Unlock()
	if p.halt(paused) {
		defer func() {
			p.calls.And(^paused)
			close(resumed)
		}()
	}
	f()
}

// halt sets a bit of calls and waits until no call is under way. It is false
// if the process is dead already. The gate is held.
func (p *Process) halt(why int64) bool {
	if p.calls.Or(why)&dead != 0 {
		return false
	}
	for p.calls.Load() != why {
		<-p.idle
	}
	return true
}

// enter lets one call begin, unless the process is dead; leave ends it. No
// closures: Append is on the way of every produced batch.
func (p *Process) enter(op, name string) error {
	for {
		n := p.calls.Add(1)
		if n < paused {
			return nil
		}
		p.leave()
		if n >= dead {
			return fmt.Errorf("%s %s: %w", op, name, ErrKilled)
		}
		p.mu.Lock()
		resumed := p.resumed
		p.mu.Unlock()
		<-resumed
	}
}

func (p *Process) leave() {
	if n := p.calls.Add(-1); n != dead && n != paused {
		return
	}
	select {
	case p.idle <- struct{}{}:
	default:
	}
}

// look is enter for a call that changes nothing. It does not wait for a pause, so
// a test can read the logs of a paused broker.
func (p *Process) look(op, name string) error {
	if p.calls.Add(1) < dead {
		return nil
	}
	p.leave()
	return fmt.Errorf("%s %s: %w", op, name, ErrKilled)
}

// handle is something the process holds open: a file or a lock.
type handle struct {
	process *Process
	under   io.Closer
}

func (p *Process) hold(c io.Closer) *handle {
	h := &handle{process: p, under: c}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[h] = p.held
	p.held++
	return h
}

// Close gives it back, unless Kill does.
func (h *handle) Close() error {
	p := h.process
	if p.look("close", "") != nil {
		return nil
	}
	defer p.leave()
	p.mu.Lock()
	delete(p.open, h)
	p.mu.Unlock()
	return h.under.Close()
}

// Open implements FS.
func (p *Process) Open(name string, flag Flag) (File, error) {
	enter := p.look
	if flag&(Create|Truncated) != 0 {
		enter = p.enter
	}
	if err := enter("open", name); err != nil {
		return nil, err
	}
	defer p.leave()
	f, err := p.under.Open(name, flag)
	if err != nil {
		return nil, err
	}
	return &processFile{File: f, held: p.hold(f), name: name}, nil
}

// Lock implements FS.
func (p *Process) Lock(name string) (io.Closer, error) {
	if err := p.enter("lock", name); err != nil {
		return nil, err
	}
	defer p.leave()
	l, err := p.under.Lock(name)
	if err != nil {
		return nil, err
	}
	return p.hold(l), nil
}

// List implements FS.
func (p *Process) List(dir string) ([]Info, error) {
	if err := p.look("list", dir); err != nil {
		return nil, err
	}
	defer p.leave()
	return p.under.List(dir)
}

// Stat implements FS.
func (p *Process) Stat(name string) (Info, error) {
	if err := p.look("stat", name); err != nil {
		return Info{}, err
	}
	defer p.leave()
	return p.under.Stat(name)
}

// Rename implements FS.
func (p *Process) Rename(oldName, newName string) error {
	if err := p.enter("rename", oldName); err != nil {
		return err
	}
	defer p.leave()
	return p.under.Rename(oldName, newName)
}

// Remove implements FS.
func (p *Process) Remove(name string) error {
	if err := p.enter("remove", name); err != nil {
		return err
	}
	defer p.leave()
	return p.under.Remove(name)
}

// RemoveAll implements FS.
func (p *Process) RemoveAll(name string) error {
	if err := p.enter("remove", name); err != nil {
		return err
	}
	defer p.leave()
	return p.under.RemoveAll(name)
}

// Mkdir implements FS.
func (p *Process) Mkdir(dir string) error {
	if err := p.enter("mkdir", dir); err != nil {
		return err
	}
	defer p.leave()
	return p.under.Mkdir(dir)
}

// MkdirAll implements FS.
func (p *Process) MkdirAll(dir string) error {
	if err := p.enter("mkdir", dir); err != nil {
		return err
	}
	defer p.leave()
	return p.under.MkdirAll(dir)
}

// SyncDir implements FS.
func (p *Process) SyncDir(dir string) error {
	if err := p.enter("sync", dir); err != nil {
		return err
	}
	defer p.leave()
	return p.under.SyncDir(dir)
}

// processFile writes through the process. Reads, and the zero-copy ways, do
// not ask: they change nothing.
type processFile struct {
	File
	held *handle
	name string
}

func (f *processFile) passThrough() File { return f.File }

// Append implements File.
func (f *processFile) Append(b []byte) (int, error) {
	p := f.held.process
	if err := p.enter("append", f.name); err != nil {
		return 0, err
	}
	defer p.leave()
	return f.File.Append(b)
}

// WriteAt implements File.
func (f *processFile) WriteAt(b []byte, off int64) (int, error) {
	p := f.held.process
	if err := p.enter("write", f.name); err != nil {
		return 0, err
	}
	defer p.leave()
	return f.File.WriteAt(b, off)
}

// Truncate implements File.
func (f *processFile) Truncate(size int64) error {
	p := f.held.process
	if err := p.enter("truncate", f.name); err != nil {
		return err
	}
	defer p.leave()
	return f.File.Truncate(size)
}

// Reserve implements File.
func (f *processFile) Reserve(size int64) error {
	p := f.held.process
	if err := p.enter("truncate", f.name); err != nil {
		return err
	}
	defer p.leave()
	return f.File.Reserve(size)
}

// Sync implements File.
func (f *processFile) Sync() error {
	p := f.held.process
	if err := p.enter("sync", f.name); err != nil {
		return err
	}
	defer p.leave()
	return f.File.Sync()
}

// Close implements File.
func (f *processFile) Close() error { return f.held.Close() }
