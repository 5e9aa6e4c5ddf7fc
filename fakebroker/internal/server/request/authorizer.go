package request

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// StandardAuthorizer is the only supported value of authorizer.class.name.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// An Authorizer holds the current ACLs of a node. Requests check permissions with it through May, MayInstead and
// MaySee. A node without authorizer.class.name has a nil Authorizer, which allows everything.
type Authorizer struct {
	config authorizer.Config
	rules  atomic.Pointer[authorizer.Authorizer]
	log    *slog.Logger
	audit  *Audit // may be nil
}

// An Audit observes every authorization check. Connections call it concurrently, and it must not block.
type Audit struct {
	// Requested is called with each check, its decision, and what depends on it.
	Requested func(k wire.Key, q authorizer.Action, d authorizer.Decision, need authorizer.Need)
	// Lenient reports denials without enforcing them.
	Lenient bool
}

// NewAuthorizer returns the authorizer that authorizer.class.name asks for, or nil if that is empty. audit may be nil.
func NewAuthorizer(c *config.Layers, audit *Audit, log *slog.Logger) (*Authorizer, error) {
	switch class := c.String("authorizer.class.name"); class {
	case "":
		return nil, nil
	case StandardAuthorizer:
	default:
		return nil, fmt.Errorf("authorizer.class.name=%s: this broker has only %s", class, StandardAuthorizer)
	}
	superUsers, allowIfNone := c.Authorizer()
	g := &Authorizer{log: log, audit: audit, config: authorizer.Config{SuperUsers: authorizer.ParseSuperUsers(superUsers), AllowIfNone: allowIfNone}}
	g.rules.Store(authorizer.Unloaded(g.config))
	return g, nil
}

// Apply switches to the ACLs of an image. It does nothing on a nil Authorizer.
func (g *Authorizer) Apply(img *image.Image) {
	if g != nil {
		g.SetRules(authorizer.New(g.config, img.ACLs()))
	}
}

// SetRules replaces all ACLs, the super users included.
func (g *Authorizer) SetRules(rules *authorizer.Authorizer) { g.rules.Store(rules) }

// May checks a permission that the request requires. A denial is logged.
func (r *Request) May(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Required)
}

// MayInstead checks a permission that would make other checks unnecessary. A denial is not logged.
func (r *Request) MayInstead(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Instead)
}

// MaySee checks whether the response may include a resource. A denial is not logged.
func (r *Request) MaySee(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Shown)
}

// Authorize checks one permission. need says what depends on the result, which decides whether a denial is logged. The
// request must be Restricted.
func (r *Request) Authorize(o acl.Operation, t acl.ResourceType, name string, need authorizer.Need) bool {
	g := r.authorizer
	rules := g.rules.Load()
	last := &r.session.allowed[o&1]
	sameAction := last.operation == o && last.kind == t && last.name == name
	if last.rules == rules && sameAction {
		return true
	}
	q := authorizer.Action{Principal: r.Principal, Host: r.session.host(r.RemoteAddr), Operation: o, Type: t,
		Name: name}
	d := rules.Decide(&q)
	if d.Allowed {
		*last = permission{rules, o, t, name}
	}
	return g.audited(r.Key, q, d, need)
}

// A permission is an operation that one set of rules has allowed. Producers and consumers repeat the same check, so a
// session caches two: one for odd operation codes (READ) and one for even ones (WRITE).
type permission struct {
	rules     *authorizer.Authorizer
	operation acl.Operation
	kind      acl.ResourceType
	name      string
}

// TopicFilter returns a function that reports whether the client may describe a topic. It stays valid after the
// response, for regular expression subscriptions. It is nil without an authorizer, and for all APIs but
// ConsumerGroupHeartbeat.
func (r *Request) TopicFilter() func(topic string) bool {
	if r.authorizer == nil || r.Key != wire.KeyConsumerGroupHeartbeat {
		return nil
	}
	g := r.authorizer
	key := r.Key
	q := authorizer.Action{Principal: r.Principal, Host: r.session.host(r.RemoteAddr),
		Operation: acl.Describe, Type: acl.TopicType}
	return func(topic string) bool {
		q := q
		q.Name = topic
		return g.audited(key, q, g.rules.Load().Decide(&q), authorizer.Shown)
	}
}

// MayOnAny checks whether the client may do an operation on at least one resource of a type.
func (r *Request) MayOnAny(o acl.Operation, t acl.ResourceType) bool {
	q := authorizer.Action{Principal: r.Principal, Host: r.session.host(r.RemoteAddr), Operation: o, Type: t}
	return r.authorizer.audited(r.Key, q, r.authorizer.rules.Load().May(q), authorizer.AnyTopic)
}

// audited reports a decision to the Audit and the log, and returns whether the operation goes ahead.
func (g *Authorizer) audited(k wire.Key, q authorizer.Action, d authorizer.Decision, need authorizer.Need) bool {
	if g.audit != nil {
		g.audit.Requested(k, q, d, need)
	}
	if d.Allowed {
		return true
	}
	if need <= authorizer.Noted {
		g.log.Info("refused", "principal", q.Principal, "operation", q.Operation, "resource", q.Type.String()+" "+q.Name,
			"host", q.Host, "api", k, "because", d)
	}
	return need != authorizer.Instead && g.audit != nil && g.audit.Lenient
}

// MayCluster is May for the cluster.
func (r *Request) MayCluster(o acl.Operation) bool { return r.May(o, acl.ClusterType, acl.ClusterName) }

// MayGroup is May for a group.
func (r *Request) MayGroup(o acl.Operation, id string) bool {
	return r.May(o, acl.GroupType, id)
}

// MayTransact is May for a transactional id.
func (r *Request) MayTransact(o acl.Operation, id string) bool {
	return r.May(o, acl.TransactionalIDType, id)
}

// Restricted reports whether an authorizer limits what the client may do.
func (r *Request) Restricted() bool { return r.authorizer != nil }
