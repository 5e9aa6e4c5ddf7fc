package journal

import (
	"regexp"
	"strings"
)

// effect says what a statement that succeeds does to its transaction. The driver does not show the server's flag for an
// open transaction, and that would come too late anyway: nothing undoes a commit.
type effect uint8

const (
	keeps      effect = iota // stored functions and triggers cannot end a transaction
	savepoints               // it keeps the transaction, but sets or removes savepoints
	mayEnd                   // as DDL does and a procedure can; so does anything that is not known to be harmless
)

var (
	// inert matches quoted text and plain comments. The server runs a comment such as /*! */ or /*M! */.
	inert = regexp.MustCompile(`(?s)'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|` + "`[^`]*`" + `|(?:--\s|#)[^\n]*|/\*[^!M].*?\*/`)
	// firstWords skips such comments.
	firstWords = regexp.MustCompile(`^(?:\s|\(|(?:--\s|#).*\n|/\*[^!M](?s:.*?)\*/)*(\w+)\s*(\w*)\s*(\w*)\s*(\w*)`)
)

// effectOf takes several statements too, as with multiStatements.
func effectOf(text string) (worst effect) {
	if !strings.Contains(strings.TrimRight(text, "; \t\r\n"), ";") {
		return effectOfOne(text)
	}
	for statement := range strings.SplitSeq(inert.ReplaceAllString(text, " "), ";") {
		if strings.TrimSpace(statement) != "" {
			worst = max(worst, effectOfOne(statement))
		}
	}
	return worst
}

func effectOfOne(statement string) effect {
	words := firstWords.FindStringSubmatch(statement)
	if words == nil {
		return mayEnd
	}
	has := func(i int, word string) bool { return strings.EqualFold(words[i], word) }
	isHarmless := false
	switch strings.ToUpper(words[1]) {
	case "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "TABLE", "VALUES", "DO", "SHOW", "EXPLAIN", "DESCRIBE", "DESC",
		"GET", "SIGNAL", "USE", "KILL":
		return keeps
	case "SAVEPOINT", "RELEASE":
		return savepoints
	case "ROLLBACK":
		if has(2, "TO") || has(3, "TO") {
			return savepoints
		}
	case "CREATE", "DROP":
		isHarmless = has(2, "TEMPORARY") || has(4, "TEMPORARY")
	case "LOAD":
		isHarmless = has(2, "DATA") || has(2, "XML")
	case "SET":
		isOther := has(2, "PASSWORD") || has(2, "STATEMENT") || has(2, "DEFAULT")
		isHarmless = !isOther && !strings.Contains(strings.ToLower(statement), "autocommit")
	}
	if isHarmless {
		return keeps
	}
	return mayEnd
}
