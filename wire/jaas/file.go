package jaas

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/text"
)

// ReadFile reads a JAAS file, which a Java program names with -Djava.security.auth.login.config:
//
//	KafkaServer {
//	  LoginModuleClass required name="value" ... ;
//	};
//
// It returns the entries of each section, in the form of sasl.jaas.config. Entries of a section with the same module
// become one, and the first value of an option wins. The entries hold passwords. Errors have line numbers and no text.
func ReadFile(name string) (sections map[string][]string, err error) {
	data, err := text.ReadFile(name)
	if err != nil {
		return nil, err
	}
	sections, err = parseFile(string(data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return sections, nil
}

func parseFile(source string) (map[string][]string, error) {
	atLine := func(offset int, err error) error {
		return fmt.Errorf("line %d: %w", 1+strings.Count(source[:offset], "\n"), err)
	}
	tokens, offset, err := tokenize(source)
	if err != nil {
		return nil, atLine(offset, err)
	}
	for _, t := range tokens { // comments may be in any encoding
		if err := text.CheckLine([]byte(t.text)); err != nil {
			return nil, fmt.Errorf("line %d %w", 1+strings.Count(source[:t.offset], "\n"), err)
		}
	}
	sections := make(map[string][]string)
	for len(tokens) > 0 {
		name := tokens[0]
		end := slices.IndexFunc(tokens, func(t token) bool { return t.sign == '}' })
		switch _, twice := sections[name.text]; {
		case len(tokens) < 2 || name.sign != 0 || tokens[1].sign != '{':
			return nil, atLine(name.offset, errors.New("expected a section, such as KafkaClient { ... };"))
		case end < 0:
			return nil, atLine(name.offset, errors.New("the section has no closing }"))
		case twice:
			return nil, atLine(name.offset, errors.New("an earlier section has the same name"))
		}
		sections[name.text], offset, err = parseSection(tokens[2:end])
		if err != nil {
			return nil, atLine(offset, fmt.Errorf("the entry %w", err))
		}
		tokens = tokens[end+1:]
		if len(tokens) > 0 && tokens[0].sign == ';' {
			tokens = tokens[1:]
		}
	}
	return sections, nil
}

// parseSection reads the tokens between the braces. After an error, offset is where the entry begins.
func parseSection(tokens []token) (entries []string, offset int, err error) {
	var modules []string
	merged := make(map[string]map[string]string)
	for len(tokens) > 0 {
		module, options, rest, err := parseEntry(tokens)
		if err != nil {
			return nil, tokens[0].offset, err
		}
		tokens = rest
		if merged[module] == nil {
			modules, merged[module] = append(modules, module), make(map[string]string)
		}
		for name, value := range options {
			if _, earlier := merged[module][name]; !earlier {
				merged[module][name] = expandHome(value)
			}
		}
	}
	for _, module := range modules {
		entries = append(entries, format(module, merged[module]))
	}
	return entries, 0, nil
}

// expandHome replaces ${user.home}, the one system property of Java that JAAS files commonly use.
func expandHome(value string) string {
	if home, err := os.UserHomeDir(); err == nil {
		return strings.ReplaceAll(value, "${user.home}", home)
	}
	return value
}

var quoteEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)

// format writes an entry that Parse reads back.
func format(module string, options map[string]string) string {
	quote := func(s string) string { return `"` + quoteEscapes.Replace(s) + `"` }
	words := []string{quote(module), "required"}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		words = append(words, quote(name)+"="+quote(options[name]))
	}
	return strings.Join(words, " ") + ";"
}

// SystemProperty returns the value of -Dname=value in the options of a JVM, such as those in KAFKA_OPTS. The last one
// wins. It is empty if there is none.
func SystemProperty(options, name string) string {
	var value string
	var word strings.Builder
	var quote rune
	for _, r := range options + " " {
		switch {
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote == 0 && r <= ' ':
			if v, ok := strings.CutPrefix(word.String(), "-D"+name+"="); ok {
				value = strings.TrimPrefix(v, "=") // in Java, == also turns off the default files
			}
			word.Reset()
		default:
			word.WriteRune(r)
		}
	}
	return value
}
