package sharefetch

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// shareSettings are the configs of a share group that partition leaders use.
type shareSettings struct {
	sharepartition.Settings
	bound       storage.Bound // share.isolation.level
	reset       string        // share.auto.offset.reset
	deadLetters string        // errors.deadletterqueue.topic.name; empty for none
	copyRecords bool          // errors.deadletterqueue.copy.record.enable
}

func (s *Manager) shareSettings(group string) (out shareSettings) {
	c, img := s.meta.Config(), s.meta.Image()
	overrides := img.Configs(config.Resource{Type: config.GroupResource, Name: group})
	number := func(name string) int64 {
		v, err := strconv.ParseInt(overrides["share."+name], 10, 64)
		if err != nil {
			return c.Int("group.share." + name)
		}
		return min(max(v, c.Int("group.share.min."+name)), c.Int("group.share.max."+name))
	}
	out.Lock = time.Duration(number("record.lock.duration.ms")) * time.Millisecond
	out.Limit = int16(number("delivery.count.limit"))
	out.MaxLocks = number("partition.max.record.locks")
	out.Renewal = overrides["share.renew.acknowledge.enable"] != "false"
	out.bound = storage.BoundHighWatermark
	if overrides["share.isolation.level"] == "read_committed" {
		out.bound = storage.BoundStable
	}
	out.reset = cmp.Or(overrides["share.auto.offset.reset"], "latest")
	if img.Feature(cluster.ShareFeature) >= 2 {
		out.deadLetters = overrides["errors.deadletterqueue.topic.name"]
		out.copyRecords = overrides["errors.deadletterqueue.copy.record.enable"] == "true"
	}
	out.DeadLetters = out.deadLetters != ""
	return out
}

// isoDuration parses an ISO 8601 duration, PnDTnHnMn.nS. Package config has validated it.
func isoDuration(text string) (d time.Duration) {
	text = strings.TrimPrefix(strings.ToUpper(text), "P")
	days, rest, timed := strings.Cut(text, "T")
	var n int64
	if _, err := fmt.Sscanf(days, "%dD", &n); err == nil {
		d = time.Duration(n) * 24 * time.Hour
	}
	if timed {
		part, _ := time.ParseDuration(strings.ToLower(rest))
		d += part
	}
	return d
}

// ReadBound returns how far the members of a share group may read, by its share.isolation.level.
func (s *Manager) ReadBound(group string) storage.Bound { return s.shareSettings(group).bound }
