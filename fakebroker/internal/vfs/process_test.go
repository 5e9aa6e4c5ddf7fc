package vfs

import (
	"errors"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKilledProcessWritesNothingMore(t *testing.T) {
	for name, under := range map[string]FS{"memory": NewMem(), "disk": OSFS{}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, under.MkdirAll(dir))
			in := func(name string) string { return filepath.Join(dir, name) }
			p := NewProcess(under)
			lock, err := p.Lock(in(".lock"))
			require.NoError(t, err)
			f, err := p.Open(in("log"), Create)
			require.NoError(t, err)
			_, err = f.Append([]byte("written"))
			require.NoError(t, err)

			p.Kill(func() {})
			p.Kill(func() { t.Error("killed twice") })
			_, err = f.Append([]byte(" late"))
			require.ErrorIs(t, err, ErrKilled)
			for _, err := range []error{f.Truncate(0), f.Sync(), p.Rename(in("log"), in("gone")), p.Remove(in("log")), p.RemoveAll(dir),
				p.MkdirAll(in("new")), p.SyncDir(dir), WriteFile(p, in("other"), nil)} {
				require.ErrorIs(t, err, ErrKilled)
			}
			require.NoError(t, f.Close())
			require.NoError(t, lock.Close())

			next := NewProcess(under)
			_, err = next.Lock(in(".lock"))
			require.NoError(t, err, "the lock went with the process")
			got, err := ReadFile(next, in("log"))
			require.NoError(t, err)
			require.Equal(t, "written", string(got))
			next.Kill(func() {})
		})
	}
}

func TestKillWaitsForWritesUnderWay(t *testing.T) {
	under := NewMem()
	p := NewProcess(under)
	f, err := p.Open("log", Create)
	require.NoError(t, err)
	var wg sync.WaitGroup
	written := 0
	wg.Go(func() {
		for {
			if _, err := f.Append([]byte("0123456789")); err != nil {
				return
			}
			written++
		}
	})
	for f.Size() < 1000 {
		runtime.Gosched()
	}
	p.Kill(func() {})
	after, err := under.Stat("log")
	require.NoError(t, err)
	wg.Wait()
	require.EqualValues(t, written*10, after.Size)
}

// A call that takes its time holds no lock: in a synctest bubble the clock moves on, and Kill returns when the call has.
func TestKillWaitsForASlowDiskInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := NewFault(NewMem())
		p := NewProcess(slow)
		f, err := p.Open("log", Create)
		require.NoError(t, err)
		slow.Set(func(Op) error { time.Sleep(30 * time.Second); return nil })
		began := time.Now()
		written := make(chan error, 1)
		go func() { _, err := f.Append([]byte("x")); written <- err }()
		synctest.Wait()
		again := make(chan time.Duration, 1)
		go func() {
			synctest.Wait()
			p.Kill(func() { t.Error("killed twice") })
			again <- time.Since(began)
		}()
		p.Kill(func() {
			require.Equal(t, 30*time.Second, time.Since(began))
			_, err := f.Append([]byte("late"))
			require.ErrorIs(t, err, ErrKilled)
		})
		require.NoError(t, <-written)
		require.Equal(t, 30*time.Second, <-again)
	})
}

// A pause waits for the call under way, and calls that begin meanwhile wait for its end.
func TestPauseHoldsCallsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := NewFault(NewMem())
		p := NewProcess(slow)
		f, err := p.Open("log", Create)
		require.NoError(t, err)
		slow.Set(func(Op) error { time.Sleep(time.Second); return nil })
		written := make(chan error, 2)
		write := func() { _, err := f.Append([]byte("x")); written <- err }
		go write()
		synctest.Wait()
		p.Pause(func() {
			require.EqualValues(t, 1, f.Size())
			go write()
			time.Sleep(time.Minute)
			require.EqualValues(t, 1, f.Size())
		})
		require.NoError(t, errors.Join(<-written, <-written))
		require.EqualValues(t, 2, f.Size())
		p.Kill(func() {})
		p.Pause(func() {}) // of a dead process: there is nothing to wait for
		_, err = f.Append([]byte("x"))
		require.ErrorIs(t, err, ErrKilled)
	})
}

func BenchmarkProcessAppend(b *testing.B) {
	p := NewProcess(NewMem())
	f, err := p.Open("log", Create)
	require.NoError(b, err)
	one := make([]byte, 100)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := f.Append(one); err != nil {
			b.Fatal(err)
		}
		if f.Size() > 1<<24 {
			require.NoError(b, f.Truncate(0))
		}
	}
}
