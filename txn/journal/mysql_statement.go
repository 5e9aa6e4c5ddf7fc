package journal

import (
	"regexp"
	"strings"
)

// effect says whether a statement that succeeds leaves its transaction open. The driver does not show the server's flag
// for that, and to ask after each statement would double the round trips.
type effect uint8

const (
	keeps   effect = iota // stored functions and triggers cannot end a transaction
	mayEnd                // as a procedure can, or anything that is not known to be harmless
	commits               // implicitly, even if it fails
)

// statementStart finds the first words after plain comments. The server runs a comment such as /*! */ or /*M! */.
var statementStart = regexp.MustCompile(`^(?:\s|\(|(?:--\s|#).*|/\*[^!M](?s:.*?)\*/)*(\w+)\s*(\w*)\s*(\w*)\s*(\w*)`)

func effectOf(statement string) effect {
	words := statementStart.FindStringSubmatch(statement)
	if words == nil {
		return mayEnd
	}
	has := func(i int, word string) bool { return strings.EqualFold(words[i], word) }
	e := mayEnd
	switch strings.ToUpper(words[1]) {
	case "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "SAVEPOINT", "RELEASE":
		e = keeps
	case "ROLLBACK":
		if has(2, "TO") || has(3, "TO") {
			return keeps // it would remove a mark
		}
	case "CREATE", "DROP":
		if !has(2, "TEMPORARY") && !has(4, "TEMPORARY") && !has(2, "PREPARE") {
			return commits
		}
	case "ALTER", "TRUNCATE", "RENAME", "LOCK", "GRANT", "REVOKE", "OPTIMIZE", "COMMIT", "START":
		return commits
	}
	if strings.Contains(strings.TrimRight(statement, "; \t\r\n"), ";") { // with multiStatements, another may follow
		return mayEnd
	}
	return e
}
