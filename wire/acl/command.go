package acl

import (
	"slices"
	"strings"
)

// resourceFlags are the options of kafka-acls for a resource.
var resourceFlags = map[ResourceType]string{
	TopicType: "--topic", GroupType: "--group", ClusterType: "--cluster", TransactionalIDType: "--transactional-id",
	DelegationTokenType: "--delegation-token", UserType: "--user-principal",
}

// String returns the commands that add the rules to a cluster, one on each line.
func (r Rules) String() string { return strings.Join(r.Commands(), "\n") }

// Commands returns the commands that add the rules to a cluster, for Apache Kafka's tool kafka-acls. Set $BOOTSTRAP to the address
// of a broker. Rules that differ only in the operation share a command.
func (r Rules) Commands() []string {
	var targets []ACL // the rules without their operations
	operations := map[ACL][]string{}
	for _, a := range slices.Compact(slices.SortedFunc(slices.Values(r), Compare)) {
		name := word(a.Operation.String())
		a.Operation = 0
		if operations[a] == nil {
			targets = append(targets, a)
		}
		operations[a] = append(operations[a], "--operation", name)
	}

	var commands []string
	for _, a := range targets {
		commands = append(commands, a.command(operations[a]))
	}
	return commands
}

func (a ACL) command(operations []string) string {
	side := "allow"
	if a.Permission == Denied {
		side = "deny"
	}
	words := []string{"kafka-acls", "--bootstrap-server", "$BOOTSTRAP", "--add", "--" + side + "-principal", quoted(a.Principal)}
	if a.Host != Everywhere {
		words = append(words, "--"+side+"-host", quoted(a.Host))
	}
	words = append(words, operations...)
	words = append(words, resourceFlags[a.Type])
	if a.Type != ClusterType {
		words = append(words, quoted(a.Name))
	}
	if a.Pattern == Prefixed {
		words = append(words, "--resource-pattern-type", "prefixed")
	}
	return strings.Join(words, " ")
}

// word turns DESCRIBE_CONFIGS into DescribeConfigs, the tool's form.
func word(name string) string {
	var b strings.Builder
	for part := range strings.SplitSeq(name, "_") {
		b.WriteString(part[:1] + strings.ToLower(part[1:]))
	}
	return b.String()
}

// quoted quotes s for a shell, if necessary.
func quoted(s string) string {
	safe := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("-_.:/,=@+", r)
	}
	if s != "" && strings.TrimFunc(s, safe) == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
