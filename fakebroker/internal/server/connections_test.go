package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
)

func TestConnectionsHaveRates(t *testing.T) {
	a := startAdmin(t, map[string]string{"max.connection.creation.rate": "100", "listener.name.outside.max.connection.creation.rate": "1"})
	quota := func(address *string, value float64) {
		req := &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{{
			Entity: []message.AlterClientQuotasRequestEntityData{{EntityType: "ip", EntityName: address}}, Ops: []message.OpData{{Key: "connection_creation_rate", Value: value}}}}}
		require.Zero(t, send[*message.AlterClientQuotasResponse](a, 1, req).Entries[0].ErrorCode)
	}
	quota(new("10.0.0.1"), 2)
	quota(nil, 1)
	now := time.Now()
	count := func(listener, ip string) (most int) {
		for range 40 {
			pause, refuse := a.broker.requests.AdmitConnection(listener, ip, now)
			if pause == 0 && refuse == 0 {
				most++
			}
		}
		now = now.Add(time.Hour)
		return most
	}
	require.Equal(t, 20, count("PLAINTEXT", "10.0.0.1"))
	require.Equal(t, 10, count("PLAINTEXT", "10.0.0.2"), "the quota of all other addresses")
	require.Equal(t, 40, count("PLAINTEXT", ""))
	require.Equal(t, 10, count("OUTSIDE", ""))
}
