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

// ErrKilled is the error of calls on a Process after Kill.
var ErrKilled = errors.New("vfs: the process was killed")

// Process wraps an FS so that a test can simulate kill -9 of a broker in the same process. After Kill, no call through
// it changes the FS, and its files and locks are released. Written data stays. It is safe for concurrent use.
//
// Each running call is counted in calls, and Kill waits on a channel until the count is zero. So a call has either
// finished when Kill returns or never happens. No mutex is held during a call, so a slow disk does not stop virtual
// time.
type Process struct {
	under FS

	calls     atomic.Int64  // running calls, plus the bits dead and paused
	idle      chan struct{} // capacity 1; signals that the count may have reached zero
	exclusive chan struct{} // capacity 1; a lock that Kill and Pause hold

	mu   sync.Mutex         // guards what follows
	open map[*handle]uint64 // the value is the order of opening
	held uint64
}

// Bits of Process.calls that stop new calls.
const (
	dead   = 1 << 62 // permanently
	paused = 1 << 61 // until the pause ends
)

// NewProcess wraps an FS. After a Kill, a new Process can wrap the same FS.
func NewProcess(under FS) *Process {
	return &Process{under: under, idle: make(chan struct{}, 1), exclusive: make(chan struct{}, 1), open: make(map[*handle]uint64)}
}

// Kill ends the process. It runs atThatMoment once the running calls have finished and no new one can start.
// atThatMoment must not change the FS. A second Kill waits for the first.
func (p *Process) Kill(atThatMoment func()) {
	p.exclusive <- struct{}{}
	defer func() { <-p.exclusive }()
	if !p.halt(dead) {
		return
	}
	atThatMoment()
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.SortedFunc(maps.Keys(p.open), func(a, b *handle) int { return cmp.Compare(p.open[a], p.open[b]) })
	for _, h := range all { // in order of opening, so that a seeded run is repeatable
		_ = h.under.Close()
	}
	clear(p.open)
}

// Pause waits for the running calls, and blocks calls that change the FS while f runs. f must not use the Process.
func (p *Process) Pause(f func()) {
	p.exclusive <- struct{}{}
	defer func() { <-p.exclusive }()
	if p.halt(paused) {
		defer p.calls.And(^paused)
	}
	f()
}

// halt sets a bit of calls and waits until no call is running. It returns false if the process is already dead. The
// caller must hold p.exclusive.
func (p *Process) halt(why int64) bool {
	if p.calls.Or(why)&dead != 0 {
		return false
	}
	for p.calls.Load() != why {
		<-p.idle
	}
	return true
}

// enter starts a call that changes the FS; leave ends it. It waits during a pause and fails after Kill. It takes no
// closure, because every produced batch passes through it.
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

		// Wait for the end of the pause. A channel that Pause had made could belong to a bubble of testing/synctest, since
		// a test forks a shared cluster from there.
		p.exclusive <- struct{}{}
		<-p.exclusive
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

// enterRead is enter for a call that changes nothing. It does not wait during a pause, so a test can read the logs of a
// paused broker.
func (p *Process) enterRead(op, name string) error {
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

// Close releases the file or lock, unless Kill has done so.
func (h *handle) Close() error {
	p := h.process
	if p.enterRead("close", "") != nil {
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
	enter := p.enterRead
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
	if err := p.enterRead("list", dir); err != nil {
		return nil, err
	}
	defer p.leave()
	return p.under.List(dir)
}

// Stat implements FS.
func (p *Process) Stat(name string) (Info, error) {
	if err := p.enterRead("stat", name); err != nil {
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

// change makes a call that changes one name of the FS.
func (p *Process) change(op, name string, call func(string) error) error {
	if err := p.enter(op, name); err != nil {
		return err
	}
	defer p.leave()
	return call(name)
}

// Remove implements FS.
func (p *Process) Remove(name string) error { return p.change("remove", name, p.under.Remove) }

// RemoveAll implements FS.
func (p *Process) RemoveAll(name string) error { return p.change("remove", name, p.under.RemoveAll) }

// Mkdir implements FS.
func (p *Process) Mkdir(dir string) error { return p.change("mkdir", dir, p.under.Mkdir) }

// MkdirAll implements FS.
func (p *Process) MkdirAll(dir string) error { return p.change("mkdir", dir, p.under.MkdirAll) }

// SyncDir implements FS.
func (p *Process) SyncDir(dir string) error { return p.change("sync", dir, p.under.SyncDir) }

// processFile is a File of a Process. Only writes are intercepted; reads change nothing and pass through.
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
