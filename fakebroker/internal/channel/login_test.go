package channel

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A node stops while its peer has not yet responded. The race detector checks this, too.
func TestAStopEndsATLSHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer theirs.Close()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		login := &Login{TLS: func() *tls.Config { return new(tls.Config) }}
		_, _, err := login.authenticate(ctx, ours, "node-2:9093")
		require.ErrorContains(t, err, "TLS handshake")
	})
}
