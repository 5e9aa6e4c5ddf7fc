package sending

import "github.com/ottla-kafka/ottla/producer"

// Rejection is an error that the same record would get again.
type Rejection struct {
	Reason string // the same for all records with this cause
	Topic  string
	Scope  Scope
}

func (r Rejection) Error() string { return r.Reason }

// Scope says which other records of its topic a rejection foretells.
type Scope int

// The scopes.
const (
	OnlyThis   Scope = iota
	AllRecords       // a right is missing
	Keyless          // those without a key, if this one has none: the topic is probably compacted
	Larger           // those of at least its size
)

// rules are what rejections have shown of a topic. Finding a rejected unit takes several aborted transactions, while
// all rows wait. So units that a rule foretells are held at once, and only probes test it.
type rules struct {
	all, keyless, larger string // the reasons; empty without such a rule
	size                 int    // for larger
	tookKeyless          bool   // since the last rejection of such a record, which therefore had another cause
}

type topics map[string]*rules

func (t topics) of(topic string) *rules {
	if t[topic] == nil {
		t[topic] = &rules{}
	}
	return t[topic]
}

func sizeOf(r *producer.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// foretell returns the reason of a rule that a record of the unit breaks, or "".
func (t topics) foretell(u *Unit) string {
	for i := range u.Records {
		r := &u.Records[i]
		switch known := t[r.Topic]; {
		case known == nil:
		case known.all != "":
			return known.all
		case known.keyless != "" && r.Key == nil:
			return known.keyless
		case known.larger != "" && sizeOf(r) >= known.size:
			return known.larger
		}
	}
	return ""
}

// deny reports whether the rejection shows a new rule by itself.
func (t topics) deny(r Rejection) bool {
	if r.Scope != AllRecords || t.of(r.Topic).all != "" {
		return false
	}
	t[r.Topic].all = r.Reason
	return true
}

// learn draws a rule from the rejection of a unit that was sent alone.
func (t topics) learn(u *Unit, r Rejection) {
	largest, hasKeyless := 0, false
	for i := range u.Records {
		if record := &u.Records[i]; record.Topic == r.Topic {
			largest, hasKeyless = max(largest, sizeOf(record)), hasKeyless || record.Key == nil
		}
	}
	switch known := t.of(r.Topic); {
	case r.Scope == Keyless && u.Held == r.Reason: // a probe, which shows nothing new
	case r.Scope == Keyless && hasKeyless && known.tookKeyless:
		known.tookKeyless = false
	case r.Scope == Keyless && hasKeyless:
		known.keyless = r.Reason
	case r.Scope == Larger && (known.larger == "" || largest < known.size):
		known.larger, known.size = r.Reason, largest
	}
}

// sent ends the rules that a unit has broken.
func (t topics) sent(u *Unit) {
	for i := range u.Records {
		r := &u.Records[i]
		known := t[r.Topic]
		if known == nil {
			continue
		}
		known.all = ""
		if r.Key == nil {
			known.keyless, known.tookKeyless = "", true
		}
		if sizeOf(r) >= known.size {
			known.larger = ""
		}
	}
}

// keepOnly ends the rules whose reason holds no unit, because no probe would test them.
func (t topics) keepOnly(holds func(reason string) bool) {
	for _, known := range t {
		for _, reason := range []*string{&known.all, &known.keyless, &known.larger} {
			if !holds(*reason) {
				*reason = ""
			}
		}
	}
}
