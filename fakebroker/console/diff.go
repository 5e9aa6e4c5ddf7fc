package console

import "strings"

// diffRow is a line of two texts side by side.
type diffRow struct {
	Left, Right diffLine
	Changed     bool
}

type diffLine struct {
	Number int // from 1; 0 if this side has no line here
	Text   string
}

// maxDiff limits the cells of the table that finds common lines. Above it, all lines between the common start and the
// common end count as changed.
const maxDiff = 4 << 20

// diff sets two texts side by side, along their longest common subsequence of lines. A comma at the end of a line is no difference.
func diff(left, right string) (rows []diffRow) {
	a, b := strings.Split(left, "\n"), strings.Split(right, "\n")
	i, j := 0, 0
	for _, pair := range append(common(a, b), [2]int{len(a), len(b)}) {
		for i < pair[0] || j < pair[1] {
			row := diffRow{Changed: true}
			if i < pair[0] {
				row.Left, i = diffLine{i + 1, a[i]}, i+1
			}
			if j < pair[1] {
				row.Right, j = diffLine{j + 1, b[j]}, j+1
			}
			rows = append(rows, row)
		}
		if i < len(a) {
			rows = append(rows, diffRow{Left: diffLine{i + 1, a[i]}, Right: diffLine{j + 1, b[j]}})
			i++
			j++
		}
	}
	return rows
}

// common returns the index pairs of the lines that both texts have.
func common(a, b []string) (pairs [][2]int) {
	equal := func(i, j int) bool { return strings.TrimSuffix(a[i], ",") == strings.TrimSuffix(b[j], ",") }
	start := 0
	n := len(a)
	m := len(b)
	for ; start < min(n, m) && equal(start, start); start++ {
		pairs = append(pairs, [2]int{start, start})
	}
	for min(n, m) > start && equal(n-1, m-1) {
		n, m = n-1, m-1
	}
	if width := m - start + 1; n-start < maxDiff/width {
		table := make([]uint16, (n-start+1)*width)
		longest := func(i, j int) *uint16 { return &table[(i-start)*width+j-start] } // length for a[i:n] and b[j:m]
		for i := n - 1; i >= start; i-- {
			for j := m - 1; j >= start; j-- {
				*longest(i, j) = max(*longest(i+1, j), *longest(i, j+1))
				if equal(i, j) {
					*longest(i, j) = *longest(i+1, j+1) + 1
				}
			}
		}
		for i, j := start, start; i < n && j < m; {
			switch {
			case equal(i, j):
				pairs = append(pairs, [2]int{i, j})
				i++
				j++
			case *longest(i+1, j) >= *longest(i, j+1):
				i++
			default:
				j++
			}
		}
	}
	for ; n < len(a); n, m = n+1, m+1 {
		pairs = append(pairs, [2]int{n, m})
	}
	return pairs
}
