package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
)

const (
	maxSnapshots = 100
	// resetTimeout limits a reset that has begun. The caller's timeout does not, because half a reset helps nobody.
	resetTimeout = time.Minute
)

type resetRequest struct {
	Snapshot string `json:"snapshot" doc:"The name of a saved snapshot. Default: as after the first start."`
}

// endTest ends the calls and the rules of the last test, unless its data may not be deleted. The caller holds turn.
func (s *session) endTest() error {
	if dir := hooks.DataDir(s.Cluster); dir != "" && !s.MayErase {
		return fmt.Errorf("this would delete the data in %s: start ottla with --allow-disk-reset, "+
			"or without a data directory", dir)
	}
	s.era.end()
	s.era.calls.Wait()
	s.era = newEra()
	s.Board.AbortStarts()
	s.removeAllRules()
	return nil
}

// clean changes nothing that a client remembers, so it is the same to a client as an outage and retention.
func (s *session) clean(ctx context.Context, _ none) error {
	if err := s.endTest(); err != nil {
		return err
	}
	start := func() error { return s.startBrokers(ctx, brokersRequest{}) }
	return hooks.Clean(ctx, s.Cluster, start, "_schemas", s.SchemasTopic)
}

func (s *session) reset(ctx context.Context, in resetRequest) error {
	from, err := s.snapshot(in.Snapshot)
	if err == nil {
		err = s.endTest()
	}
	if err != nil {
		return err
	}
	s.resetting.Store(true)
	defer s.resetting.Store(false)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resetTimeout)
	defer cancel()
	if s.Services == nil {
		return hooks.Reset(ctx, s.Cluster, from)
	}
	s.Services.Stop()
	err = hooks.Reset(ctx, s.Cluster, from)
	if err != nil && s.Cluster.Controller() == 0 {
		return err // the services could not start either
	}
	return errors.Join(err, s.Services.Start(ctx, from == nil && err == nil))
}

// snapshot returns nil for the empty name.
func (s *session) snapshot(name string) (*fakebroker.Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name != "" && s.snapshots[name] == nil {
		return nil, unknownSnapshot(name)
	}
	return s.snapshots[name], nil
}

func unknownSnapshot(name string) error {
	return blame(http.StatusNotFound, "snapshot", "there is none with the name %.80q: see /snapshots/save", name)
}

type snapshotRequest struct {
	Snapshot string `json:"snapshot" need:"" doc:"The name of the snapshot."`
}

func (s *session) saveSnapshot(ctx context.Context, in snapshotRequest) error {
	taken, err := s.Cluster.Snapshot(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.snapshots) >= maxSnapshots && s.snapshots[in.Snapshot] == nil {
		return fmt.Errorf("there are %d snapshots already: see /snapshots/remove", maxSnapshots)
	}
	s.snapshots[in.Snapshot] = taken
	return nil
}

func (s *session) removeSnapshot(_ context.Context, in snapshotRequest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.snapshots[in.Snapshot] == nil {
		return unknownSnapshot(in.Snapshot)
	}
	delete(s.snapshots, in.Snapshot)
	return nil
}
