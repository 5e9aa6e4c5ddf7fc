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

// StandardAuthorizer is the one authorizer.class.name that this broker has.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// A guard asks the authorizer for the handlers. A broker without an authorizer has none, and nobody asks.
//
//	serve ──► gates[key] ──► may, holds, shows ──► authorizer.Decide
//	             │  refused: the answer's rows with an error, at once
//	             └─ the rest of the request ──► handler ──► amend: what the client may not see is taken out
type Authorizer struct {
	config authorizer.Config
	rules  atomic.Pointer[authorizer.Authorizer]
	log    *slog.Logger
	audit  *Audit // nil unless somebody wants to know what is asked
}

// An Audit is told of everything that the authorizer is asked. Its functions must not block; connections call them at the same
// time.
type Audit struct {
	// Asked is called with each question, its decision, and what depends on it.
	Asked func(k wire.Key, q authorizer.Question, d authorizer.Decision, need authorizer.Need)
	// Lenient lets everything pass: questions are asked, and refusals are told of, but not carried out.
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

// follow takes over the ACLs of an image.
func (g *Authorizer) Apply(img *image.Image) {
	if g != nil {
		g.SetRules(authorizer.New(g.config, img.ACLs()))
	}
}

// SetRules replaces all ACLs, the super users included.
func (g *Authorizer) SetRules(rules *authorizer.Authorizer) { g.rules.Store(rules) }

// may asks whether the client may do what it wants. A no is an error to the client, and has a line in the broker's log.
func (r *Request) May(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Required)
}

// holds asks for a permission that makes others unnecessary, or is only to be told to the client.
func (r *Request) MayInstead(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Instead)
}

// shows asks whether the answer may mention something.
func (r *Request) MaySee(o acl.Operation, t acl.ResourceType, name string) bool {
	return r.authorizer == nil || r.Authorize(o, t, name, authorizer.Shown)
}

// ask checks one permission. need says what depends on the result, which decides whether a denial is logged. The
// request must be Restricted.
func (r *Request) Authorize(o acl.Operation, t acl.ResourceType, name string, need authorizer.Need) bool {
	g := r.authorizer
	rules := g.rules.Load()
	last := &r.session.allowed[o&1]
	if last.rules == rules && last.operation == o && last.kind == t && last.name == name {
		return true
	}
	q := authorizer.Question{Principal: r.Principal, Host: r.session.host(r.RemoteAddr), Operation: o, Type: t, Name: name}
	d := rules.Decide(&q)
	if d.Allowed {
		*last = permission{rules, o, t, name}
	}
	return g.audited(r.Key, q, d, need)
}

// A permission is what a client may do by one set of rules. A session remembers the last ones, of reading (an odd number) and of
// writing (an even one): producers and consumers ask the same over and over.
type permission struct {
	rules     *authorizer.Authorizer
	operation acl.Operation
	kind      acl.ResourceType
	name      string
}

// sight returns whether the client may see a topic, for questions that come after the request; nil when it may see all.
func (r *Request) TopicFilter() func(topic string) bool {
	if r.authorizer == nil || r.Key != wire.KeyConsumerGroupHeartbeat {
		return nil
	}
	g, key, q := r.authorizer, r.Key, authorizer.Question{Principal: r.Principal, Host: r.session.host(r.RemoteAddr), Operation: acl.Describe, Type: acl.TopicType}
	return func(topic string) bool {
		q := q
		q.Name = topic
		return g.audited(key, q, g.rules.Load().Decide(&q), authorizer.Shown)
	}
}

// MayOnAny asks whether the client may do something with any topic.
func (r *Request) MayOnAny(o acl.Operation, t acl.ResourceType) bool {
	q := authorizer.Question{Principal: r.Principal, Host: r.session.host(r.RemoteAddr), Operation: o, Type: t}
	return r.authorizer.audited(r.Key, q, r.authorizer.rules.Load().May(q), authorizer.AnyTopic)
}

// settle tells of a decision and returns what follows from it.
func (g *Authorizer) audited(k wire.Key, q authorizer.Question, d authorizer.Decision, need authorizer.Need) bool {
	if g.audit != nil {
		g.audit.Asked(k, q, d, need)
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
