package scram

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestABrokerLogsInAsApacheKafkasClientDid(t *testing.T) {
	for _, l := range recorded(t) {
		if !strings.HasSuffix(l.Case, " right") {
			continue
		}
		_, nonce, _ := strings.Cut(l.Steps[0].Token, ",r=")
		c := &Client{Mechanism: l.conversation(t).Mechanism, User: "alice", Password: "alice-pw", Nonce: nonce}
		require.Equal(t, l.Steps[0].Token, c.First())
		final, err := c.Final(l.Steps[0].Answer)
		require.NoError(t, err)
		require.Equal(t, l.Steps[1].Token, final)
		require.NoError(t, c.Verify(l.Steps[1].Answer))
		require.Error(t, c.Verify("v="))
	}
}

func TestABrokerTrustsNoAnswer(t *testing.T) {
	c := &Client{Mechanism: SHA256, User: "a=b,c", Password: "pw", Nonce: "n0"}
	require.Equal(t, "n,,n=a=3Db=2Cc,r=n0", c.First())
	for _, response := range []string{"", "r=n0,s=AAAA,i=4096", "r=x0n0,s=AAAA,i=4096", "r=n0more,s=,i=4096", "r=n0more,s=AAAA,i=4095", "r=n0more,s=AAAA,i=1000001"} {
		_, err := c.Final(response)
		require.Error(t, err, response)
		require.Error(t, c.Verify("v="))
	}
}

func FuzzClient(f *testing.F) {
	l := recorded(f)[0]
	f.Add(l.Steps[0].Answer, l.Steps[1].Answer)
	_, nonce, _ := strings.Cut(l.Steps[0].Token, ",r=")
	f.Fuzz(func(t *testing.T, first, last string) {
		if i := strings.Index(first, "i="); i >= 0 && len(first) > i+6 {
			return // many iterations take long, and are tested above
		}
		c := &Client{Mechanism: SHA256, User: "alice", Password: "alice-pw", Nonce: nonce}
		c.First()
		if _, err := c.Final(first); err == nil && c.Verify(last) == nil {
			require.Equal(t, l.Steps[0].Answer, first, "the other side has proved nothing")
		}
	})
}
