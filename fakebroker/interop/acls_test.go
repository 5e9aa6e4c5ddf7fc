package interop

import (
	"math"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
)

const aclCommand = "org.apache.kafka.tools.AclCommand"

// aclSteps is what an operator does with ACLs, users and quotas. Passwords are salted at random, so only iterations are compared.
var aclSteps = []step{
	{"allow", aclCommand, "--bootstrap-server {b} --add --allow-principal User:alice --operation Read --operation Describe --topic orders", ""},
	{"consumer", aclCommand, "--bootstrap-server {b} --add --allow-principal User:bob --consumer --topic orders- --group g --resource-pattern-type prefixed", ""},
	{"deny from a host", aclCommand, "--bootstrap-server {b} --add --deny-principal User:eve --deny-host 10.0.0.0/8 --operation All --cluster", ""},
	{"list", aclCommand, "--bootstrap-server {b} --list", ""},
	{"list what applies", aclCommand, "--bootstrap-server {b} --list --topic orders-eu --resource-pattern-type match", ""},
	{"remove", aclCommand, "--bootstrap-server {b} --remove --force --topic orders", ""},
	{"list the rest", aclCommand, "--bootstrap-server {b} --list --principal User:bob", ""},
	{"scram user", configCommand, "--bootstrap-server {b} --alter --entity-type users --entity-name carol --add-config SCRAM-SHA-256=[iterations=4096,password=pw],SCRAM-SHA-512=[password=pw]", ""},
	{"remove a password", configCommand, "--bootstrap-server {b} --alter --entity-type users --entity-name carol --delete-config SCRAM-SHA-512", ""},
	{"user quota", configCommand, "--bootstrap-server {b} --alter --entity-type users --entity-name carol --add-config producer_byte_rate=1024,request_percentage=12.5", ""},
	{"describe the user", configCommand, "--bootstrap-server {b} --describe --entity-type users --entity-name carol", ""},
	{"describe all users", configCommand, "--bootstrap-server {b} --describe --entity-type users", ""},
	{"client quota", configCommand, "--bootstrap-server {b} --alter --entity-type clients --entity-default --add-config consumer_byte_rate=2048", ""},
	{"user and client", configCommand, "--bootstrap-server {b} --alter --entity-type users --entity-name carol --entity-type clients --entity-name app --add-config controller_mutation_rate=3", ""},
	{"describe clients", configCommand, "--bootstrap-server {b} --describe --entity-type clients", ""},
	{"describe users and clients", configCommand, "--bootstrap-server {b} --describe --entity-type users --entity-type clients", ""},
	{"quota of an address", configCommand, "--bootstrap-server {b} --alter --entity-type ips --entity-name 127.0.0.9 --add-config connection_creation_rate=100", ""},
	{"describe addresses", configCommand, "--bootstrap-server {b} --describe --entity-type ips", ""},
	{"wrong quota", configCommand, "--bootstrap-server {b} --alter --entity-type clients --entity-name app --add-config producer_byte_rate=-1", ""},
	{"remove a quota", configCommand, "--bootstrap-server {b} --alter --entity-type clients --entity-default --delete-config consumer_byte_rate", ""},
	{"describe after", configCommand, "--bootstrap-server {b} --describe --entity-type clients", ""},
}

// TestAccessControlIsAdministeredLikeApacheKafkas has raw requests and Apache Kafka's tools change ACLs, SCRAM users and quotas of
// both brokers.
func TestAccessControlIsAdministeredLikeApacheKafkas(t *testing.T) {
	long(t)
	t.Parallel()
	settings := []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	kafka := startSmallKafka(t, nil, settings)
	ottla := startOttla(t, "--data", t.TempDir(), "--config", settings[0], "--config", settings[1])
	t.Run("requests", func(t *testing.T) {
		theirs, ours := newConversation(t, kafka.addr), newConversation(t, ottla.addr)
		accessControl(theirs)
		accessControl(ours)
		requireSameTranscripts(t, theirs.transcript, ours.transcript)
	})
	runners, addrs := []*tools{startTools(t), startTools(t)}, []string{kafka.addr, ottla.addr}
	third := startOttla(t, "--config", settings[0], "--config", settings[1]) // for ottla's own tools of these names
	names := map[string]string{aclCommand: "kafka-acls", configCommand: "kafka-configs"}
	for _, s := range aclSteps {
		t.Run(s.name, func(t *testing.T) {
			ask := func(i int) (result, error) { return runners[i].run(s.class, s.words(addrs[i], "")...) }
			theirs, ours := askBoth(t, ask)
			theirs = s.catchUp(t, ask, theirs, ours, sortedLines)
			t.Logf("exit %d: %.300s", theirs.code, normal(theirs.stdout))
			require.Equal(t, sortedLines(normal(theirs.stdout)), sortedLines(normal(ours.stdout)))
			require.Equal(t, normal(theirs.stderr), normal(ours.stderr))
			require.Equal(t, theirs.code, ours.code)

			if s.name == "scram user" {
				return // Apache Kafka's tool sends both mechanisms at once, which no broker takes; ottla's does not
			}
			own := run(t, exec.Command(ottlaBin, append([]string{names[s.class]}, s.words(third.addr, "")...)...), "")
			require.Equal(t, theirs.code, own.code, own.stderr)
			require.Equal(t, sortedWords(theirs.stdout), sortedWords(own.stdout))
		})
	}
}

