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
	rules := slices.Clone(r)
	slices.SortFunc(rules, Compare)
	rules = slices.Compact(rules)
	var commands []string
	done := make([]bool, len(rules))
	for i, a := range rules {
		if done[i] {
			continue
		}
		operations := []string{"--operation", word(a.Operation.String())}
		for j := i + 1; j < len(rules); j++ {
			same := rules[j]
			same.Operation = a.Operation
			if same == a && !done[j] {
				done[j] = true
				operations = append(operations, "--operation", word(rules[j].Operation.String()))
			}
		}
		commands = append(commands, a.command(operations))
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
