package sasl

import (
	"fmt"
	"log/slog"
)

const redacted = "[redacted]"

// Secret is a password, token or key. It prints as "[redacted]" in logs, errors and JSON; string(s) is the text.
// Do not print structs that have a Secret in an unexported field: package fmt shows its text there.
type Secret string

// String redacts.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return redacted
}

// Format redacts for every verb of package fmt.
func (s Secret) Format(f fmt.State, verb rune) {
	if verb == 'v' && f.Flag('#') {
		fmt.Fprint(f, "sasl.Secret("+s.String()+")")
		return
	}
	fmt.Fprint(f, s.String())
}

// LogValue redacts in slog.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText redacts in JSON, XML and other formats that use encoding.TextMarshaler.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