// sortedWords is for texts whose lists have no order.
func sortedWords(text string) []string {
	words := strings.Fields(strings.ReplaceAll(text, ",", " "))
	slices.Sort(words)
	return words
}

// accessControl asks for what cannot be, too. At its end nothing is left.
func accessControl(c *conversation) {
	rule := func(kind int8, name string, pattern int8, principal, host string, operation, permission int8) message.AclCreation {
		return message.AclCreation{ResourceType: kind, ResourceName: name, ResourcePatternType: pattern, Principal: principal, Host: host, Operation: operation, PermissionType: permission}
	}
	good := rule(2, "t", 3, "User:a", "*", 3, 3)
	for _, r := range []struct {
		label string
		rule  message.AclCreation
	}{
		{"good", good}, {"again", good},
		{"no name", rule(2, "", 3, "User:a", "*", 3, 3)},
		{"another cluster", rule(4, "x", 3, "User:a", "*", 3, 3)},
		{"no type", rule(2, "t", 3, "a", "*", 3, 3)},
		{"no host", rule(2, "t", 3, "User:a", "", 3, 3)},
		{"range of hosts", rule(2, "t", 3, "User:a", "10.0.0.1/8", 3, 3)},
		{"operation of another type", rule(2, "t", 3, "User:a", "*", 12, 3)},
	} { // to a rule that is a filter Apache Kafka says UNKNOWN_SERVER_ERROR and no more; ottla says what is wrong
		c.ask("create "+r.label, 3, &message.CreateAclsRequest{Creations: []message.AclCreation{r.rule}})
	}
	c.ask("create two, one twice", 3, &message.CreateAclsRequest{Creations: []message.AclCreation{rule(3, "g", 4, "User:b", "*", 3, 2), rule(3, "g", 4, "User:b", "*", 3, 2)}})
	all := message.DescribeAclsRequest{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}
	for _, f := range []struct {
		label  string
		change func(*message.DescribeAclsRequest)
	}{
		{"groups", func(r *message.DescribeAclsRequest) { r.ResourceTypeFilter = 3 }},
		{"match", func(r *message.DescribeAclsRequest) { r.PatternTypeFilter, r.ResourceNameFilter = 2, new("gg") }},
		{"empty name", func(r *message.DescribeAclsRequest) { r.ResourceNameFilter = new("") }},
		{"denied", func(r *message.DescribeAclsRequest) { r.PermissionType = 2 }},
		{"principal", func(r *message.DescribeAclsRequest) { r.PrincipalFilter = new("User:b") }},
	} {
		req := all
		f.change(&req)
		c.ask("describe "+f.label, 3, &req)
	}
	filter := message.DeleteAclsFilter{ResourceTypeFilter: 3, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}
	c.ask("delete by two filters", 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{filter, filter}})
	filter.ResourceTypeFilter = 1
	c.quiet(3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{filter}})
	scramCredentials(c)
	clientQuotas(c)
}

