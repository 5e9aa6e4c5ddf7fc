package kafkacli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ConfigsCmd is Apache Kafka's kafka-configs for users, clients and addresses, with its flags and its output.
type ConfigsCmd struct {
	cli.Connection
	Alter    bool `help:"Change quotas or passwords."`
	Describe bool `help:"Show quotas and SCRAM credentials."`

	EntityType    []string `sep:"none" placeholder:"TYPE" help:"users, clients or ips; users and clients together."`
	EntityName    []string `sep:"none" placeholder:"NAME" help:"Name for each --entity-type, in the same order."`
	EntityDefault int      `type:"counter" help:"Use the default entity in place of an --entity-name."`
	User          string   `placeholder:"NAME" help:"The same as --entity-type users --entity-name NAME."`
	Client        string   `placeholder:"ID" help:"The same as --entity-type clients --entity-name ID."`
	IP            string   `name:"ip" placeholder:"ADDRESS" help:"The same as --entity-type ips --entity-name ADDRESS."`
	UserDefaults  bool     `help:"The same as --entity-type users --entity-default."`
	ClientDefault bool     `name:"client-defaults" help:"The same as --entity-type clients --entity-default."`
	IPDefaults    bool     `name:"ip-defaults" help:"The same as --entity-type ips --entity-default."`

	AddConfig    []string `sep:"none" placeholder:"KEY=VALUE,..." help:"Configs to set: producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate; connection_creation_rate of addresses; SCRAM-SHA-256=[password=...] of users, and SCRAM-SHA-512."`
	DeleteConfig []string `placeholder:"KEY,..." help:"Configs to remove."`
}

// configEntity is one component of a quota entity, such as a user. An empty name matches all names.
type configEntity struct{ kind, name string }

// configEntities maps each --entity-type to its names in the output of kafka-configs.
var configEntities = map[string]struct{ one, described string }{
	"users": {"user", "user-principal"}, "clients": {"client", "client-id"}, "ips": {"ip", "ip"},
}

// entities returns the components of the entity that the flags name.
func (c *ConfigsCmd) entities() (all []configEntity, err error) {
	names := slices.Clone(c.EntityName)
	for range c.EntityDefault {
		names = append(names, admin.DefaultQuota)
	}
	for i, kind := range c.EntityType {
		if configEntities[kind].one == "" {
			return nil, fmt.Errorf("--entity-type %s: only users, clients and ips are here; "+
				"use 'ottla topics alter', 'ottla brokers config' or 'ottla groups config' for the others", kind)
		}
		e := configEntity{kind: kind}
		if i < len(names) {
			e.name = names[i]
		}
		all = append(all, e)
	}
	for _, f := range []struct {
		kind, name string
		all        bool
	}{{"clients", c.Client, c.ClientDefault}, {"users", c.User, c.UserDefaults}, {"ips", c.IP, c.IPDefaults}} { // the output names the first
		if f.all {
			f.name = admin.DefaultQuota
		}
		if f.name != "" {
			all = append(all, configEntity{f.kind, f.name})
		}
	}
	switch {
	case c.EntityDefault > 0 && len(c.EntityName) > 0:
		return nil, errors.New("which one is the default? Use --user, --client, --user-defaults and --client-defaults")
	case len(all) == 0:
		return nil, errors.New("say for whom: --entity-type with --entity-name, or --user, --client or --ip")
	case len(names) > len(c.EntityType):
		return nil, errors.New("there are more names than --entity-type")
	case c.Alter == c.Describe:
		return nil, errors.New("choose one of --alter and --describe")
	case c.Alter && len(c.AddConfig)+len(c.DeleteConfig) == 0:
		return nil, errors.New("--alter needs --add-config or --delete-config")
	case c.Alter && slices.ContainsFunc(all, func(e configEntity) bool { return e.name == "" }):
		return nil, errors.New("--alter needs an --entity-name or --entity-default for each --entity-type")
	}
	return all, nil
}

// namesNothing reports whether the line has an empty name, which configEntity would take for all names.
func (c *ConfigsCmd) namesNothing(line *kong.Context) bool {
	return slices.Contains(c.EntityName, "") || slices.ContainsFunc(line.Path, func(step *kong.Path) bool {
		isName := step.Flag != nil && slices.Contains([]string{"user", "client", "ip"}, step.Flag.Name)
		return isName && step.Flag.Target.IsZero()
	})
}

// Run alters or describes quotas and SCRAM credentials.
func (c *ConfigsCmd) Run(ctx context.Context, io cli.Streams, line *kong.Context) error {
	if c.namesNothing(line) { // Apache Kafka finds no such entity
		return c.WithSession(ctx, io, func(*cli.Session) error { return nil })
	}
	on, err := c.entities()
	var set map[string]float64
	var passwords []scramPassword
	if err == nil {
		set, passwords, err = parseConfigs(strings.Join(c.AddConfig, ","))
	}
	if err != nil {
		return cli.Usagef("kafka-configs: %w", err)
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if c.Describe {
			return describeConfigs(ctx, s, on)
		}
		return c.alter(ctx, s, on, set, passwords)
	})
}

