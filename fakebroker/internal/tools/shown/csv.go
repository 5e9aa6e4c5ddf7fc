package shown

import "strings"

// Cell returns a name as a cell of a CSV file. A name that a spreadsheet would run as a formula gets an apostrophe in
// front, which FromCell removes.
func Cell(name string) string {
	if isFormula(name) {
		name = "'" + name
	}
	// Other locales split a row at semicolons or tabs, and readers take a row that begins with # for a comment.
	if strings.ContainsAny(name, ",;|\t\"\r\n#") || strings.TrimSpace(name) != name {
		return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	return name
}

// FromCell returns the name in a cell, after a CSV reader has removed the quotes.
func FromCell(cell string) string {
	if isFormula(cell) {
		return strings.TrimPrefix(cell, "'")
	}
	return cell
}

// isFormula looks past apostrophes, so that a name with its own apostrophe gets one more, and reads back unchanged.
// Some spreadsheets also take the full-width signs.
func isFormula(s string) bool {
	return strings.IndexAny(strings.TrimSpace(strings.TrimLeft(s, "'")), "=+-@＝＋－＠") == 0
}
