package vfs

import (
	"path/filepath"
	"strings"
)

// Paths keep their kind of separator. On Windows package filepath turns "/kafka-logs" into `\kafka-logs`, but a log dir
// is known by its path, and one in memory has the same path on all systems.

// Separator returns the separator for names in dir: the system's if dir contains it, else a slash.
func Separator(dir string) string {
	if filepath.Separator != '/' && strings.ContainsRune(dir, filepath.Separator) {
		return string(filepath.Separator)
	}
	return "/"
}

// Join is filepath.Join with the Separator of dir.
func Join(dir, name string) string { return spellLike(dir, filepath.Join(dir, name)) }

// Dir is filepath.Dir with the Separator of name.
func Dir(name string) string { return spellLike(name, filepath.Dir(name)) }

// Clean is filepath.Clean with the Separator of name.
func Clean(name string) string { return spellLike(name, filepath.Clean(name)) }

func spellLike(model, name string) string {
	if Separator(model) == "/" {
		return filepath.ToSlash(name)
	}
	return name
}
