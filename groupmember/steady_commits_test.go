package groupmember_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
)

// commitInTurns calls commit from three goroutines, so that one call is always under way, until it fails. The result
// waits for that.
func commitInTurns(t *testing.T, commit func() error) (wait func()) {
	var callers sync.WaitGroup
	for range 3 {
		callers.Go(func() {
			err := commit()
			for err == nil {
				err = commit()
			}
			assert.ErrorIs(t, err, groupmember.ErrNotOwned)
		})
		time.Sleep(30 * time.Millisecond)
	}
	return callers.Wait
}

func TestSteadyCommitsDoNotKeepPartitions(t *testing.T) {
	withFleet(t, func(f *fleet, way []groupmember.Option, _ bool) {
		f.k.Inject(fault.On(wire.KeyOffsetCommit).Delay(100 * time.Millisecond))
		m := f.join(way...)
		offsets := map[groupmember.TopicPartition]groupmember.Offset{tp("orders", 0): {At: 1}}
		defer commitInTurns(f.T, func() error { return m.Commit(f.Context(), offsets) })()
		began := time.Now()
		require.NoError(f, m.Close())
		require.Less(f, time.Since(began), time.Second)
	})
}

func TestACallbackMayRepeatTheLastCommit(t *testing.T) {
	withFleet(t, func(f *fleet, way []groupmember.Option, _ bool) {
		f.k.Inject(fault.On(wire.KeyOffsetCommit).Delay(100 * time.Millisecond))
		m := f.join(way...)
		offsets := map[groupmember.TopicPartition]groupmember.Offset{tp("orders", 0): {At: 1}}
		second := errors.New("no result")
		m.CommitAsync(offsets, func(error) {
			m.CommitAsync(offsets, func(err error) { second = err })
		})
		require.NoError(f, m.Close())
		require.NoError(f, second)
	})
}

func TestSteadyCommitsDoNotKeepATask(t *testing.T) {
	withApplication(t, func(t *testing.T, a *application) {
		a.k.Inject(fault.On(wire.KeyOffsetCommit).Delay(100 * time.Millisecond))
		m, err := groupmember.JoinStreams(t.Context(), a.cl, groupmember.Streams{Topology: counting}, groupmember.Group("app"))
		require.NoError(t, err)
		for task, err := range m.Tasks(t.Context()) {
			require.NoError(t, err)
			offsets := map[string]groupmember.Offset{"lines": {At: 5}}
			defer commitInTurns(t, func() error { return task.Commit(context.Background(), offsets) })()
			break
		}
		began := time.Now()
		require.NoError(t, m.Close())
		require.Less(t, time.Since(began), time.Second)
	})
}
