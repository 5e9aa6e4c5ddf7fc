package cli

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// everyMixOfSources returns the sources in all combinations of the sites a and b. The line may also name a broker
// of site a that no other source knows. Nothing connects.
func everyMixOfSources() [][]*source {
	mixes := [][]*source{nil}
	for _, kind := range []origin{fromLine, fromFile, fromNamedProfile, fromVariables} {
		choices := [][2]string{{"", ""}, {"a:1", ""}, {"b:1", ""}, {"a:1", "a"}, {"b:1", "b"}, {"", "a"}, {"", "b"}}
		if kind == fromLine {
			choices = append(choices, [2]string{"a:2", ""}, [2]string{"localhost:9092", ""})
		}
		var longer [][]*source
		for _, mix := range mixes {
			for _, choice := range choices {
				s := &source{origin: kind, name: fmt.Sprint(kind, choice),
					properties: map[string]string{"bootstrap.servers": choice[0]}}
				if choice[1] != "" {
					s.properties["schema.registry.url"] = "http://" + choice[1]
				}
				longer = append(longer, append(slices.Clone(mix), s))
			}
		}
		mixes = longer
	}
	return mixes
}

var refusal = regexp.MustCompile(`has no schema registry|^two sources disagree`)

func TestNoMixOfSourcesPassesOverANamedRegistry(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	used := 0
	for _, mix := range everyMixOfSources() {
		for _, registryOnly := range []bool{false, true} {
			c := Connection{read: append(slices.Clone(mix), defaults()), registryOnly: registryOnly}
			to, err := c.registryRoute()
			if err != nil {
				require.Regexp(t, refusal, err.Error())
				continue
			}
			used++
			names := fmt.Sprint(mix[0].name, mix[1].name, mix[2].name, mix[3].name)
			for _, named := range mix[:3] {
				if address := registrySide.addressIn(named.properties); address != "" {
					require.Equal(t, address, to.address, names)
					break
				}
			}
			own, brokers := brokerSide.addressIn(to.from.properties), brokersSource(c.read)
			if own != "" && !registryOnly {
				require.Equal(t, brokerSide.addressIn(brokers.properties), own, names)
			}
			ofBrokers := registrySide.addressIn(brokers.properties)
			if to.from.origin == fromFile && ofBrokers != "" && brokers.origin != fromDefaults && !registryOnly {
				require.Equal(t, ofBrokers, to.address, names)
			}
			namesCluster := len(mix[1].addresses(brokerSide))+len(mix[2].addresses(brokerSide)) > 0
			usesCluster := namesCluster && !registryOnly
			if usesCluster && own == "" && brokerSide.addressIn(brokers.properties) != "localhost:9092" {
				require.NotEqual(t, fromVariables, to.from.origin, names)
			}
		}
	}
	require.Greater(t, used, 3000, "the mixes that agree must work")
}

// releasedAddresses is a model of how the release d05b36c7 chose the brokers and the registry.
func releasedAddresses(c *Connection, file, profile map[string]string, isNamed bool) (brokers, registry string) {
	const serversKey, urlKey = "bootstrap.servers", "schema.registry.url"
	merged := map[string]string{}
	for _, properties := range []map[string]string{profile, file, c.Property} {
		maps.Copy(merged, properties)
	}
	own := os.Getenv("OTTLA_BOOTSTRAP")
	if profile != nil && merged[serversKey] != "" {
		own = ""
	}
	brokers = cmp.Or(c.Bootstrap, own, merged[serversKey], os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), "localhost:9092")
	variable := os.Getenv("SCHEMA_REGISTRY_URL")
	if profile[urlKey] != "" && (isNamed || profile[urlKey] == variable) {
		variable = ""
	}
	return brokers, cmp.Or(c.registry, variable, merged[urlKey], "http://localhost:8081")
}

// everyLine returns the connections with addresses in -b, -r and -X, for commands with and without a cluster.
func everyLine(sites []map[string]string) (lines []Connection) {
	for _, flags := range [][2]string{{"", ""}, {"a:1", ""}, {"localhost:9092", ""}, {"", "http://a"}} {
		for _, properties := range sites {
			for _, registryOnly := range []bool{false, true} {
				lines = append(lines,
					Connection{Bootstrap: flags[0], registry: flags[1], Property: properties, registryOnly: registryOnly})
			}
		}
	}
	return lines
}

func TestEveryMixOfSourcesHasTheReleasedAddressesOrIsRefused(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	sites := []map[string]string{nil}
	for _, name := range []string{"a", "b"} {
		sites = append(sites, map[string]string{"bootstrap.servers": name + ":1"},
			map[string]string{"schema.registry.url": "http://" + name},
			map[string]string{"bootstrap.servers": name + ":1", "schema.registry.url": "http://" + name})
	}
	used := 0
	for _, variables := range [][3]string{
		{"", "", ""}, {"b:1", "", ""}, {"", "b:1", ""}, {"a:1", "b:1", ""},
		{"", "", "http://b"}, {"b:1", "", "http://b"}, {"", "b:1", "http://b"}, {"a:1", "b:1", "http://b"},
	} {
		for i, name := range []string{ownVariable, commonVariable, registryVariable} {
			t.Setenv(name, variables[i])
		}
		for _, line := range everyLine(sites) {
			for _, file := range sites {
				for _, profile := range sites {
					used += compareWithRelease(t, line, file, profile, fromNamedProfile)
					others := line.Bootstrap + line.Property["bootstrap.servers"] + variables[0] + variables[1]
					if others == "" && file == nil && profile != nil {
						used += compareWithRelease(t, line, file, profile, fromCurrentProfile)
					}
				}
			}
		}
	}
	require.Greater(t, used, 20000, "the mixes that agree must work")
}

// compareWithRelease returns how many of the two sides are not refused.
func compareWithRelease(t *testing.T, c Connection, file, profile map[string]string, kind origin) (used int) {
	line, err := c.lineSource()
	require.NoError(t, err)
	c.read = append(variableSources(), line, defaults())
	if file != nil {
		c.read = append(c.read, &source{origin: fromFile, properties: file})
	}
	if profile != nil {
		c.read = append(c.read, (&Profile{Properties: profile}).source(kind))
	}
	slices.SortStableFunc(c.read, func(a, b *source) int { return cmp.Compare(a.origin, b.origin) })
	compare := func(released string, find func() (route, error)) {
		to, err := find()
		if err != nil {
			return
		}
		used++
		if to.address != released {
			t.Fatalf("%s, and not %s: -b %q -r %q -X %v, file %v, profile %v (origin %d), variables %q %q %q",
				to.address, released, c.Bootstrap, c.registry, c.Property, file, profile, kind,
				os.Getenv(ownVariable), os.Getenv(commonVariable), os.Getenv(registryVariable))
		}
	}
	brokers, registry := releasedAddresses(&c, file, profile, kind == fromNamedProfile)
	if !c.registryOnly {
		compare(brokers, c.brokerRoute)
	}
	compare(registry, c.registryRoute)
	return used
}
