package console

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/wire/acl"
)

func TestBrokerConfigsHideSecrets(t *testing.T) {
	bubble(t, func(s *site) {
		all := api[[]facts.Setting](s, "/cluster/brokers/1")
		require.Contains(s, all, facts.Setting{Name: "num.partitions", Value: "4", Source: "properties"})
		require.Contains(s, all, facts.Setting{Name: "delegation.token.secret.key", Source: "properties", Hidden: true})
		require.NotContains(s, s.get("/cluster/brokers/1"), "sesame")
		require.Len(s, api[[]facts.Setting](s, "/cluster/brokers/1?q=SECRET.KEY"), 1)
		s.do(request("GET", "/cluster/brokers/7", ""), 404)
	}, fakebroker.Config("num.partitions", "4"), fakebroker.Config("delegation.token.secret.key", "sesame"))

	for name, secret := range map[string]bool{"listener.name.a.plain.sasl.jaas.config": true, "cloud_storage_secret_key": true,
		"plugin.Password": true, "ssl.keystore.location": false, "delegation.token.expiry.time.ms": false} {
		shown := facts.Settings(admin.ResourceConfigs{Entries: []admin.ConfigEntry{{Name: name}}})
		require.Equal(t, secret, shown[0].Hidden, name)
	}
}

func TestACLsAreListed(t *testing.T) {
	bubble(t, func(s *site) {
		require.Len(s, api[aclData](s, "/cluster/acls").Rules, 2)
		got := api[aclData](s, "/cluster/acls?q=ord").Rules
		require.Len(s, got, 1)
		require.Equal(s, "user:ann allow read topic ord prefixed *", strings.ToLower(strings.Join([]string{got[0].Principal,
			got[0].Permission, got[0].Operation, got[0].Type, got[0].Name, got[0].Pattern, got[0].Host}, " ")))
		s.shows("/cluster/acls", "User:<bob>")
	}, fakebroker.SuperUser("User:ANONYMOUS"),
		fakebroker.ACLs(acl.Allow("User:ann", acl.Topic("ord").Prefixed(), acl.Read), acl.Deny("User:<bob>", acl.Group("g"), acl.Read)))
}

func TestSizesOnDiskCountAllReplicasThatCanBeReached(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order(strings.Repeat("x", 100_000)))
		d := api[diskData](s, "/cluster/disks?q=orders")
		require.Empty(s, d.Problem)
		require.Len(s, d.LogDirs, 3)
		require.Equal(s, []topicSize{{"orders", 9, 3 * d.Topics[0].Largest, d.Topics[0].Largest}}, d.Topics)
		require.InDelta(s, 100_000, d.Topics[0].Largest, 200)
		s.shows("/cluster/disks", "orders 9 293 KiB 98 KiB")

		s.post(303, "/cluster", "do", "Stop 3")
		d = api[diskData](s, "/cluster/disks")
		require.Contains(s, d.Problem, "broker 3")
		require.False(s, slices.ContainsFunc(d.LogDirs, func(dir logDir) bool { return dir.Broker == 3 }))
		require.Contains(s, s.do(request("GET", "/cluster/brokers/3", ""), 502).Body.String(), "is stopped")
	}, fakebroker.Brokers(3))
}
