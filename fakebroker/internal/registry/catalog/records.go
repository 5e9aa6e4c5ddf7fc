package catalog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
)

// Record is a record of the topic. Without a value it is a tombstone.
type Record struct{ Key, Value []byte }

type key struct {
	Type    string `json:"keytype"`
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
	Magic   int    `json:"magic"`
}

// IsKey reports whether b is the key of a registry's record.
func IsKey(b []byte) bool {
	var k key
	return json.Unmarshal(b, &k) == nil && k.Type != ""
}

// schemaValue is the value of a SCHEMA record.
type schemaValue struct {
	Subject    string      `json:"subject"`
	Version    int         `json:"version"`
	ID         int         `json:"id"`
	MD5        []byte      `json:"md5,omitempty"`
	Type       string      `json:"schemaType,omitempty"`
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitempty"`
	Rules      *RuleSet    `json:"ruleSet,omitempty"`
	Schema     string      `json:"schema"`
	Deleted    bool        `json:"deleted"`
}

type deleteValue struct {
	Subject string `json:"subject"`
	Version int    `json:"version,omitempty"`
}

type modeValue struct {
	Subject string `json:"subject,omitempty"`
	Mode    Mode   `json:"mode"`
}

type contextValue struct {
	Tenant  string `json:"tenant"`
	Context string `json:"context"`
	MaxID   int    `json:"maxId,omitempty"`
	Skipped int    `json:"skippedIds,omitempty"` // see Catalog.skipped
}

func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(fmt.Sprintf("registry: a record of type %T is no JSON: %v", v, err))
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// Put returns the record that stores a version of a subject.
func Put(e *Entry) Record {
	var md5 []byte
	if e.GUID != e.Fingerprint() { // another registry has computed it, and records may name it
		md5, _ = hex.DecodeString(strings.ReplaceAll(e.GUID, "-", ""))
	}
	return Record{encode(key{Type: "SCHEMA", Subject: e.Subject, Version: e.Version, Magic: 1}),
		encode(schemaValue{e.Subject, e.Version, e.ID, md5, e.Type, e.References, e.Metadata, e.Rules, e.Schema, e.Deleted})}
}

// Remove returns the record that hard deletes a version of a subject.
func Remove(subject string, version int) Record {
	return Record{Key: encode(key{Type: "SCHEMA", Subject: subject, Version: version, Magic: 1})}
}

// DeleteSubject returns the record that soft deletes a subject up to a version. The schemas can still be read by id.
func DeleteSubject(subject string, version int) Record {
	return Record{encode(key{Type: "DELETE_SUBJECT", Subject: subject}), encode(deleteValue{subject, version})}
}

// PutConfig returns the record that sets the configuration of a subject or context. An empty name sets the global one,
// and nil removes it.
func PutConfig(subject string, c *Config) Record {
	r := Record{Key: encode(key{Type: "CONFIG", Subject: subject})}
	if c != nil {
		r.Value = encode(configValue{subject, *c})
	}
	return r
}

// PutMode returns the record that sets the mode of a subject or context. An empty name sets the global one, and an
// empty mode removes it.
func PutMode(subject string, m Mode) Record {
	r := Record{Key: encode(key{Type: "MODE", Subject: subject})}
	if m != "" {
		r.Value = encode(modeValue{subject, m})
	}
	return r
}

// PutContext returns the record that stores a context, with the highest id that was assigned in it.
func (c *Catalog) PutContext(context string, maxID int) Record {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return putContext(context, maxID, c.skipped)
}

func putContext(context string, maxID, skipped int) Record {
	return Record{encode(key{Type: "CONTEXT", Tenant: "default", Context: context}),
		encode(contextValue{"default", context, maxID, skipped})}
}

// RemoveContext returns the record that deletes a context.
func RemoveContext(context string) Record {
	return Record{Key: encode(key{Type: "CONTEXT", Tenant: "default", Context: context})}
}

// Noop returns a record that changes nothing. A registry that has read it has read all earlier records.
func Noop() Record { return Record{Key: encode(key{Type: "NOOP"})} }
