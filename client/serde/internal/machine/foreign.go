package machine

import (
	"slices"
	"strings"
)

// A record whose type does not fit is either foreign, or shows that the program has the wrong name, topic or Go type.
// The first goes to the dead-letter topic, and the second must not. A subject can show that a topic has the program's
// type. A missing subject shows nothing, because records may be copied from another topic.

// Subjects is what the registry has, without the deleted subjects and versions.
type Subjects struct {
	Topic    string
	All      []string // those that are known to exist in the topic's context, without its prefix
	Versions []string // the full names of the types in the subject TOPIC-value, or TOPIC-key
}

// Program says which types a program was made for.
type Program struct {
	Name    string                   // of the Serde's own type; may be empty
	Reads   func(name string) bool   // the Serde reads it, also by an alias or in another namespace
	Aliases []string                 // the names of Reads that its schema spells out
	Others  []string                 // the types of the Serdes that it chooses between by RecordName
	Subject func(name string) string // its strategy
}

// SubjectsThatMatter returns the subjects that IsForeign looks for by name, the likeliest first. Only a list of all
// subjects shows the further types that the program Reads.
func SubjectsThatMatter(record string, p Program, topic string) (subjects []string) {
	add := func(subject string) {
		if !slices.Contains(subjects, subject) {
			subjects = append(subjects, subject)
		}
	}
	for _, name := range slices.Concat([]string{p.Name}, p.Others, p.Aliases) {
		if name == "" || name == record {
			continue
		}
		add(topic + "-" + name)
		if p.Subject(name) != p.Subject(record) {
			add(p.Subject(name))
			add(p.Subject(record))
		}
	}
	return subjects
}

// IsForeign reports whether the subjects show that the topic has a type of the program, beside the record's type.
func IsForeign(record string, p Program, s Subjects) bool {
	if slices.Contains(p.Others, record) { // the program has chosen the wrong Serde
		return false
	}

	// A wrong namespace is a common mistake, so only a full name speaks against a namesake.
	namesake := shortName(record) == shortName(p.Name) || p.Reads(record)
	names := []string{p.Name}
	if !namesake {
		names = append(names, p.Others...)
		for _, name := range slices.Concat(s.inTopic(), s.Versions) {
			if p.Reads(name) {
				names = append(names, name)
			}
		}
	}

	return slices.ContainsFunc(names, func(name string) bool {
		if name == "" || name == record {
			return false
		}
		return s.has(s.Topic+"-"+name) || slices.Contains(s.Versions, name) || s.hasBoth(p.Subject(name), p.Subject(record))
	})
}

func (s Subjects) has(subject string) bool { return slices.Contains(s.All, subject) }

// hasBoth takes the subjects that the program's strategy gives to two types. They may name no topic, so they count
// only if the record's writer has that strategy too.
func (s Subjects) hasBoth(own, other string) bool { return own != other && s.has(own) && s.has(other) }

// inTopic returns the types that have a subject TOPIC-RECORD. Names in Avro and Protobuf have no hyphen, so
// orders-v2-shop.Order does not belong to the topic orders.
func (s Subjects) inTopic() (names []string) {
	for _, subject := range s.All {
		if name, ok := strings.CutPrefix(subject, s.Topic+"-"); ok && !strings.Contains(name, "-") {
			names = append(names, name)
		}
	}
	return names
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
