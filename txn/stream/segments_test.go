package stream_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const smallSegments, usualSegments = "52428800", "1073741824"

func (c *cluster) segmentsAfterRun(configs map[string]string) string {
	c.runFor(appender(false, stream.InternalTopics(0, configs)), time.Second)
	require.Equal(c.t, "compact", c.config("app-all-changelog", "cleanup.policy"))
	require.Empty(c.t, c.warnings())
	return c.config("app-all-changelog", "segment.bytes")
}

func TestNewChangelogsGetSmallSegments(t *testing.T) {
	for want, configs := range map[string]map[string]string{
		smallSegments: nil,
		"2000000":     {"segment.bytes": "2000000"},
		usualSegments: {"max.message.bytes": "60000000"},
	} {
		inCluster(t, 1, func(t *testing.T, c *cluster) { require.Equal(t, want, c.segmentsAfterRun(configs)) })
	}
}

func TestAChangelogWhoseSegmentsWereRefusedGetsThemOnlyOnRequest(t *testing.T) {
	for _, code := range []errcode.Code{errcode.InvalidConfig, errcode.PolicyViolation, errcode.InvalidRequest, errcode.UnknownServerError} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.Inject(fault.On(wire.KeyCreateTopics).Times(1).Error(code))
			require.Equal(t, usualSegments, c.segmentsAfterRun(nil))
			require.Equal(t, usualSegments, c.segmentsAfterRun(nil))
			require.Equal(t, smallSegments, c.segmentsAfterRun(map[string]string{"segment.bytes": smallSegments}))
		})
	}
}
