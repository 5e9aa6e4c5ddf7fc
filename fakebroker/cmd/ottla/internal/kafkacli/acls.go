package kafkacli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/text"
)

// ACLsCmd is Apache Kafka's kafka-acls, with its flags and its output. 'ottla acls' does the same with less typing.
type ACLsCmd struct {
	cli.Connection
	Add    bool `help:"Add ACLs."`
	Remove bool `help:"Remove ACLs."`
	List   bool `help:"List ACLs."`

	Topic           []string `sep:"none" placeholder:"NAME" help:"Topic; * is every topic."`
	Group           []string `sep:"none" placeholder:"ID" help:"Consumer group; * is every group."`
	TransactionalID []string `name:"transactional-id" sep:"none" placeholder:"ID" help:"Transactional id; * is every id."`
	DelegationToken []string `sep:"none" placeholder:"ID" help:"Delegation token; * is every token."`
	UserPrincipal   []string `sep:"none" placeholder:"NAME" help:"User, for operations on delegation tokens."`
	Cluster         bool     `help:"The cluster."`
	PatternType     string   `name:"resource-pattern-type" default:"literal" help:"literal or prefixed; to list and remove also match and any."`

	AllowPrincipal []string `sep:"none" placeholder:"TYPE:NAME" help:"Allow the operations to this principal, such as User:alice."`
	DenyPrincipal  []string `sep:"none" placeholder:"TYPE:NAME" help:"Deny the operations to this principal."`
	AllowHost      []string `sep:"none" placeholder:"ADDRESS" help:"Allow only from this address (default: all addresses)."`
	DenyHost       []string `sep:"none" placeholder:"ADDRESS" help:"Deny only from this address (default: all addresses)."`
	Operation      []string `sep:"none" default:"All" help:"Operation, such as Read or Write (may be repeated)."`
	Principal      []string `sep:"none" placeholder:"TYPE:NAME" help:"With --list: only ACLs of this principal."`

	Producer   bool `help:"What a producer needs: WRITE, DESCRIBE and CREATE on the topic, WRITE and DESCRIBE on the transactional id."`
	Consumer   bool `help:"What a consumer needs: READ and DESCRIBE on the topic, READ on the group."`
	Idempotent bool `help:"With --producer: IDEMPOTENT_WRITE on the cluster, for brokers before 2.8."`
	Force      bool `help:"Remove without asking for confirmation."`
}

// resourceACLs is a resource with the ACLs that the flags describe for it.
type resourceACLs struct {
	acl.Resource
	rules acl.Rules
}

// Run adds, removes or lists ACLs.
func (c *ACLsCmd) Run(ctx context.Context, io cli.Streams) error {
	on, err := c.resources()
	if err == nil {
		err = c.check(on)
	}
	if err != nil {
		return cli.Usagef("kafka-acls: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		switch {
		case c.List:
			return c.list(ctx, s, on)
		case c.Remove:
			return c.remove(ctx, s, on)
		}
		var all acl.Rules
		for _, r := range on {
			io.Printf("Adding ACLs for resource `%s`: \n %s\n", patternText(r.Resource), formatEntries(r.rules))
			all = append(all, r.rules...)
		}
		_, err := s.Admin.CreateACLs(ctx, all...)
		return err
	})
}

func (c *ACLsCmd) check(on []resourceACLs) error {
	byRole := c.Producer || c.Consumer
	unfitForRole := len(c.Topic) == 0 || len(c.DenyPrincipal) > 0 || !slices.Equal(c.Operation, []string{"All"})
	switch {
	case !exactlyOne(c.Add, c.Remove, c.List):
		return errors.New("choose one of --add, --remove and --list")
	case len(on) == 0 && !c.List:
		return errors.New("say for what: --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal")
	case c.Add && len(c.AllowPrincipal)+len(c.DenyPrincipal) == 0:
		return errors.New("say for whom: --allow-principal or --deny-principal")
	case byRole && unfitForRole:
		return errors.New("--producer and --consumer need a --topic and --allow-principal, and choose the operations themselves")
	case c.Consumer && len(c.Group) == 0:
		return errors.New("--consumer needs a --group")
	case c.Idempotent && !c.Producer:
		return errors.New("--idempotent is for --producer")
	}
	for _, r := range on {
		for _, rule := range r.rules {
			if err := rule.Check(); err != nil && c.Add {
				return err
			}
			if known := r.Type.Operations(); rule.Operation != acl.All && !slices.Contains(known, rule.Operation) {
				return fmt.Errorf("%s has no operation %s: expected ALL or one of %v", r.Type, rule.Operation, known)
			}
		}
	}
	return nil
}

// exactlyOne reports whether one of the flags is set, and no other.
func exactlyOne(flags ...bool) bool {
	first := slices.Index(flags, true)
	return first >= 0 && !slices.Contains(flags[first+1:], true)
}

