package wire

import "strings"

// MaxTopicName is the longest name of a topic, in bytes. It leaves space for the partition and a suffix in a directory
// name.
const MaxTopicName = 249

// ValidTopicName reports whether brokers accept a name: 1 to MaxTopicName ASCII letters, digits, '.', '_' or '-', but not "." or "..".
func ValidTopicName(name string) bool {
	illegal := func(r rune) bool {
		return !((r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || r == '.' || r == '_' || r == '-')
	}
	return name != "" && name != "." && name != ".." && len(name) <= MaxTopicName && !strings.ContainsFunc(name, illegal)
}