func quotaEntity(on []configEntity) (q admin.QuotaEntity) {
	for _, e := range on {
		switch e.kind {
		case "users":
			q.User = e.name
		case "clients":
			q.ClientID = e.name
		case "ips":
			q.IP = e.name
		}
	}
	return q
}

func (c *ConfigsCmd) alter(ctx context.Context, s *cli.Session, on []configEntity, set map[string]float64, passwords []scramPassword) error {
	change := admin.QuotaChange{Entity: quotaEntity(on), Set: set}
	req := message.NewAlterUserScramCredentialsRequest()
	for _, key := range c.DeleteConfig {
		if m := mechanismOf(key); m != 0 {
			req.Deletions = append(req.Deletions, message.ScramCredentialDeletion{Name: on[0].name, Mechanism: int8(m)})
		} else {
			change.Remove = append(change.Remove, key)
		}
	}
	setsPasswords := len(passwords)+len(req.Deletions) > 0
	namesOneUser := len(on) <= 1 && on[0].kind == "users" && on[0].name != admin.DefaultQuota
	if setsPasswords && !namesOneUser {
		return cli.Usagef("kafka-configs: a password is for one user: --entity-type users --entity-name NAME")
	}
	for _, d := range req.Deletions { // a request may name a user once
		if err := alterScram(ctx, s, &message.AlterUserScramCredentialsRequest{Deletions: []message.ScramCredentialDeletion{d}}); err != nil {
			return err
		}
	}
	for _, p := range passwords {
		up, err := p.credential(on[0].name)
		if err == nil {
			err = alterScram(ctx, s, &message.AlterUserScramCredentialsRequest{Upsertions: []message.ScramCredentialUpsertion{up}})
		}
		if err != nil {
			return err
		}
	}
	if len(change.Set)+len(change.Remove) > 0 {
		if _, err := s.Admin.AlterQuotas(ctx, change); err != nil {
			return err
		}
	}
	if on[0].name == admin.DefaultQuota {
		s.Printf("Completed updating default config for %s in the cluster.\n", on[0].kind)
	} else {
		s.Printf("Completed updating config for %s %s.\n", configEntities[on[0].kind].one, on[0].name)
	}
	return nil
}

func alterScram(ctx context.Context, s *cli.Session, req *message.AlterUserScramCredentialsRequest) error {
	resp, err := s.Client.Request(ctx, client.Controller(), req)
	if err != nil {
		return err
	}
	for _, r := range resp.(*message.AlterUserScramCredentialsResponse).Results {
		if r.ErrorCode != 0 {
			return fmt.Errorf("user %s: %w: %s", r.User, errcode.Code(r.ErrorCode), *r.ErrorMessage)
		}
	}
	return nil
}

// describeConfigs prints the quotas of all entities of these types and names, and the mechanisms of users.
func describeConfigs(ctx context.Context, s *cli.Session, on []configEntity) error {
	rows, err := s.Admin.DescribeQuotas(ctx, quotaEntity(on))
	if err != nil {
		return err
	}
	for _, row := range rows {
		values := map[string]string{"users": row.Entity.User, "clients": row.Entity.ClientID, "ips": row.Entity.IP}
		var components []string
		for _, kind := range []string{"users", "clients", "ips"} {
			requested := slices.ContainsFunc(on, func(e configEntity) bool { return e.kind == kind })
			if name := values[kind]; requested != (name != "") {
				components = nil
				break
			} else if name == admin.DefaultQuota {
				components = append(components, "the default "+configEntities[kind].described)
			} else if name != "" {
				components = append(components, fmt.Sprintf("%s '%s'", configEntities[kind].described, name))
			}
		}
		if components == nil {
			continue // the entity has other components than the requested ones
		}
		var quotas []string
		for _, key := range slices.Sorted(maps.Keys(row.Values)) {
			text := strconv.FormatFloat(row.Values[key], 'f', -1, 64)
			if !strings.Contains(text, ".") {
				text += ".0"
			}
			quotas = append(quotas, key+"="+text)
		}
		s.Printf("Quota configs for %s are %s\n", strings.Join(components, ", "), strings.Join(quotas, ", "))
	}
	if len(on) > 1 || on[0].kind != "users" || on[0].name == admin.DefaultQuota {
		return nil
	}
	var names []string
	if on[0].name != "" {
		names = []string{on[0].name}
	}
	users, err := s.Admin.DescribeUsers(ctx, names...)
	for _, u := range users {
		var credentials []string
		for i, m := range u.Mechanisms {
			credentials = append(credentials, fmt.Sprintf("%s=iterations=%d", m, u.Iterations[i]))
		}
		if len(credentials) > 0 {
			s.Printf("SCRAM credential configs for user-principal '%s' are %s\n", u.Name, strings.Join(credentials, ", "))
		}
	}
	if errors.Is(err, errcode.ResourceNotFound) {
		return nil // the user has no password here, and may have quotas
	}
	return err
}