// resources returns the resources that the flags name, each with its ACLs.
func (c *ACLsCmd) resources() (on []resourceACLs, err error) {
	pattern := slices.Index([]string{"any", "match", "literal", "prefixed"}, strings.ToLower(c.PatternType)) + 1
	if pattern == 0 || (c.Add && acl.Pattern(pattern) < acl.Literal) {
		return nil, fmt.Errorf("--resource-pattern-type %s: expected literal or prefixed; to list and remove also match and any", c.PatternType)
	}
	operations, err := cli.ParseOperations(strings.Join(c.Operation, ","))
	if err != nil {
		return nil, err
	}
	add := func(kind acl.ResourceType, names []string, producer, consumer []acl.Operation) {
		needs := operations
		if c.Producer || c.Consumer {
			needs = nil
			if c.Producer {
				needs = append(needs, producer...)
			}
			if c.Consumer {
				needs = append(needs, consumer...)
			}
		}
		for _, name := range names {
			r := acl.Resource{Type: kind, Name: name, Pattern: acl.Pattern(pattern)}
			if kind == acl.ClusterType {
				r.Pattern = acl.Literal
			}
			on = append(on, resourceACLs{r, c.rules(r, needs)})
		}
	}
	add(acl.TopicType, c.Topic, []acl.Operation{acl.Create, acl.Write, acl.Describe}, []acl.Operation{acl.Read, acl.Describe})
	add(acl.GroupType, c.Group, nil, []acl.Operation{acl.Read})
	add(acl.TransactionalIDType, c.TransactionalID, []acl.Operation{acl.Write, acl.Describe}, nil)
	if c.Cluster || c.Idempotent {
		add(acl.ClusterType, []string{acl.ClusterName}, []acl.Operation{acl.IdempotentWrite}, nil)
	}
	add(acl.DelegationTokenType, c.DelegationToken, nil, nil)
	add(acl.UserType, c.UserPrincipal, nil, nil)
	return on, nil
}

// rules returns an ACL for each combination of principal, host and operation.
func (c *ACLsCmd) rules(r acl.Resource, operations []acl.Operation) (all acl.Rules) {
	combine := func(p acl.Permission, principals, hosts []string) {
		if len(hosts) == 0 {
			hosts = []string{acl.Everywhere}
		}
		for _, who := range principals {
			for _, host := range hosts {
				for _, o := range operations {
					all = append(all, acl.ACL{Permission: p, Principal: who, Host: host, Operation: o, Resource: r})
				}
			}
		}
	}
	combine(acl.Allowed, c.AllowPrincipal, c.AllowHost)
	combine(acl.Denied, c.DenyPrincipal, c.DenyHost)
	slices.SortFunc(all, acl.Compare)
	return slices.Compact(all)
}

func (r resourceACLs) filter() acl.Filter {
	return acl.Filter{Type: r.Type, Name: r.Name, Pattern: r.Pattern}
}

func (c *ACLsCmd) list(ctx context.Context, s *cli.Session, on []resourceACLs) error {
	filters := []acl.Filter{{}}
	if len(on) > 0 {
		filters = nil
		for _, r := range on {
			if r.Name != "" { // in a filter it would match every name; for Apache Kafka it matches none
				filters = append(filters, r.filter())
			}
		}
	}
	found, errs := cli.SideBySide(filters, func(f acl.Filter) (acl.Rules, error) { return s.Admin.DescribeACLs(ctx, f) })
	err := cmp.Or(errs...)
	if err != nil {
		return err
	}
	all := slices.Concat(found...)
	if len(c.Principal) == 0 {
		printACLs(s.Streams, all)
	}
	for _, who := range c.Principal {
		s.Printf("ACLs for principal `%s`\n", who)
		printACLs(s.Streams, slices.DeleteFunc(slices.Clone(all), func(a acl.ACL) bool { return a.Principal != who }))
	}
	return nil
}

// remove deletes the ACLs that the flags describe. Without a principal it deletes all ACLs of the resource.
func (c *ACLsCmd) remove(ctx context.Context, s *cli.Session, on []resourceACLs) error {
	var filters []acl.Filter
	replies := bufio.NewReader(text.NewReader(s.In))
	for _, r := range on {
		for _, rule := range r.rules {
			filters = append(filters, rule.Exactly())
		}
		if len(r.rules) == 0 {
			filters = append(filters, r.filter())
		}
		if c.Force {
			continue
		}
		what := "delete all ACLs for"
		if len(r.rules) > 0 {
			what = "remove ACLs: \n " + formatEntries(r.rules) + " from"
		}
		s.Printf("Are you sure you want to %s resource filter `%s`? (y/n)\n", what, patternText(r.Resource))
		reply, _ := replies.ReadString('\n') // no reply means no
		if err := text.CheckLine([]byte(reply)); err != nil {
			return cli.Usagef("kafka-acls: the reply on stdin %w", err)
		}
		if !strings.EqualFold(strings.TrimSpace(reply), "y") {
			return nil
		}
	}
	_, err := s.Admin.DeleteACLs(ctx, filters...)
	return err
}

// printACLs prints rules by resource.
func printACLs(io cli.Streams, all acl.Rules) {
	slices.SortStableFunc(all, func(a, b acl.ACL) int { return strings.Compare(patternText(a.Resource), patternText(b.Resource)) })
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].Resource == all[0].Resource {
			n++
		}
		io.Printf("Current ACLs for resource `%s`:\n%s\n", patternText(all[0].Resource), formatEntries(all[:n]))
		all = all[n:]
	}
}

// patternText formats a resource as kafka-acls prints it.
func patternText(r acl.Resource) string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", r.Type, r.Name, r.Pattern)
}

func formatEntries(rules acl.Rules) string {
	var b strings.Builder
	for _, r := range rules {
		fmt.Fprintf(&b, "\t(principal=%s, host=%s, operation=%s, permissionType=%s)\n", r.Principal, r.Host, r.Operation, r.Permission)
	}
	return b.String()
}
