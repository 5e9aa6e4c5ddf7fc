package server

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/api"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A broker finds the active controller by these responses, so every change needs one in every version.
func TestEveryChangeHasAResponseThatSaysNotController(t *testing.T) {
	for k := range wire.Keys {
		low, high, ok := wire.ControllerVersions(k)
		if !ok || !api.ControllerAPIs.Has(k) && k != wire.KeyElectLeaders || k == wire.KeyDescribeConfigs {
			continue
		}
		for version := low; version <= high; version++ {
			req := message.NewRequest(k)
			fill(reflect.ValueOf(req).Elem(), 2)
			text := "The active controller appears to be node 3."
			resp := errresp.ForController(req, version, errcode.NotController, &text)
			if resp == nil {
				require.Contains(t, []wire.Key{wire.KeySaslHandshake}, k, "no form for %s", k)
				continue
			}
			require.True(t, channel.Refused(resp) || k == wire.KeyDescribeQuorum, k)
			frame, err := resp.AppendTo(nil, version)
			require.NoError(t, err, "%s version %d", k, version)
			again := req.NewResponse()
			require.NoError(t, again.ReadFrom(wire.NewReader(frame), version), "%s version %d", k, version)
			if k != wire.KeyElectLeaders || version > 0 {
				require.True(t, channel.Refused(again) || k == wire.KeyDescribeQuorum || k == wire.KeyFetch && version < 7, "%s version %d", k, version)
			}
		}
	}
}

func TestFaultRulesCanRefuseTheRequestsOfQueuesAndStreams(t *testing.T) {
	for _, key := range fuzzed() {
		if !regexp.MustCompile("Share|Streams|Telemetry").MatchString(key.String()) {
			continue
		}
		req := message.NewRequest(key)
		fill(reflect.ValueOf(req).Elem(), 0)
		resp := errresp.For(req, 0, errcode.NotCoordinator)
		require.Contains(t, fmt.Sprintf("%+v", resp), "ErrorCode:16", key)
		low, high, _ := wire.BrokerVersions(key)
		for version := low; version <= high; version++ {
			_, err := resp.AppendTo(nil, version)
			require.NoError(t, err, key)
		}
	}
}

func TestFaultRulesCanRefuseEveryRequest(t *testing.T) {
	byTopic := []wire.Key{wire.KeyProduce, wire.KeyFetch, wire.KeyListOffsets, wire.KeyDeleteRecords, wire.KeyOffsetForLeaderEpoch}
	for _, key := range fuzzed() {
		if slices.Contains(byTopic, key) { // their handlers apply the rule
			continue
		}
		low, high, _ := wire.BrokerVersions(key)
		for version := low; version <= high; version++ {
			req := message.NewRequest(key)
			fill(reflect.ValueOf(req).Elem(), 2)
			resp := errresp.For(req, version, errcode.RequestTimedOut)
			if !assert.NotNil(t, resp, key) {
				break
			}
			frame, err := resp.AppendTo(nil, version)
			assert.NoError(t, err, "%s version %d", key, version)
			again := req.NewResponse()
			assert.NoError(t, again.ReadFrom(wire.NewReader(frame), version), "%s version %d", key, version)
			if version == high {
				assert.Contains(t, fmt.Sprintf("%+v", again), "ErrorCode:7", key)
			}
		}
	}
}
