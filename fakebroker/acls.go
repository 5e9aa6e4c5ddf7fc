package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ACLs turns on authorization with these rules. The broker denies what no rule allows, as Apache Kafka's
// StandardAuthorizer does. Clients can change the rules later.
//
//	fakebroker.ACLs(
//		acl.Allow("User:alice", acl.Topic("orders"), acl.Read),
//		acl.Allow("User:alice", acl.Group("billing"), acl.Read),
//	)
//
// Clients that do not authenticate are User:ANONYMOUS.
func ACLs(rules ...acl.Rules) Option {
	return func(s *Settings) { s.ACLs = append(append(acl.Rules{}, s.ACLs...), slices.Concat(rules...)...) } // never nil: an empty list denies everything
}

// SuperUser exempts a principal, such as User:admin, from all ACLs.
func SuperUser(principal string) Option {
	return func(s *Settings) { s.SuperUsers = append(s.SuperUsers, principal) }
}

// AuditACLs makes the broker check ACLs without enforcing them. Every request succeeds, and Denied returns what would
// have been denied. One test run therefore finds all permissions that an application needs; see Needed.
func AuditACLs() Option {
	return func(s *Settings) { s.AuditACLs = true }
}

// authorizes reports whether the settings need an authorizer.
func (s *Settings) authorizes() bool { return s.ACLs != nil || s.AuditACLs }

// authorizerProperties adds the authorizer's server properties to into.
func (s *Settings) authorizerProperties(into map[string]string) {
	if s.authorizes() {
		into["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	}
	if len(s.SuperUsers) > 0 {
		users := s.SuperUsers
		if set := into[config.SuperUsers]; set != "" {
			users = append([]string{set}, users...)
		}
		into[config.SuperUsers] = strings.Join(users, ";")
	}
}

func (s *Settings) validateACLs() (errs []error) {
	for _, a := range s.ACLs {
		if err := a.Check(); err != nil {
			errs = append(errs, err)
		}
	}
	for _, u := range s.SuperUsers {
		if kind, name, _ := strings.Cut(u, ":"); kind == "" || name == "" {
			errs = append(errs, fmt.Errorf("super user %q: want a type and a name, such as User:admin", u))
		}
	}
	return errs
}

// createACLs adds the rules of the settings.
func (k *Cluster) createACLs(ctx context.Context) error {
	if len(k.settings.ACLs) == 0 {
		return nil
	}
	req := message.NewCreateAclsRequest()
	for _, a := range k.settings.ACLs {
		req.Creations = append(req.Creations, message.AclCreation{ResourceType: int8(a.Type), ResourceName: a.Name, ResourcePatternType: int8(a.Pattern),
			Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.Permission)})
	}
	return atAny(ctx, k, func(ctx context.Context, b *server.Broker) error {
		resp, err := b.Propose(ctx, req)
		if err != nil {
			return fmt.Errorf("create ACLs: %w", err)
		}
		var errs []error
		for i, r := range resp.(*message.CreateAclsResponse).Results {
			if r.ErrorCode != 0 {
				errs = append(errs, fmt.Errorf("create ACL %s: %w: %s", k.settings.ACLs[i], errcode.Code(r.ErrorCode), *r.ErrorMessage))
			}
		}
		return errors.Join(errs...)
	})
}

// aclAudit records the authorizer's decisions. It survives restarts of the brokers.
type aclAudit struct {
	mu  sync.Mutex
	log authorizer.AuditLog
}

func (q *aclAudit) add(k wire.Key, question authorizer.Action, d authorizer.Decision, need authorizer.Need) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.log.Add(k.String(), question, d, need)
}

// Denial is a permission that a client did not have.
type Denial struct {
	Principal string // such as User:alice
	Host      string // address of the client
	Operation acl.Operation
	Resource  acl.Resource
	Request   string // the first request that needed it, such as Fetch
	Times     int    // how often it was needed
	Because   string // the ACL that denies it, or that none allows it
}

// String returns the principal, the denied action and the reason.
func (d Denial) String() string {
	return fmt.Sprintf("%s may not %s %s, needed for %s: %s", d.Principal, d.Operation, d.Resource, d.Request, d.Because)
}

// Denied returns the denied actions since New or Start, in order. With AuditACLs it returns those that would have been
// denied.
func (k *Cluster) Denied() []Denial {
	k.audit.mu.Lock()
	defer k.audit.mu.Unlock()
	var all []Denial
	for _, e := range k.audit.log.Denied() {
		r := acl.Resource{Type: e.Type, Name: e.Name, Pattern: acl.Literal}
		if e.Need == authorizer.AnyTopic {
			r.Name = "(any)"
		}
		all = append(all, Denial{Principal: e.Principal, Host: e.Host, Operation: e.Operation,
			Resource: r, Request: e.Request, Times: e.Times, Because: e.Decision.String()})
	}
	return all
}

// Needed returns the smallest set of ACLs that allows everything that clients have tried since New or Start. It prints
// as commands for Apache Kafka's tool kafka-acls.
//
// Run the test with AuditACLs to get the complete set. Otherwise the application stops at the first denial and never
// tries its later actions.
func (k *Cluster) Needed() acl.Rules {
	k.audit.mu.Lock()
	defer k.audit.mu.Unlock()
	return k.audit.log.Needed()
}
