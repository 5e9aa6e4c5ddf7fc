package serve

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/wire/text"
)

// userFlag is a user, and the line of --sasl that names it.
type userFlag struct {
	name, Password string
	mechanism      string // empty for all
	line           string
}

// first returns the first user. It has no name if there is none.
func (s *Security) first() userFlag {
	if len(s.accounts) == 0 {
		return userFlag{}
	}
	return s.accounts[0]
}

// Users reads the values of --sasl, and collects the mechanisms. No error quotes a line.
func (s *Security) Users() (all []userFlag, err error) {
	passwords, mechanisms := map[string]string{}, map[string]bool{}
	for _, value := range s.Sasl {
		users, err := readUsers(value)
		if err != nil {
			return nil, err
		}
		for _, u := range users {
			if other, twice := passwords[u.name]; twice && other != u.Password {
				return nil, fmt.Errorf("--sasl: the user %s has two passwords: remove one of the lines",
					text.Escape(u.name))
			}
			passwords[u.name], mechanisms[u.mechanism] = u.Password, true
		}
		all = append(all, users...)
	}
	for _, m := range saslMechanisms {
		if mechanisms[m] || mechanisms[""] {
			s.mechanisms = append(s.mechanisms, m)
		}
	}
	s.accounts = all
	return all, nil
}

// commentLine matches the ways in which people comment out a line. None of them may leave a user that can log in.
var commentLine = lazy.Regexp(`^(#|//|;|!)`)

// readUsers reads one value of --sasl: lines of USER:PASSWORD[:MECHANISM], or @FILE with such lines.
func readUsers(value string) (users []userFlag, err error) {
	from := "--sasl"
	file, inFile := strings.CutPrefix(value, "@")
	if inFile {
		data, err := text.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("--sasl @%s: %w", file, err)
		}
		value, from = string(data), "--sasl @"+file
	}
	number := 0
	for line := range strings.Lines(value) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || commentLine().MatchString(line) {
			continue
		}
		name, password, _ := strings.Cut(line, ":")
		u := userFlag{name: strings.TrimSpace(name), Password: password, line: line}
		if i := strings.LastIndexByte(password, ':'); i >= 0 {
			if m := strings.ToUpper(strings.TrimSpace(password[i+1:])); slices.Contains(saslMechanisms, m) {
				u.Password, u.mechanism = password[:i], m
			}
		}
		switch {
		case u.name == "" || u.Password == "":
			return nil, fmt.Errorf("%s: expected USER:PASSWORD, such as ann:secret, in line %d", from, number)
		case !utf8.ValidString(line):
			return nil, fmt.Errorf("%s: line %d is not UTF-8, which clients send: save it as UTF-8", from, number)
		}
		users = append(users, u)
	}
	if users == nil && (inFile || strings.TrimSpace(value) != "") { // otherwise the broker would be open to everybody
		return nil, fmt.Errorf("%s: the file is empty, or has only comments: write a line USER:PASSWORD for each user",
			from)
	}
	return users, nil
}

// likeMechanism matches a mistyped mechanism: a word in capitals, or one that begins like the name of a mechanism.
var likeMechanism = lazy.Regexp(`^[A-Z]{4,}[A-Z0-9_-]*$|(?i:^(scram|sha|plain|gssapi|oauth)[\w -]*$)`)

// WarnOfMechanisms warns of passwords that seem to include something else: a mistyped mechanism, a blank or a comment.
// They may be meant so, and are used as they are. It does not print them.
func (s *Security) WarnOfMechanisms(w io.Writer) {
	for _, u := range s.accounts {
		name := text.Escape(u.name)
		if strings.TrimSpace(u.Password) != u.Password || strings.Contains(u.Password, " #") {
			fmt.Fprintf(w, "ottla: --sasl: the password of %s includes an outer blank or a #: "+
				"all text after the colon counts\n", name)
		}
		i := strings.LastIndexByte(u.Password, ':')
		if i < 0 || u.mechanism != "" {
			continue
		}
		if tail := u.Password[i+1:]; likeMechanism().MatchString(tail) ||
			cli.Nearest(strings.ToUpper(tail), saslMechanisms) != "" {
			fmt.Fprintf(w, "ottla: --sasl: the password of %s includes its last colon and what follows, "+
				"for that is no mechanism: there are %s\n",
				name, strings.Join(saslMechanisms, ", "))
		}
	}
}
