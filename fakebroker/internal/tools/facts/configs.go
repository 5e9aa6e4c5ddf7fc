package facts

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// Setting is a config of a topic or a broker.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Source  string `json:"source"`           // where the value is set; "default" if nowhere
	Hidden  bool   `json:"hidden,omitempty"` // it is a secret, and Value is empty
	Meaning string `json:"-"`
}

// sources names the places where a value can be set. For a topic, any other place is called "broker".
var sources = map[admin.ResourceType]map[admin.ConfigSource]string{
	admin.TopicResource: {admin.SourceDefault: "default", admin.SourceTopic: "topic"},
	admin.BrokerResource: {admin.SourceDefault: "default", admin.SourceDynamicBroker: "this broker",
		admin.SourceDynamicBrokerDefault: "all brokers", admin.SourceStaticBroker: "properties"},
}

// common are the topic configs that people look for most, the most common last.
var common = []string{"max.message.bytes", "min.insync.replicas", "cleanup.policy", "retention.bytes", "retention.ms"}

// Settings returns the configs of a resource: first the common ones, then those that are set, then the defaults.
func Settings(of admin.ResourceConfigs) []Setting {
	slices.SortFunc(of.Entries, func(a, b admin.ConfigEntry) int {
		return cmp.Or(slices.Index(common, b.Name)-slices.Index(common, a.Name),
			cmp.Compare(a.Source, b.Source), cmp.Compare(a.Name, b.Name))
	})
	all := []Setting{}
	for _, e := range of.Entries {
		s := Setting{Name: e.Name, Source: cmp.Or(sources[of.Resource.Type][e.Source], "broker"), Hidden: isSecret(e)}
		if !s.Hidden && e.Value != nil {
			s.Value = *e.Value
			s.Meaning = Meaning(e.Name, s.Value)
		}
		all = append(all, s)
	}
	return all
}

// NoLimit is the Meaning of a limit that is turned off.
const NoLimit = "no limit"

// Meaning returns a config in milliseconds or bytes in a readable unit, or "".
func Meaning(name, value string) string {
	switch n, err := strconv.ParseInt(value, 10, 64); {
	case n == math.MaxInt64, n == -1 && strings.Contains(name, "retention."):
		return NoLimit
	case err != nil || n < 0:
	case strings.HasSuffix(name, ".ms"):
		return shown.Seconds(float64(n) / 1000)
	case strings.HasSuffix(name, ".bytes"):
		return shown.Bytes(n)
	}
	return ""
}

// isSecret trusts the broker's flag, but not its absence: a plug-in or another implementation may not set it.
func isSecret(e admin.ConfigEntry) bool {
	name := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(e.Name))
	ends := []string{"password", "secret", ".key", "jaas.config", "credentials", "user.info"}
	return e.Sensitive || slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(name, end) })
}
