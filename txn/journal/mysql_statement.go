package journal

import "strings"

// effect says what a statement that succeeds does to its transaction. The driver does not show the server's flag for an
// open transaction, and that would come too late anyway: nothing undoes a commit.
type effect uint8

const (
	keeps      effect = iota // stored functions and triggers cannot end a transaction
	savepoints               // it keeps the transaction, but sets or removes savepoints
	mayEnd                   // as DDL does and a procedure can; so does anything that is not known to be harmless
)

// effectOf takes several statements too, as with multiStatements.
func effectOf(text string) effect {
	s := scanner{text: text, escapes: true}
	if !strings.Contains(strings.TrimRight(text, "; \t\r\n"), ";") { // the usual case needs only the first words
		return effectOfOne(s.firstWords(), text)
	}
	worst, isClosed := s.worst()
	if !isClosed { // the server may have NO_BACKSLASH_ESCAPES
		plain, _ := scanner{text: text}.worst()
		worst = max(worst, plain)
	}
	return worst
}

// scanner divides SQL into words, comments, quoted text and statements, as the server does.
type scanner struct {
	text    string
	at      int
	escapes bool // a backslash in a string escapes the next byte
}

// worst returns the worst effect of the whole statements. isClosed is false if the text ends inside quotes.
func (s scanner) worst() (worst effect, isClosed bool) {
	for ; s.at < len(s.text); s.at++ {
		s.skipBlanks()
		if s.at == len(s.text) || s.text[s.at] == ';' {
			continue
		}
		start := s.at
		words := s.firstWords()
		if !s.skipStatement() {
			return worst, false
		}
		worst = max(worst, effectOfOne(words, s.text[start:s.at]))
	}
	return worst, true
}

// firstWords stops at anything that is no word, such as a quoted name.
func (s *scanner) firstWords() (words [4]string) {
	for s.skipBlanks(); strings.HasPrefix(s.text[s.at:], "("); s.skipBlanks() {
		s.at++
	}
	for n := range words {
		start := s.at
		for s.at < len(s.text) && isWordByte(s.text[s.at]) {
			s.at++
		}
		words[n] = s.text[start:s.at]
		s.skipBlanks()
	}
	return words
}

func isWordByte(c byte) bool {
	isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
	isDigit := '0' <= c && c <= '9'
	return isLetter || isDigit || c == '_'
}

// skipBlanks skips white space and comments.
func (s *scanner) skipBlanks() {
	for s.at < len(s.text) {
		if s.text[s.at] <= ' ' {
			s.at++
		} else if !s.skipComment() {
			return
		}
	}
}

// skipComment reports whether a comment was next. /*! */ and /*M! */ are none, because the server runs their text.
func (s *scanner) skipComment() bool {
	switch rest := s.text[s.at:]; {
	case rest[0] == '#', strings.HasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' '):
		_, rest, _ = strings.Cut(rest, "\n")
		s.at = len(s.text) - len(rest)
	case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*!") && !strings.HasPrefix(rest, "/*M!"):
		_, rest, _ = strings.Cut(rest[2:], "*/")
		s.at = len(s.text) - len(rest)
	default:
		return false
	}
	return true
}

// skipStatement moves to the semicolon that ends the statement, or to the end of the text.
func (s *scanner) skipStatement() (isClosed bool) {
	for {
		text, i := s.text, s.at
		for i < len(text) && !isSyntax[text[i]] {
			i++
		}
		s.at = i
		switch {
		case i == len(text) || text[i] == ';':
			return true
		case text[i] == '\'' || text[i] == '"' || text[i] == '`':
			if !s.skipQuoted() {
				return false
			}
		case !s.skipComment():
			s.at++
		}
	}
}

var isSyntax = [256]bool{';': true, '\'': true, '"': true, '`': true, '#': true, '-': true, '/': true}

// skipQuoted reads a doubled quote as two texts, which end at the same place.
func (s *scanner) skipQuoted() (isClosed bool) {
	quote := s.text[s.at]
	for i := s.at + 1; i < len(s.text); i++ {
		if c := s.text[i]; c == quote {
			s.at = i + 1
			return true
		} else if c == '\\' && s.escapes && quote != '`' {
			i++
		}
	}
	return false
}

func effectOfOne(words [4]string, statement string) effect {
	has := func(n int, word string) bool { return strings.EqualFold(words[n-1], word) }
	isHarmless := false
	switch strings.ToUpper(words[0]) {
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
		isHarmless = has(2, "TEMPORARY") || (has(2, "OR") && has(4, "TEMPORARY"))
	case "LOAD":
		isHarmless = has(2, "DATA") || has(2, "XML")
	case "SET":
		isOther := has(2, "PASSWORD") || has(2, "STATEMENT") || has(2, "DEFAULT")
		isHarmless = !isOther && !namesAutocommit(statement)
	}
	if isHarmless {
		return keeps
	}
	return mayEnd
}

// namesAutocommit also looks into quotes, since a name may have them. It copies nothing of a long statement.
func namesAutocommit(statement string) bool {
	const name = "autocommit"
	for i := range len(statement) - len(name) + 1 {
		if statement[i]|0x20 == 'a' && statement[i+1]|0x20 == 'u' && strings.EqualFold(statement[i:i+len(name)], name) {
			return true
		}
	}
	return false
}
