package fakebroker_test

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TestBrokerListsTheAPIsOfApacheKafka holds ApiVersions against the 79 APIs, with their versions, that Apache Kafka 4.4.0 lists when it
// has a plug-in for the metrics of clients.
func TestBrokerListsTheAPIsOfApacheKafka(t *testing.T) {
	ranges := func(response []byte) map[string]string {
		var resp message.ApiVersionsResponse
		require.NoError(t, resp.ReadFrom(wire.NewReader(response[4:]), 0)) // behind the correlation id
		all := make(map[string]string)
		for _, a := range resp.ApiKeys {
			all[wire.Key(a.ApiKey).String()] = fmt.Sprint(a.MinVersion, " to ", a.MaxVersion)
		}
		return all
	}
	for _, e := range readExchanges(t, "testdata/rest_exchanges.jsonl.gz") {
		if e.Case != "every API that this broker lists, v0" {
			continue
		}
		recorded, err := hex.DecodeString(e.ResponseHex)
		require.NoError(t, err)
		request, err := hex.DecodeString(e.RequestHex)
		require.NoError(t, err)
		k := fakebroker.Start(t)
		conn, err := k.DialContext(t.Context(), "tcp", k.Addrs()[0])
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.Write(request)
		require.NoError(t, err)
		response, err := readResponse(conn)
		require.NoError(t, err)

		want := ranges(recorded[4:])
		require.Len(t, want, 79)
		require.Equal(t, want, ranges(response))
		return
	}
	t.Fatal("the recording has no ApiVersions")
}
