package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
)

func TestCloseDoesNotFollowNewRolesForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		cl, err := client.New(client.Seeds("broker:9092"), client.Dialer(refuse))
		require.NoError(t, err)
		var closed atomic.Int32
		returned := make(chan struct{})
		var attach func()
		attach = func() { // each role makes the next while it closes; the third one waits for the end of Close
			seam.Attach(cl, seam.Consumer, func(context.Context) error {
				if closed.Add(1) == 3 {
					<-returned
				} else {
					attach()
				}
				return nil
			})
		}
		attach()
		require.NoError(t, cl.Close())
		close(returned)
		synctest.Wait()
		require.EqualValues(t, 3, closed.Load())
	})
}
