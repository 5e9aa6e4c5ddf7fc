package retrier

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASuccessTakesNoLockAfterAFailure(t *testing.T) {
	r := New(nil, nil)
	d := r.Doubt("orders", nil, 0, false)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Credit("orders", 7)
	r.Credit("refunds", 100)
	r.Succeeded()
	r.Retrying("orders", d)
	require.EqualValues(t, 7, d.To)
}

func TestTopicsWithoutARecentFailureAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(nil, nil)
		for i := range manyTopics + 100 {
			r.Doubt(fmt.Sprint("tenant-", i), nil, 0, false)
			r.Doubt("orders", nil, 0, false)
			time.Sleep(time.Minute)
		}
		require.Less(t, len(*r.topics.Load()), 200)
		require.NotNil(t, r.counted("orders"))
	})
}
