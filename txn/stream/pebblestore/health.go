package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// health keeps the first failure of a Store. It is also Pebble's logger.
type health struct {
	dir     string
	log     *slog.Logger
	working context.Context // ends with the first failure, which is its cause
	end     context.CancelCauseFunc
}

func newHealth(dir string, log *slog.Logger) *health {
	h := &health{dir: dir, log: log.With("dir", dir)}
	h.working, h.end = context.WithCancelCause(context.Background())
	return h
}

var (
	errDamaged = errors.New("the data is damaged")
	errLocked  = errors.New("another process or Store has the directory open")
	errClosed  = errors.New("the Store is closed: close it only after App.Run has returned")
)

func damaged(cause error) error { return fmt.Errorf("%w: %w", errDamaged, cause) }

const rebuild = "Delete the directory and start again: the state is rebuilt from the changelogs"

// fail records err, unless it is nil or another failure came first.
func (h *health) fail(err error) {
	if err == nil {
		return
	}
	switch {
	case errors.Is(err, errLocked):
		err = fmt.Errorf("%w. Stop that one, or give each process its own directory", err)
	case vfs.IsNoSpaceError(err):
		err = fmt.Errorf("the disk is full: %w. Make room and start again: no state is lost", err)
	case errors.Is(err, errDamaged):
		err = fmt.Errorf("%w. %s", err, rebuild)
	case pebble.IsCorruptionError(err):
		err = fmt.Errorf("%w. %s", damaged(err), rebuild)
	default:
		err = fmt.Errorf("%w. Remove the cause and start again, or use an empty directory: the state is rebuilt from "+
			"the changelogs", err)
	}
	h.end(h.wrap(err))
}

func (h *health) wrap(err error) error { return fmt.Errorf("pebblestore: %s: %w", h.dir, err) }

// err returns the first failure, or nil.
func (h *health) err() error { return context.Cause(h.working) }

// check records the error of a call of Pebble, and returns the first failure. A call that seems to have worked may
// still have failed: see disk.
func (h *health) check(err error) error {
	h.fail(err)
	return h.err()
}

func (h *health) Infof(format string, args ...any) {
	if h.log.Enabled(context.Background(), slog.LevelDebug) {
		h.log.Debug("pebble: " + fmt.Sprintf(format, args...))
	}
}

func (h *health) Errorf(format string, args ...any) {
	if h.err() == nil { // after a failure, Pebble misses the files that disk has dropped
		h.log.Error("pebble: " + fmt.Sprintf(format, args...))
	}
}

// Fatalf must not return. Faults of the disk do not lead here, only broken invariants of Pebble.
func (h *health) Fatalf(format string, args ...any) {
	err := fmt.Errorf("a fatal error of Pebble: %s", fmt.Sprintf(format, args...))
	h.fail(err)
	h.log.Error("pebblestore: "+err.Error(), "first_failure", h.err())
	panic(h.wrap(fmt.Errorf("%w. %s", err, rebuild)))
}
