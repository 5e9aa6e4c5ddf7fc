package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Profile is a named set of client properties. It is stored as a properties file that only its owner can read:
//
//	ottla/profiles/NAME.properties
//	ottla/profiles/NAME.brokers       the addresses that its cluster has advertised
//	ottla/profiles/current            the name of the current profile
//
// The directory ottla is in os.UserConfigDir. OTTLA_CONFIG_DIR names another one.
type Profile struct {
	Name, File string
	Properties map[string]string
}

const (
	profileSuffix = ".properties"
	currentFile   = "current"
)

var profileName = lazy.Regexp(`^\w[\w.-]{0,99}$`)

func profileDir() (string, error) {
	if dir := os.Getenv("OTTLA_CONFIG_DIR"); dir != "" {
		return filepath.Join(dir, "profiles"), nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("no directory for profiles: %w; set OTTLA_CONFIG_DIR", err)
	}
	return filepath.Join(dir, "ottla", "profiles"), nil
}

// NewProfile returns a profile without properties. It is not saved yet.
func NewProfile(name string) (*Profile, error) {
	if !profileName().MatchString(name) {
		return nil, fmt.Errorf("%q cannot name a profile: use up to 100 letters, digits, '_', '-' and '.'", name)
	}
	dir, err := profileDir()
	if err != nil {
		return nil, err
	}
	return &Profile{Name: name, File: filepath.Join(dir, name+profileSuffix), Properties: map[string]string{}}, nil
}

// LoadProfile reads a profile. If there is none, the error matches fs.ErrNotExist.
func LoadProfile(name string) (*Profile, error) {
	p, err := NewProfile(name)
	if err != nil {
		return nil, err
	}
	p.Properties, err = readProperties(p.File)
	if err != nil {
		return nil, p.explainMissing(err)
	}
	return p, nil
}

func (p *Profile) explainMissing(err error) error {
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	names, _ := ProfileNames() // without them there is no suggestion
	return NotFound("profile", p.Name, names, "see 'ottla profiles list'", err)
}

// ProfileNames returns the names of all profiles, sorted.
func ProfileNames() (names []string, err error) {
	dir, err := profileDir()
	if err != nil {
		return nil, err
	}
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), profileSuffix); ok && profileName().MatchString(name) {
			names = append(names, name)
		}
	}
	return names, err
}

// CurrentProfile returns the name of the current profile, or "". A user without a usable home directory has none.
func CurrentProfile() (string, error) {
	dir, err := profileDir()
	if err != nil {
		return "", nil
	}
	file := filepath.Join(dir, currentFile)
	if _, err := os.Stat(file); err != nil {
		return "", nil
	}
	return text.ReadValue(file)
}

// SetCurrentProfile makes a profile the current one. With "" none is.
func SetCurrentProfile(name string) error {
	dir, err := profileDir()
	if err != nil {
		return err
	}
	return writePrivate(filepath.Join(dir, currentFile), []byte(name+"\n"))
}

// Save writes the profile's file. The comments and the order of an existing file stay.
func (p *Profile) Save() error {
	var content []byte
	unwritten := maps.Clone(p.Properties)
	write := func(key string) {
		if value, ok := unwritten[key]; ok {
			content = fmt.Appendf(content, "%s=%s\n", escapeProperty(key, true), escapeProperty(value, false))
			delete(unwritten, key)
		}
	}
	old, _ := text.ReadFile(p.File) // a new profile has no file
	entry := ""
	for line := range strings.Lines(string(old)) {
		line = strings.TrimRight(line, "\r\n")
		if entry == "" && commentLine().MatchString(line) {
			content = append(content, line+"\n"...)
			continue
		}
		entry += line + "\n"
		if backslashes := len(line) - len(strings.TrimRight(line, `\`)); backslashes%2 == 0 { // the entry ends here
			keys, _ := client.ReadProperties(strings.NewReader(entry)) // otherwise the key is written below
			for key := range keys {
				write(key)
			}
			entry = ""
		}
	}
	for _, key := range slices.Sorted(maps.Keys(unwritten)) {
		write(key)
	}
	return writePrivate(p.File, content)
}

var commentLine = lazy.Regexp(`^\s*([#!]|$)`)

// Delete removes the profile's file. It is no longer the current profile afterwards.
func (p *Profile) Delete() error {
	if current, _ := CurrentProfile(); current == p.Name { // an unreadable name is not this one
		if err := SetCurrentProfile(""); err != nil {
			return err
		}
	}
	_ = os.Remove(p.brokersFile()) // there may be none, and it holds no secret
	return p.explainMissing(os.Remove(p.File))
}

// warnIfPublic warns if other users can read the file. Windows has no such mode bits. p may be nil.
func (p *Profile) warnIfPublic(io Streams) {
	if p == nil || runtime.GOOS == "windows" {
		return
	}
	if info, err := os.Stat(p.File); err == nil && info.Mode().Perm()&0o077 != 0 {
		io.Notef("profile %s is not private, and may hold secrets: run chmod 600 %s",
			p.Name, ShellWord(p.File))
	}
}

// checkOwnsTokenCommand returns an error if other users could have chosen the program that the profile runs.
func (p *Profile) checkOwnsTokenCommand() error {
	if p.Properties[TokenCommandKey] == "" || runtime.GOOS == "windows" {
		return nil
	}
	info, err := os.Stat(p.File)
	if err == nil && info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("profile %s has a token command, and other users can change it: check the file, and run chmod 600 %s",
			p.Name, ShellWord(p.File))
	}
	return err
}

// writePrivate replaces a file in one step. The new file has the mode 0600 from the start.
func writePrivate(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // the first error matters
	}
	return err
}

// escapeProperty writes a key or a value in ASCII, so that Java's tools can read the file, too.
func escapeProperty(s string, isKey bool) string {
	var b strings.Builder
	for i, unit := range utf16.Encode([]rune(s)) {
		switch r := rune(unit); {
		case r == '\n':
			b.WriteString(`\n`)
		case r < ' ' || r > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		case r == '\\', r == ' ' && i == 0, isKey && strings.ContainsRune(" =:#!", r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
