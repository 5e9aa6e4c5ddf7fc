package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

type contextID struct {
	context string
	id      int
}

type contextGUID struct{ context, guid string }

// Catalog is the registry's state in memory. It is safe for concurrent use.
type Catalog struct {
	mu       sync.RWMutex
	subjects map[string][]*Entry // sorted by version
	ids      map[contextID][]*Entry
	guids    map[contextGUID]int
	configs  map[string]*Config
	modes    map[string]Mode
	contexts map[string]bool // without the default context "."
	last     map[string]int  // the highest id ever assigned, by context
	skipped  int             // no context assigns an id up to this one, also if it is new
}

// New returns a catalog without schemas.
func New() *Catalog {
	return &Catalog{subjects: map[string][]*Entry{}, ids: map[contextID][]*Entry{}, guids: map[contextGUID]int{}, configs: map[string]*Config{},
		modes: map[string]Mode{}, contexts: map[string]bool{}, last: map[string]int{}}
}

// Apply applies a record of the topic. An error means that the record is invalid. time is its timestamp in
// milliseconds.
func (c *Catalog) Apply(r Record, time int64) error {
	var k key
	if err := json.Unmarshal(r.Key, &k); err != nil {
		return fmt.Errorf("its key is no JSON object: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch k.Type {
	case "SCHEMA":
		return c.applySchema(k, r.Value, time)
	case "DELETE_SUBJECT":
		return with(r.Value, func(v deleteValue) {
			for _, e := range slices.Clone(c.subjects[k.Subject]) {
				if e.Version <= v.Version && !e.Deleted {
					gone := *e
					gone.Deleted = true
					c.put(&gone)
				}
			}
		})
	case "CLEAR_SUBJECT":
		for _, name := range c.below(k.Subject) {
			for _, e := range slices.Clone(c.subjects[name]) {
				if e.Deleted {
					c.remove(e.Subject, e.Version)
				}
			}
		}
	case "CONFIG":
		delete(c.configs, k.Subject)
		return with(r.Value, func(v configValue) { c.configs[k.Subject] = &v.Config })
	case "MODE":
		delete(c.modes, k.Subject)
		return with(r.Value, func(v modeValue) { c.modes[k.Subject] = v.Mode })
	case "CONTEXT":
		delete(c.contexts, k.Context)
		return with(r.Value, func(v contextValue) {
			if k.Context != "." {
				c.contexts[k.Context] = true
			}
			c.last[k.Context] = max(c.last[k.Context], v.MaxID)
			c.skipped = max(c.skipped, v.Skipped)
		})
	case "NOOP", "ASSOC":
	default:
		return fmt.Errorf("its keytype %q is unknown", k.Type)
	}
	return nil
}

// with decodes a record's value and calls do with it. It does nothing for a tombstone.
func with[T any](value []byte, do func(T)) error {
	if len(value) == 0 || string(value) == "null" {
		return nil
	}
	var v T
	if err := json.Unmarshal(value, &v); err != nil {
		return fmt.Errorf("its value is not what its key says: %w", err)
	}
	do(v)
	return nil
}

func (c *Catalog) applySchema(k key, value []byte, time int64) error {
	if k.Version < 1 {
		return fmt.Errorf("version %d of subject %q cannot be", k.Version, k.Subject)
	}
	if len(value) == 0 || string(value) == "null" {
		c.remove(k.Subject, k.Version)
		return nil
	}
	return with(value, func(v schemaValue) { c.put(v.entry(k, time)) })
}

func (v schemaValue) entry(k key, time int64) *Entry {
	e := &Entry{k.Subject, k.Version, v.ID, "", cmp.Or(v.Type, "AVRO"),
		v.References, v.Metadata, v.Rules, v.Schema, time, v.Deleted}
	if len(v.MD5) == 16 {
		e.GUID = guid(v.MD5)
	} else {
		e.GUID = e.Fingerprint()
	}
	return e
}

func byVersion(e *Entry, version int) int { return e.Version - version }

// put adds an entry, or replaces the one of its version.
func (c *Catalog) put(e *Entry) {
	c.remove(e.Subject, e.Version)
	list := c.subjects[e.Subject]
	at, _ := slices.BinarySearchFunc(list, e.Version, byVersion)
	if at < len(list) {
		list = slices.Clone(list) // readers have the old slice; appending changes nothing that they see
	}
	c.subjects[e.Subject] = slices.Insert(list, at, e)
	context, _ := Split(e.Subject)
	id := contextID{context, e.ID}
	c.ids[id] = append(c.ids[id], e)
	c.guids[contextGUID{context, e.GUID}] = e.ID
	c.last[context] = max(c.last[context], e.ID)
	if context != "." {
		c.contexts[context] = true
	}
}

func (c *Catalog) remove(subject string, version int) {
	list := c.subjects[subject]
	at, found := slices.BinarySearchFunc(list, version, byVersion)
	if !found {
		return
	}
	e := list[at]
	list = slices.Delete(slices.Clone(list), at, at+1)
	if len(list) > 0 {
		c.subjects[subject] = list
	} else {
		delete(c.subjects, subject)
	}
	context, _ := Split(subject)
	id := contextID{context, e.ID}
	c.ids[id] = slices.DeleteFunc(slices.Clone(c.ids[id]), func(other *Entry) bool { return other == e })
	if len(c.ids[id]) == 0 {
		delete(c.ids, id)
		delete(c.guids, contextGUID{context, e.GUID})
	}
}

// below is Below without locking.
func (c *Catalog) below(name string) (out []string) {
	context, rest := Split(name)
	for s := range c.subjects {
		if in, _ := Split(s); s == name || (rest == "" && in == context) {
			out = append(out, s)
		}
	}
	slices.Sort(out)
	return out
}

// Below returns the subject with this name, if it exists. For a context it returns all its subjects. A context is
// written as ":.blue:", and the default one as "".
func (c *Catalog) Below(name string) []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.below(name)
}

