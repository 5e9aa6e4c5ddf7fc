package rawjson

import "bytes"

// Compact returns valid JSON without the blanks between its values, as json.Compact writes it. If it has none, the
// result is json itself.
func Compact(json []byte) []byte {
	var out []byte
	copied := 0
	for i := 0; i < len(json); i++ {
		switch c := json[i]; {
		case c == '"':
			i = closingQuote(json, i)
		case c <= ' ':
			if out == nil {
				out = make([]byte, 0, len(json))
			}
			out, copied = append(out, json[copied:i]...), i+1
		}
	}
	if out == nil {
		return json
	}
	return append(out, json[copied:]...)
}

// closingQuote returns where the string ends that begins at open.
func closingQuote(json []byte, open int) int {
	for at := open; ; {
		ahead := bytes.IndexByte(json[at+1:], '"')
		if ahead < 0 {
			return len(json)
		}
		at += 1 + ahead
		backslashes := 0
		for json[at-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return at
		}
	}
}
