package interop

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestAuthorizersDecideTheSame asks Apache Kafka's authorizer and ours about random sets of ACLs.
// OTTLA_EFFORT sets the number of questions.
func TestAuthorizersDecideTheSame(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(1, 2))
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	name := func() string {
		return pick("a", "ab", "abc", "b", "ba", "orders", "orders-eu", "é") + pick("", "", "a", "-b")
	}
	const each = 500 // questions about one set
	types := []acl.ResourceType{acl.TopicType, acl.GroupType, acl.TransactionalIDType, acl.ClusterType}
	typed := func(k acl.ResourceType, name string) string {
		if k == acl.ClusterType {
			return acl.ClusterName
		}
		return name
	}
	var said strings.Builder
	var ours, asked, sets []string
	wanted := wiretest.Amount(t, 50_000)
	for len(ours) < wanted {
		c := authorizer.Config{AllowIfNone: rnd.IntN(3) == 0}
		supers := pick("", "", "User:bob;User:CN=alice,O=x")
		c.SuperUsers = authorizer.ParseSuperUsers(supers)
		fmt.Fprintf(&said, "new\t%s\t%t\n", supers, c.AllowIfNone)
		var rules []acl.ACL
		for range rnd.IntN(30) {
			k := types[rnd.IntN(len(types))]
			r := acl.ACL{Permission: acl.Allowed, Principal: pick("User:alice", "User:bob", "User:*", "Group:alice", "User:CN=alice,O=x"),
				Host: pick("*", "*", "127.0.0.1", "10.0.0.9", "10.0.0.0/8", "2001:db8::/32"), Operation: acl.All + acl.Operation(rnd.IntN(10)),
				Resource: acl.Resource{Type: k, Pattern: acl.Literal, Name: typed(k, pick("*", name(), name(), name()))}}
			if rnd.IntN(4) == 0 {
				r.Permission = acl.Denied
			}
			if k != acl.ClusterType && rnd.IntN(3) == 0 {
				r.Resource.Pattern = acl.Prefixed
			}
			if slices.Contains(rules, r) {
				continue // no broker has a rule twice
			}
			rules = append(rules, r)
			fmt.Fprintf(&said, "acl\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Permission, r.Principal, r.Host, r.Operation, r.Resource.Type, r.Resource.Pattern, r.Resource.Name)
		}
		a := authorizer.New(c, slices.Values(rules))
		sets = append(sets, fmt.Sprintf("%v, %+v", rules, c))
		for range each {
			k := types[rnd.IntN(len(types))]
			q := authorizer.Action{Principal: pick("User:alice", "User:bob", "User:carol", "Group:alice", "User:CN=alice,O=x"), Host: pick("127.0.0.1", "10.0.0.9", "10.1.2.3", "2001:db8:0:0:0:0:0:7"),
				Operation: acl.Read + acl.Operation(rnd.IntN(9)), Type: k, Name: typed(k, name())}
			line := fmt.Sprintf("%s\t%s\t%s\t%s\t%s", q.Principal, q.Host, q.Operation, q.Type, q.Name)
			said.WriteString("ask\t" + line + "\n")
			answer := "0"
			if a.Decide(&q).Allowed {
				answer = "1"
			}
			ours, asked = append(ours, answer), append(asked, line)
		}
	}
	r := run(t, peerCommand(t, "AclJudge"), said.String())
	require.Zero(t, r.code, r.stderr)
	theirs := strings.Fields(r.stdout)
	require.Len(t, theirs, len(ours))
	yes := 0
	for i := range ours {
		require.Equal(t, theirs[i], ours[i], "question %d: %s of %s", i, asked[i], sets[i/each])
		if ours[i] == "1" {
			yes++
		}
	}
	t.Logf("%d questions, %d answers are yes", len(ours), yes)
	require.InDelta(t, 0.5, float64(yes)/float64(len(ours)), 0.35, "a good mix")
}