func scramCredentials(c *conversation) {
	set := func(name string, mechanism int8, iterations int32) message.ScramCredentialUpsertion {
		return message.ScramCredentialUpsertion{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: []byte("salted")}
	}
	del := func(name string, mechanism int8) message.ScramCredentialDeletion {
		return message.ScramCredentialDeletion{Name: name, Mechanism: mechanism}
	}
	alter := func(label string, deletions []message.ScramCredentialDeletion, upsertions ...message.ScramCredentialUpsertion) {
		c.ask("alter "+label, 0, &message.AlterUserScramCredentialsRequest{Deletions: deletions, Upsertions: upsertions})
	}
	alter("one", nil, set("a", 1, 4096))
	alter("the other mechanism", nil, set("a", 2, 8192))
	alter("few iterations", nil, set("b", 1, 4095))
	alter("many iterations", nil, set("b", 1, 16385))
	alter("unknown mechanism", nil, set("b", 3, 4096))
	alter("empty name", nil, set("", 1, 4096))
	alter("twice", nil, set("b", 1, 4096), set("b", 1, 4096))
	alter("set and remove", []message.ScramCredentialDeletion{del("a", 1)}, set("a", 1, 4096))
	alter("both mechanisms, one wrong", nil, set("b", 1, 4096), set("b", 2, 1))
	alter("remove none", []message.ScramCredentialDeletion{del("nobody", 1)})
	for _, users := range [][]string{{"a"}, {"a", "a"}, {"a", "nobody"}} {
		req := &message.DescribeUserScramCredentialsRequest{}
		for _, u := range users {
			req.Users = append(req.Users, message.UserName{Name: u})
		}
		c.ask("describe "+strings.Join(users, " and "), 0, req)
	}
	c.ask("describe all", 0, &message.DescribeUserScramCredentialsRequest{})
	alter("remove both", []message.ScramCredentialDeletion{del("a", 1), del("a", 2)})
	alter("remove", []message.ScramCredentialDeletion{del("a", 1)})
	alter("remove the other", []message.ScramCredentialDeletion{del("a", 2)})
}

func clientQuotas(c *conversation) {
	type part = message.AlterClientQuotasRequestEntityData
	user, client, ip := part{EntityType: "user", EntityName: new("u")}, part{EntityType: "client-id"}, part{EntityType: "ip", EntityName: new("127.0.0.1")}
	alter := func(label string, entity []part, ops ...message.OpData) {
		c.ask("quota "+label, 1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{{Entity: entity, Ops: ops}}})
	}
	op := func(key string, value float64) message.OpData { return message.OpData{Key: key, Value: value} }
	alter("of a user and all clients", []part{user, client}, op("producer_byte_rate", 1000), op("request_percentage", 0.5))
	alter("of an address", []part{ip}, op("connection_creation_rate", 5))
	alter("of nobody", nil, op("producer_byte_rate", 1))
	alter("of something else", []part{{EntityType: "planet", EntityName: new("x")}}, op("producer_byte_rate", 1))
	alter("of an empty name", []part{{EntityType: "user", EntityName: new("")}}, op("producer_byte_rate", 1))
	alter("of an address and a user", []part{ip, user}, op("connection_creation_rate", 1))
	alter("of no address", []part{{EntityType: "ip", EntityName: new("1.2.3.4.5")}}, op("connection_creation_rate", 1))
	alter("unknown", []part{user}, op("speed", 1))
	alter("of another entity", []part{ip}, op("producer_byte_rate", 1))
	alter("zero", []part{user}, op("producer_byte_rate", 0))
	alter("endless", []part{user}, op("request_percentage", math.Inf(1)))
	alter("fractional", []part{user}, op("producer_byte_rate", 1.5))
	alter("large", []part{ip}, op("connection_creation_rate", 1<<40))
	alter("removed that is not there", []part{user}, message.OpData{Key: "producer_byte_rate", Remove: true})
	alter("removed unknown", []part{user}, message.OpData{Key: "speed", Remove: true})
	type component = message.ComponentData
	for _, f := range []struct {
		label  string
		strict bool
		parts  []component
	}{
		{"all", false, nil},
		{"all, strict", true, nil},
		{"user", false, []component{{EntityType: "user", Match: new("u")}}},
		{"user, strict", true, []component{{EntityType: "user", Match: new("u")}}},
		{"default client", false, []component{{EntityType: "client-id", MatchType: 1}}},
		{"any address", false, []component{{EntityType: "ip", MatchType: 2}}},
		{"no name", false, []component{{EntityType: "user"}}},
		{"default with a name", false, []component{{EntityType: "user", MatchType: 1, Match: new("u")}}},
		{"unknown type", false, []component{{EntityType: "planet", MatchType: 2}}},
		{"unknown match", false, []component{{EntityType: "user", MatchType: 9}}},
		{"twice", false, []component{{EntityType: "user", MatchType: 2}, {EntityType: "user", MatchType: 2}}},
		{"address and user", false, []component{{EntityType: "user", MatchType: 2}, {EntityType: "ip", MatchType: 2}}},
	} {
		c.ask("describe quotas of "+f.label, 1, &message.DescribeClientQuotasRequest{Components: f.parts, Strict: f.strict})
	}
	remove := func(key string) message.OpData { return message.OpData{Key: key, Remove: true} }
	alter("removed", []part{user, client}, remove("producer_byte_rate"), remove("request_percentage"))
	alter("of the address removed", []part{ip}, remove("connection_creation_rate"))
}
