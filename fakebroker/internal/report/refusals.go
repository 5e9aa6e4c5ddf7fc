package report

import (
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A Refusal is an error that a client has got, or the reason why its connection was closed.
type Refusal struct {
	What    string // the request, or "connection"
	Subject string // the topic, group or transactional id, with its kind; may be empty
	Client  string // the client id; may be empty
	Code    errcode.Code
	Why     string // never with a password, or with the contents of a record
	Times   int
}

// String returns the refusal on one line.
func (r Refusal) String() string {
	text := r.What
	if r.Subject != "" {
		text += " for " + r.Subject
	}
	if r.Client != "" {
		text += " from client " + r.Client
	}
	text += Repeats(r.Times) + ": "

	if r.Code == errcode.None {
		return text + r.Why
	}
	why := strings.TrimPrefix(r.Why, r.Code.Name()+": ")
	if why == "" {
		why = r.Code.Text()
	}
	return text + r.Code.Name() + ": " + why
}

// sameKind reports whether two refusals probably have one cause.
func (r *Refusal) sameKind(other *Refusal) bool {
	return r.What == other.What && r.Code == other.Code
}

// repeats reports whether r only repeats other. The texts for one error code differ in sizes and offsets.
func (r *Refusal) repeats(other *Refusal) bool {
	sameText := r.Code != errcode.None || r.Why == other.Why
	return r.sameKind(other) && r.Subject == other.Subject && sameText
}

// The limits of Refusals. That of each kind leaves room for a different refusal after a flood.
const (
	mostRefusals = 256
	mostOfAKind  = 32
	mostCreated  = 256
)

// Refusals collects what the brokers of one cluster have refused. It is safe for concurrent use. A nil *Refusals
// collects nothing.
type Refusals struct {
	mu      sync.Mutex
	list    []Refusal
	created []string
}

// Add counts a refusal. Of those that repeat each other, the first is kept.
func (b *Refusals) Add(r Refusal) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	ofItsKind := 0
	for i := range b.list {
		known := &b.list[i]
		if r.repeats(known) {
			known.Times++
			return
		}
		if r.sameKind(known) {
			ofItsKind++
		}
	}
	if len(b.list) < mostRefusals && ofItsKind < mostOfAKind {
		r.Times = 1
		b.list = append(b.list, r)
	}
}

// All returns the first refusal of each kind, and then the others, both in the order of their arrival.
func (b *Refusals) All() []Refusal {
	b.mu.Lock()
	defer b.mu.Unlock()
	var first, further []Refusal
	for i := range b.list {
		r := &b.list[i]
		if slices.ContainsFunc(first, func(known Refusal) bool { return r.sameKind(&known) }) {
			further = append(further, *r)
		} else {
			first = append(first, *r)
		}
	}
	return append(first, further...)
}

// AddCreated notes a topic that auto.create.topics.enable has created instead of refusing it.
func (b *Refusals) AddCreated(topic string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.created) < mostCreated {
		b.created = append(b.created, topic)
	}
}

// WasCreated reports whether AddCreated has got a topic.
func (b *Refusals) WasCreated(topic string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Contains(b.created, topic)
}
