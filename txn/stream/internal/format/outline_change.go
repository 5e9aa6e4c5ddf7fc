package format

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// These compare two outlines, of which the old one may be a Digest. Whatever a Codec or a method of the user's decodes,
// passes.

// pairs are the values that were compared. Types may contain themselves.
type pairs map[[2]*value]bool

// visit reports whether two values still need a comparison.
func (p pairs) visit(old, now *value) bool {
	pair := [2]*value{old, now}
	if p[pair] || old.kind == unknownKind || now.kind == unknownKind {
		return false
	}
	p[pair] = true
	return true
}

// widerKinds has, for some kinds, another one that all their values fit with the same text.
var widerKinds = map[byte]byte{integerKind: floatKind, float32Kind: floatKind, timeKind: stringKind}

func isWidened(old, now *value) bool { return widerKinds[old.kind] == now.kind }

// digestChange compares an outline with the digest of an old one. what is "keys" or "values".
func digestChange(what, digest, now string) string {
	if digest == Digest(now) || now == string(unknownKind) {
		return ""
	}
	return "the " + what + " have another type, and the old one was too large to compare. " + adviceIfUnsure(what)
}

// adviceIfUnsure is for a change that only the user can judge.
func adviceIfUnsure(what string) string {
	return "Use the old type. If you have checked that the new type T fits the stored " + what + ", deploy it once with " +
		"stream.Codec(producer.JSON[T], consumer.JSON[T])"
}

// After returns the outline to note when a type of the outline now has taken over rows of old. A deploy with a Codec
// vouches for another type of text. But a binary number stays one in the rows that nobody writes again.
func After(old, now string) string {
	isText := old == textOutline || isJSON(old)
	isUnknown := old == "" || isDigest(old)
	if now != codecOutline || isText || isUnknown {
		return now
	}
	return old
}

// KeyChange says why keys of the outline now would not have the bytes of those of old, and how to keep them. It returns
// "" if they may.
func KeyChange(old, now string) string {
	switch {
	case old == now || old == codecOutline || now == codecOutline:
		return ""
	case isDigest(old):
		return digestChange("keys", old, now)
	case !isJSON(old) || !isJSON(now):
		return fmt.Sprintf("the keys were %s, and are now %s. Use the old type for them", describe(old), describe(now))
	}

	if change := (pairs{}).keyChange("", parse(old), parse(now)); change != "" {
		return "in the keys, " + change + ". Use the old fields, with the same json tags and in the same order"
	}
	return ""
}

func (p pairs) keyChange(path string, old, now *value) string {
	switch {
	case !p.visit(old, now) || isWidened(old, now):
		return ""
	case old.kind != now.kind:
		return kindChange(path, old, now)
	case old.elem != nil:
		return p.keyChange(path, old.elem, now.elem)
	}

	isAbsentFromOldKeys := func(f field) bool {
		return f.optional && !slices.ContainsFunc(old.fields, func(other field) bool { return other.name == f.name })
	}
	fields := slices.DeleteFunc(slices.Clone(now.fields), isAbsentFromOldKeys)
	if was, is := namesOf(path, old.fields), namesOf(path, fields); !slices.Equal(was, is) {
		return fmt.Sprintf("the fields were %q, and are now %q", was, is)
	}
	for i, f := range fields {
		if change := p.keyChange(join(path, f.name), old.fields[i].value, f.value); change != "" {
			return change
		}
	}
	return ""
}

func namesOf(path string, fields []field) (names []string) {
	for _, f := range fields {
		name := join(path, f.name)
		if f.optional {
			name += ",omitempty"
		}
		names = append(names, name)
	}
	return names
}

// ValueChange says why a type of the outline now would misread values of old, and how to read them. It returns "" if it
// may not. A type may gain fields or lose some, but both at once look like a new name.
func ValueChange(old, now string) string {
	isTextual := func(outline string) bool { return outline == textOutline || isJSON(outline) }
	switch {
	case old == now || old == codecOutline || now == codecOutline:
		return ""
	case isDigest(old):
		return digestChange("values", old, now)
	case !isTextual(old) || !isTextual(now):
		return fmt.Sprintf("the values were %s, and are now %s. Use the old type, or a stream.Codec that decodes both",
			describe(old), describe(now))
	case old == textOutline && now != string(unknownKind):
		return "the values were strings or bytes, and are now JSON. " + adviceIfUnsure("values")
	case !isJSON(old) || !isJSON(now): // JSON is text
		return ""
	}

	d := difference{pairs: pairs{}}
	d.compare("", parse(old), parse(now))
	switch {
	case d.retyped != "":
		return "in the values, " + d.retyped + ". Use the old type, or a method UnmarshalJSON that reads both"
	case len(d.lost) > 0 && len(d.gained) > 0:
		return fmt.Sprintf("the values have lost the fields %q and gained %q. If a field was renamed, keep its stored name "+
			"with a tag, such as `json:%q`. Otherwise remove the fields in one deploy, and add the others in the next",
			d.lost, d.gained, d.firstLost)
	}
	return ""
}

// difference collects the changes between two types of values. Fields are named by their paths.
type difference struct {
	pairs
	lost, gained []string
	firstLost    string // without its path
	retyped      string
}

func (d *difference) compare(path string, old, now *value) {
	switch {
	case !d.visit(old, now) || isWidened(old, now):
	case old.kind == structKind && now.kind == mapKind: // a map keeps all fields, but a struct may lack the keys of a map
		for _, f := range old.fields {
			d.compare(join(path, f.name), f.value, now.elem)
		}
	case old.kind != now.kind:
		d.retyped = kindChange(path, old, now)
	case old.elem != nil:
		d.compare(path, old.elem, now.elem)
	default:
		d.compareFields(path, old.fields, now.fields)
	}
}

func (d *difference) compareFields(path string, old, now []field) {
	for _, f := range old {
		if next := findField(now, f.name); next != nil {
			d.compare(join(path, f.name), f.value, next)
			continue
		}
		d.lost = append(d.lost, join(path, f.name))
		d.firstLost = cmp.Or(d.firstLost, f.name)
	}
	for _, f := range now {
		if findField(old, f.name) == nil {
			d.gained = append(d.gained, join(path, f.name))
		}
	}
}

// findField prefers the exact name, and otherwise ignores case, as encoding/json does.
func findField(fields []field, name string) (found *value) {
	for _, f := range fields {
		if f.name == name || (found == nil && strings.EqualFold(f.name, name)) {
			found = f.value
		}
	}
	return found
}

func join(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

var kindNames = map[byte]string{stringKind: "a string", integerKind: "an integer", floatKind: "a float", boolKind: "a bool",
	bytesKind: "a []byte", quotedKind: "a value with the option string", listKind: "a list", mapKind: "a map",
	structKind: "a struct", float32Kind: "a float32", timeKind: "a time"}

func kindChange(path string, old, now *value) string {
	change := kindNames[old.kind] + " has become " + kindNames[now.kind]
	if path != "" {
		change += fmt.Sprintf(" in the field %q", path)
	}
	return change
}

// isJSON tells the kinds of JSON from the other outlines, which are words.
func isJSON(outline string) bool {
	return outline != "" && (outline[0] == unknownKind || kindNames[outline[0]] != "")
}

func describe(outline string) string {
	switch {
	case isJSON(outline):
		return jsonName
	case outline == textOutline:
		return "strings or bytes"
	}
	return outline
}
