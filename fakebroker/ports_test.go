package fakebroker_test

import (
	"encoding/hex"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// TestClientsAtTheWrongPort sends the first bytes of other protocols to a listener: TLS to a plain one, HTTP, and so
// on. The reactions must be of the same kind as Apache Kafka 4.4.0's.
func TestClientsAtTheWrongPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := fakebroker.NewAuthority()
		k := fakebroker.Start(t, fakebroker.User("alice", "alice-pw"), fakebroker.AddListener(fakebroker.Listener{Name: "PLAIN", Plain: true}),
			fakebroker.AddListener(fakebroker.Listener{Name: "SASL"}), fakebroker.AddListener(fakebroker.Listener{Name: "MTLS", TLS: ca.Server()}))
		told := 0
		for _, s := range recordings(t) {
			if s.Part != "ports" {
				continue
			}
			told++
			conn, err := k.DialContext(t.Context(), "tcp", k.ListenerAddr(s.Listener))
			require.NoError(t, err)
			f, what := s.Frames[0], s.Case+" at "+s.Listener
			sent, err := hex.DecodeString(f.SentHex)
			require.NoError(t, err)
			_, err = conn.Write(sent)
			require.NoError(t, err)
			want, err := hex.DecodeString(f.AnswerStartsHex)
			require.NoError(t, err)
			_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
			got := make([]byte, 10)
			n, err := io.ReadFull(conn, got[:min(len(want), 10)])
			switch {
			case f.End == "closed":
				_, err = conn.Read(got)
				require.ErrorIs(t, err, io.EOF, what)
			case want[0] == 0: // of Kafka: the size depends on the version, then come correlation id and error code
				require.NoError(t, err, what)
				require.Equal(t, want[4:10], got[4:10], what)
			default: // of TLS: a handshake or an alert
				require.NotZero(t, n, what)
				require.Equal(t, want[0], got[0], what)
			}
			if s.OpenAfter != nil {
				for err == nil { // the rest of the response
					_, err = conn.Read(make([]byte, 1000))
				}
				require.Equal(t, *s.OpenAfter, os.IsTimeout(err), "%s: open after it: %v", what, err)
			}
			require.NoError(t, conn.Close())
		}
		require.Equal(t, 12, told)
		require.NoError(t, k.Close())
	})
}
