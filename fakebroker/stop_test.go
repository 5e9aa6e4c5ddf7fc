package fakebroker_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func TestCloseWaitsAsLongAsTheStopMakesProgress(t *testing.T) {
	for each, want := range map[time.Duration]error{10 * time.Second: nil, time.Hour: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewFault(vfs.NewMem()) // Close would heal a fault of InjectDisk
			k := fakebroker.Start(t, fakebroker.Topic("orders", 10), func(s *fakebroker.Settings) {
				hooks.Of(s).Disk = func(vfs.FS) vfs.FS { return disk }
			})
			disk.Set(func(op vfs.Op) error {
				if op.Kind == vfs.OpSyncDir && strings.Contains(op.Name, "orders") {
					time.Sleep(each)
				}
				return nil
			})
			began := time.Now()
			require.ErrorIs(t, k.Close(), want)
			require.InDelta(t, 80, time.Since(began).Seconds(), 20, "100 s for ten logs, or two looks at a stop that stands")
			time.Sleep(10 * each)
		})
	}
}
