package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// ACLsCmd groups the commands of 'ottla acls'.
type ACLsCmd struct {
	List   aclsListCmd   `cmd:"" aliases:"describe" help:"List ACLs: all, those of a principal, or those that apply to a resource."`
	Set    aclsSetCmd    `cmd:"" aliases:"create,add" help:"Allow or deny operations to a principal."`
	Delete aclsDeleteCmd `cmd:"" help:"Delete ACLs. Shows them first; --yes deletes them."`
	Check  aclsCheckCmd  `cmd:"" help:"Check whether a principal may do an operation, and show the ACL that decides. The exit code is 1 if not."`
}

// parseResource reads topic:orders, topic:orders-*, topic:* and cluster.
func parseResource(text string) (r acl.Resource, err error) {
	kind, name, named := strings.Cut(text, ":")
	r.Type, err = acl.ParseResourceType(kind)
	if err != nil {
		return r, err
	}
	r.Name, r.Pattern = name, acl.Literal
	switch {
	case r.Type == acl.ClusterType:
		r.Name = acl.ClusterName
	case !named || name == "":
		return r, fmt.Errorf("%q has no name: expected %s:NAME", text, kind)
	case name != "*" && strings.HasSuffix(name, "*"):
		r.Name, r.Pattern = strings.TrimSuffix(name, "*"), acl.Prefixed
	}
	return r, nil
}

func aclTable(rules acl.Rules) *cli.Table {
	t := cli.NewTable("principal", "permission", "operation", "resource", "name", "pattern", "host")
	for _, r := range rules {
		t.Add(r.Principal, strings.ToLower(r.Permission.String()), strings.ToLower(r.Operation.String()), strings.ToLower(r.Type.String()), r.Name,
			strings.ToLower(r.Pattern.String()), r.Host)
	}
	return t
}

// aclsListCmd prints a row for each ACL.
type aclsListCmd struct {
	cli.TableCmd
	Resource  string `arg:"" optional:"" help:"Show only ACLs that apply to this resource: topic:NAME, group:ID, transactional-id:ID or cluster."`
	Principal string `placeholder:"NAME" help:"Show only ACLs of this principal, such as User:alice or alice."`
	Commands  bool   `help:"Print commands for Apache Kafka's kafka-acls that create the same ACLs."`
}

// Run lists ACLs by principal and resource.
func (c *aclsListCmd) Run(ctx context.Context, io cli.Streams) error {
	filter := acl.Filter{Principal: cli.ParsePrincipal(c.Principal)}
	if c.Resource != "" {
		r, err := parseResource(c.Resource)
		if err != nil {
			return cli.Usagef("acls list: %w", err)
		}
		filter.Type = r.Type
		filter.Name = r.Name
		filter.Pattern = acl.Match
		if r.Pattern == acl.Prefixed {
			filter.Pattern = acl.Prefixed
		}
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		rules, err := s.Admin.DescribeACLs(ctx, filter)
		if c.Commands {
			for _, command := range rules.Commands() {
				io.Println(command)
			}
			return err
		}
		return io.Show(aclTable(rules), err)
	})
}

// aclsSetCmd creates ACLs.
type aclsSetCmd struct {
	cli.TableCmd
	Principal  string `arg:"" help:"Principal, such as User:alice or alice. User:* is every user."`
	Operations string `arg:"" help:"Operations, such as read or read,write. all is every operation."`
	Resource   string `arg:"" help:"topic:NAME, group:ID, transactional-id:ID or cluster. A name that ends with * is a prefix, and * alone matches all names."`
	Deny       bool   `help:"Deny the operations. A deny ACL wins over every allow ACL."`
	Host       string `default:"*" help:"Only for clients at this address, or in this range, such as 10.0.0.0/8."`
}

