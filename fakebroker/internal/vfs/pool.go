//go:build !windows

package vfs

import (
	"cmp"
	"container/list"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A pool lets a process have more open Files than descriptors. It closes the descriptors of files that are not in use, and the
// next call on such a file opens it again:
//
//	over the budget     the file that was used longest ago gives its descriptor up
//	CloseIdle           so do files that no caller has used since the last call
//	too many open files the call takes the descriptor of an idle file, or a spare one, and tries again
//	rename              files follow their names
//	remove, replace     a file keeps its descriptor until it is closed
//
// Written bytes stay in the system's cache for the file, so a Sync of the next descriptor covers them. A weakness: the system may
// forget a failed write of a file that no process has open.
//
// The lock of a file is taken before that of the pool.
type pool struct {
	budget func() int // how many descriptors files may hold

	mu     sync.Mutex // for work in memory only
	names  pathNode
	held   list.List // of the files that have a descriptor; the next to give it up is first
	opened uint64    // files opened so far
	spares []*os.File
	wanted int // the target number of spares
}

// sparesPerLock is how many descriptors each locked data directory sets aside. Connections can take all others.
const sparesPerLock = 4

func (p *pool) open(name string, mode int) (*pooledFile, error) {
	f := &pooledFile{pool: p, mode: mode}
	p.mu.Lock()
	p.opened++
	f.serial = p.opened
	p.names.add(absolute(name), f)
	p.mu.Unlock()
	if _, err := f.use(); err != nil {
		_ = f.Close()
		return nil, err
	}
	f.done()
	return f, nil
}

// retry makes a call that needs a descriptor. If there is none, it frees one, or waits up to a second for other calls to end.
func (p *pool) retry(call func() error) error {
	backoff := wait.Backoff{First: time.Millisecond, Most: time.Second}
	for failures := 1; ; {
		err := call()
		pause := backoff.After(failures)
		switch {
		case !IsOutOfFiles(err):
			return err
		case p.closeOldest(0) || p.closeSpare():
		case pause > time.Second/2:
			return outOfFiles(err)
		default:
			time.Sleep(pause)
			failures++
		}
	}
}

// withDescriptor is retry for a call that closes its descriptors again. It then replaces the spares that were used.
func (p *pool) withDescriptor(call func() error) error {
	defer p.refill(0)
	return p.retry(call)
}

// closeOldest closes the descriptor of one idle file, if more than keep files have one.
func (p *pool) closeOldest(keep int) bool {
	p.mu.Lock()
	for range 2 * p.held.Len() { // the first round may only clear the used flags
		if p.held.Len() <= keep {
			break
		}
		f := p.held.Front().Value.(*pooledFile)
		if p.takeIdle(f) {
			p.mu.Unlock()
			f.closeDescriptor()
			return true
		}
		p.held.MoveToBack(f.place)
	}
	p.mu.Unlock()
	return false
}

// closeIdle closes the descriptors of files in a directory that were not used since the last call.
func (p *pool) closeIdle(dir string) {
	p.mu.Lock()
	top := p.names.find(absolute(dir))
	var all []*pooledFile
	for e := p.held.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*pooledFile); f.name.within(top) {
			all = append(all, f)
		}
	}
	p.mu.Unlock()
	for _, f := range all {
		p.mu.Lock()
		idle := f.place != nil && p.takeIdle(f)
		p.mu.Unlock()
		if idle {
			f.closeDescriptor()
		}
	}
}

// takeIdle locks f and removes it from held, unless it is in use or was used since the last check. p.mu must be held.
func (p *pool) takeIdle(f *pooledFile) bool {
	if !f.mu.TryLock() {
		return false
	}
	if f.used || f.users > 0 || f.name == nil {
		f.used = false
		f.mu.Unlock()
		return false
	}
	p.held.Remove(f.place)
	f.place = nil
	return true
}

func (p *pool) closeSpare() bool {
	p.mu.Lock()
	n := len(p.spares)
	if n == 0 {
		p.mu.Unlock()
		return false
	}
	spare := p.spares[n-1]
	p.spares = p.spares[:n-1]
	p.mu.Unlock()
	_ = spare.Close()
	return true
}

// refill adds more to the target number of spare descriptors, and opens or closes spares to reach it if it can.
func (p *pool) refill(more int) {
	p.mu.Lock()
	p.wanted += more
	missing := p.wanted - len(p.spares)
	p.mu.Unlock()
	for ; missing < 0; missing++ {
		p.closeSpare()
	}
	for ; missing > 0; missing-- {
		spare, err := openDescriptor(os.DevNull, os.O_RDONLY)
		if err != nil {
			return
		}
		p.mu.Lock()
		p.spares = append(p.spares, spare)
		p.mu.Unlock()
	}
}

// filesUnder returns the open files with the given path or below it.
func (p *pool) filesUnder(name string) []*pooledFile {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.names.find(name).all(nil)
}

func (p *pool) rename(oldName, newName string) error {
	from, to := absolute(oldName), absolute(newName)
	if from == to {
		return os.Rename(oldName, newName)
	}
	defer p.hold(to)()
	moving := p.filesUnder(from)
	slices.SortFunc(moving, func(a, b *pooledFile) int { return cmp.Compare(a.serial, b.serial) })
	for _, f := range moving { // none of them may be opened under its old name meanwhile
		f.mu.Lock()
		defer f.mu.Unlock()
	}
	if err := os.Rename(oldName, newName); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.names.move(from, to)
	return nil
}

func (p *pool) readDir(dir string) (entries []os.DirEntry, err error) {
	err = p.withDescriptor(func() error {
		entries, err = os.ReadDir(dir)
		return err
	})
	return entries, err
}

func (p *pool) remove(name string) error    { return p.removeWith(name, os.Remove) }
func (p *pool) removeAll(name string) error { return p.removeWith(name, os.RemoveAll) }

func (p *pool) removeWith(name string, call func(string) error) error {
	whole := absolute(name)
	defer p.hold(whole)()
	if err := p.withDescriptor(func() error { return call(name) }); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.names.find(whole).drop()
	return nil
}

// hold opens the descriptors of files that are about to lose their name, so that they stay readable. Files beyond the
// budget return ErrClosed later.
func (p *pool) hold(name string) (release func()) {
	var held []*pooledFile
	for _, f := range p.filesUnder(name) {
		if p.mayKeep() {
			if _, err := f.use(); err == nil {
				held = append(held, f)
			}
		}
	}
	return func() {
		for _, f := range held {
			f.done()
		}
	}
}

// mayKeep closes idle descriptors until the budget allows one more, and reports whether it does.
func (p *pool) mayKeep() bool {
	budget := p.budget()
	for p.closeOldest(budget - 1) {
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held.Len() < budget
}
