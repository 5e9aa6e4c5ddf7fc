package catalog

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"maps"
	"slices"
)

// Entry is one version of a subject. It is immutable: a soft delete replaces it by a new entry.
type Entry struct {
	Subject    string      `json:"subject,omitempty"`
	Version    int         `json:"version,omitempty"`
	ID         int         `json:"id,omitempty"`
	GUID       string      `json:"guid,omitempty"`
	Type       string      `json:"schemaType,omitempty"`
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitempty"`
	Rules      *RuleSet    `json:"ruleSet,omitempty"`
	Schema     string      `json:"schema,omitempty"`
	Time       int64       `json:"ts,omitempty"`
	Deleted    bool        `json:"deleted,omitempty"`
}

// Reference names a version of a subject that a schema needs.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Metadata is a part of a data contract.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

// RuleSet is a part of a data contract.
type RuleSet struct {
	MigrationRules []Rule `json:"migrationRules,omitempty"`
	DomainRules    []Rule `json:"domainRules,omitempty"`
	EncodingRules  []Rule `json:"encodingRules,omitempty"`
	EnableAt       string `json:"enableAt,omitempty"`
}

// Rule is one rule of a data contract.
type Rule struct {
	Name      string            `json:"name,omitempty"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind,omitempty"`
	Mode      string            `json:"mode,omitempty"`
	Type      string            `json:"type,omitempty"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// Fingerprint returns the entry's GUID: the MD5 of the same fields, in the same order, as in Confluent's registry. So a
// record with a GUID in its header can be read with either registry.
func (e *Entry) Fingerprint() string {
	h := digest{md5.New()}
	h.text(e.Schema)
	for _, r := range e.References {
		h.text(r.Name, r.Subject)
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(r.Version)))
	}
	if m := e.Metadata; m != nil {
		h.Write([]byte{1})
		for _, tag := range slices.Sorted(maps.Keys(m.Tags)) {
			h.text(tag)
			h.set(m.Tags[tag])
		}
		h.pairs(m.Properties)
		h.set(m.Sensitive)
	}
	if s := e.Rules; s != nil {
		h.Write([]byte{1})
		for _, r := range slices.Concat(s.MigrationRules, s.DomainRules, s.EncodingRules) {
			h.text(r.Name, r.Doc, r.Kind, r.Mode, r.Type)
			h.set(r.Tags)
			h.pairs(r.Params)
			h.text(r.Expr, r.OnSuccess, r.OnFailure)
			if r.Disabled {
				h.Write([]byte{1})
			}
		}
		h.text(s.EnableAt)
	}
	return guid(h.Sum(nil))
}

type digest struct{ hash.Hash }

func (h digest) text(list ...string) {
	for _, s := range list {
		h.Write([]byte(s))
	}
}

func (h digest) set(list []string) { h.text(slices.Compact(slices.Sorted(slices.Values(list)))...) }

func (h digest) pairs(m map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		h.text(key, m[key])
	}
}

// guid writes 16 bytes as a UUID.
func guid(b []byte) string {
	s := hex.EncodeToString(b)
	return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:]
}