// Run creates an ACL for each operation.
func (c *aclsSetCmd) Run(ctx context.Context, io cli.Streams) error {
	r, err := parseResource(c.Resource)
	operations, err2 := cli.ParseOperations(c.Operations)
	if err = errors.Join(err, err2); err != nil {
		return cli.Usagef("acls set: %w", err)
	}
	principal := cli.ParsePrincipal(c.Principal)
	if _, name, _ := strings.Cut(principal, ":"); strings.TrimSpace(name) == "" {
		return cli.Usagef("acls set: the principal %q has no name: is a variable not set?", c.Principal)
	}
	rules := acl.Allow(principal, r, operations...)
	if c.Deny {
		rules = acl.Deny(principal, r, operations...)
	}
	for i := range rules {
		rules[i].Host = c.Host
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if r.Name == "*" {
			io.Notef("warning: %s means all %ss, also future ones: is a variable not set?",
				c.Resource, strings.ToLower(r.Type.String()))
		}
		rows, err := s.Admin.CreateACLs(ctx, rules...)
		var done acl.Rules
		for _, row := range rows {
			if row.Err == nil {
				done = append(done, row.ACL)
			}
		}
		return io.Show(aclTable(done), err)
	})
}

// aclsDeleteCmd deletes ACLs, after it has shown them.
type aclsDeleteCmd struct {
	cli.TableCmd
	Principal string `arg:"" help:"Delete ACLs of this principal, such as User:alice or alice."`
	Resource  string `arg:"" optional:"" help:"Delete only ACLs with exactly this resource, such as topic:orders or topic:orders-*."`
	Operation string `help:"Delete only ACLs with this operation."`
	Yes       bool   `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// Run prints the matching ACLs, and deletes them with --yes.
func (c *aclsDeleteCmd) Run(ctx context.Context, io cli.Streams) error {
	filter := acl.Filter{Principal: cli.ParsePrincipal(c.Principal)}
	var errs []error
	if c.Resource != "" {
		r, err := parseResource(c.Resource)
		filter.Type = r.Type
		filter.Name = r.Name
		filter.Pattern = r.Pattern
		errs = append(errs, err)
	}
	if c.Operation != "" {
		o, err := acl.ParseOperation(c.Operation)
		filter.Operation = o
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return cli.Usagef("acls delete: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		rules, err := s.Admin.DescribeACLs(ctx, filter)
		if c.Yes && err == nil {
			rows, failed := s.Admin.DeleteACLs(ctx, filter)
			rules, err = rows[0].ACLs, failed
		}
		err = io.Show(aclTable(rules), err)
		if !c.Yes && len(rules) > 0 {
			io.Notef("nothing was deleted: add --yes to delete these ACLs")
		}
		return err
	})
}

// aclsCheckCmd evaluates the ACLs for one principal, operation and resource.
type aclsCheckCmd struct {
	cli.TableCmd
	Principal string `arg:"" help:"Principal, such as User:alice or alice."`
	Operation string `arg:"" help:"Operation, such as read."`
	Resource  string `arg:"" help:"topic:NAME, group:ID, transactional-id:ID or cluster."`
	Host      string `default:"127.0.0.1" help:"The address of the client."`
}

// Run fetches the ACLs of the resource and evaluates them as a broker does. It cannot see the brokers' super.users and
// allow.everyone.if.no.acl.found.
func (c *aclsCheckCmd) Run(ctx context.Context, io cli.Streams) error {
	r, err := parseResource(c.Resource)
	o, err2 := acl.ParseOperation(c.Operation)
	err = errors.Join(err, err2)
	if err == nil && (r.Pattern == acl.Prefixed || r.Name == "*") {
		err = fmt.Errorf("%q is a pattern: name one resource", c.Resource)
	}
	if err != nil {
		return cli.Usagef("acls check: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		rules, err := s.Admin.DescribeACLs(ctx, acl.Filter{Type: r.Type, Name: r.Name, Pattern: acl.Match})
		if err != nil {
			return err
		}
		q := authorizer.Action{Principal: cli.ParsePrincipal(c.Principal), Host: c.Host, Operation: o, Type: r.Type, Name: r.Name}
		d := authorizer.New(authorizer.Config{}, slices.Values(rules)).Decide(&q)
		why := d.String()
		if d.Reason == authorizer.NoneAtAll {
			why = "the resource has no ACLs; with allow.everyone.if.no.acl.found=true the brokers allow it"
		}
		t := cli.NewTable("allowed", "because")
		t.Add(d.Allowed, why)
		if err := io.PrintTable(t); err != nil || d.Allowed {
			return err
		}
		return fmt.Errorf("no: %s may not %s %s, unless super.users has it", q.Principal, o, r)
	})
}