// Subjects returns the sorted subjects that begin with a prefix. A prefix that starts with ":*:" matches in every
// context.
func (c *Catalog) Subjects(prefix string) (out []string) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	rest, all := strings.CutPrefix(prefix, ":*:")
	for s := range c.subjects {
		context, name := Split(s)
		inAnyContext := all && strings.HasPrefix(name, rest)
		inOneContext := !all && strings.HasPrefix(s, prefix) && (prefix != "" || context == ".")
		if inAnyContext || inOneContext {
			out = append(out, s)
		}
	}
	slices.Sort(out)
	return out
}

// Versions returns the entries of a subject by version, including soft deleted ones. Do not change the slice.
func (c *Catalog) Versions(subject string) []*Entry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Clip(c.subjects[subject])
}

// ByID returns the entries with an id in a context. Do not change the slice.
func (c *Catalog) ByID(context string, id int) []*Entry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Clip(c.ids[contextID{context, id}])
}

// ByGUID returns the id of a GUID in a context, or 0.
func (c *Catalog) ByGUID(context, guid string) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.guids[contextGUID{context, guid}]
}

// Contexts returns all contexts, with the default context "." first.
func (c *Catalog) Contexts() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return append([]string{"."}, slices.Sorted(maps.Keys(c.contexts))...)
}

// LastID returns the highest id that was ever assigned or skipped in a context.
func (c *Catalog) LastID(context string) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return max(c.last[context], c.skipped)
}

// ContinueAfter raises the highest id of each context to that of another catalog.
func (c *Catalog) ContinueAfter(other *Catalog) {
	other.mu.RLock()
	last, skipped := maps.Clone(other.last), other.skipped
	other.mu.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skipped = max(c.skipped, skipped)
	for context, id := range last {
		c.last[context] = max(c.last[context], id)
	}
}

// ReferencedBy returns the entries that refer to a version of a subject.
func (c *Catalog) ReferencedBy(subject string, version int, deleted bool) (out []*Entry) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, list := range c.subjects {
		for _, e := range list {
			if (deleted || !e.Deleted) && slices.ContainsFunc(e.References, func(r Reference) bool {
				return r.Version == version && Qualify(e.Subject, r.Subject) == subject
			}) {
				out = append(out, e)
			}
		}
	}
	slices.SortFunc(out, func(a, b *Entry) int { return a.ID - b.ID })
	return out
}

// Qualify returns the subject that to means in a reference or alias of from. Without its own context, it is in that of
// from.
func Qualify(from, to string) string {
	if strings.HasPrefix(to, ":.") {
		return Normalize(to)
	}
	context, _ := Split(from)
	return Join(context, to)
}

// Normalize returns a subject as it is stored: without the prefix of the default context.
func Normalize(subject string) string {
	return Join(Split(subject))
}
