package server

import (
	"fmt"
	"reflect"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func TestFaultRulesCanRefuseTheRequestsOfQueuesAndStreams(t *testing.T) {
	for _, key := range fuzzed() {
		if !regexp.MustCompile("Share|Streams|Telemetry").MatchString(key.String()) {
			continue
		}
		req := message.NewRequest(key)
		fill(reflect.ValueOf(req).Elem(), 0)
		resp := failedResponse(&Request{Body: req}, errcode.NotCoordinator)
		require.Contains(t, fmt.Sprintf("%+v", resp), "ErrorCode:16", key)
		low, high, _ := wire.BrokerVersions(key)
		for version := low; version <= high; version++ {
			_, err := resp.AppendTo(nil, version)
			require.NoError(t, err, key)
		}
	}
}
