//go:build explore

package sdk

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// tables are the journal's tables for one name. They leave out the keys of rows, so the order across processes is not
// checked.
type tables struct {
	name      row
	number    int64
	members   map[int64]member
	rows      []journalRow // by n
	positions map[string]position
}

type member struct {
	generation, expires int64
	holder              string
}

type journalRow struct {
	member, n int64
	records   []byte
	created   time.Time
}

type position struct {
	incarnation string
	next        int64
}

func newTables() tables { return tables{members: map[int64]member{}, positions: map[string]position{}} }

func (t tables) clone() *tables {
	t.members, t.rows, t.positions = maps.Clone(t.members), slices.Clone(t.rows), maps.Clone(t.positions)
	return &t
}

// statement does what the statements with a prefix do. A statement that changes the tables returns a row for each
// change.
type statement struct {
	prefix string
	run    func(t *tables, query string, args row) []row
}

var statements = []statement{
	{"SELECT count(*) < 2 FROM sqlite_master", func(*tables, string, row) []row { return []row{{false}} }},
	{"INSERT INTO ottla_journal_name ", func(t *tables, _ string, a row) []row {
		return change(t.name == nil, func() { t.name = a[1:] })
	}},
	{"SELECT cluster, mark ", func(t *tables, _ string, _ row) []row { return []row{t.name} }},
	{"SELECT number, generation, holder, ", func(t *tables, _ string, _ row) (all []row) {
		for _, n := range slices.Sorted(maps.Keys(t.members)) {
			m := t.members[n]
			all = append(all, row{n, m.generation, m.holder, m.expires == 0, m.expires < time.Now().UnixMilli()})
		}
		return all
	}},
	{"INSERT INTO ottla_journal_member ", func(t *tables, q string, a row) []row {
		return change(t.is(a[1], int64(0)), func() { t.members[a[1].(int64)] = member{1, expiry(q), a[3].(string)} })
	}},
	{"UPDATE ottla_journal_member SET generation ", func(t *tables, q string, a row) []row {
		return change(t.is(a[2], a[3]), func() {
			t.members[a[2].(int64)] = member{a[3].(int64) + 1, expiry(q), a[0].(string)}
		})
	}},
	{"UPDATE ottla_journal_member SET expires ", func(t *tables, q string, a row) []row {
		m := t.members[a[1].(int64)]
		return change(t.is(a[1], a[2]), func() { t.members[a[1].(int64)] = member{m.generation, expiry(q), m.holder} })
	}},
	{"SELECT count(*) = 1 FROM ottla_journal_member ", func(t *tables, _ string, a row) []row {
		return []row{{t.is(a[1], a[2])}}
	}},
	{"SELECT COALESCE(max((", func(t *tables, _ string, _ row) []row { // this database never goes back
		return []row{{t.number, t.number}}
	}},
	{"UPDATE ottla_journal_number SET n = $1", func(t *tables, _ string, a row) []row {
		return change(true, func() { t.number = a[0].(int64) })
	}},
	{"UPDATE ottla_journal_number ", func(t *tables, _ string, a row) []row {
		if len(a) > 0 && !t.is(a[1], a[2]) {
			return nil
		}
		t.number++
		return []row{{t.number}}
	}},
	{"INSERT INTO ottla_journal (name, member, n, part, key, created, records)", func(t *tables, _ string, a row) []row {
		return change(a[3] == int64(1), func() {
			t.rows = append(t.rows, journalRow{a[1].(int64), a[2].(int64), slices.Clone(a[5].([]byte)), time.Now()})
		})
	}},
	{"INSERT INTO ottla_journal (name, member, n, part, key, created) ", func(t *tables, _ string, a row) []row {
		there := slices.ContainsFunc(t.rows, func(r journalRow) bool { return r.n == a[2] })
		return change(!there, func() {}) // the journal rolls this insert back
	}},
	{"SELECT number, (SELECT max(n) ", func(*tables, string, row) []row { return nil }},
	{"SELECT j.n, o.member, ", func(*tables, string, row) []row { return nil }},
	{"SELECT n, records ", func(t *tables, _ string, a row) (all []row) {
		for _, r := range t.rows {
			if r.member == a[1] && r.n > a[2].(int64) && r.n <= a[3].(int64) && int64(len(all)) < a[4].(int64) {
				all = append(all, row{r.n, r.records})
			}
		}
		return all
	}},
	{"SELECT COALESCE(min(n), 0) ", func(t *tables, _ string, a row) []row {
		if i := slices.IndexFunc(t.rows, func(r journalRow) bool { return r.member == a[1] }); i >= 0 {
			return []row{{t.rows[i].n}}
		}
		return []row{{int64(0)}}
	}},
	{"SELECT member, count(*), ", func(t *tables, _ string, _ row) (all []row) {
		for _, r := range t.rows {
			if i := slices.IndexFunc(all, func(of row) bool { return of[0] == r.member }); i >= 0 {
				all[i][1] = all[i][1].(int64) + 1
			} else {
				all = append(all, row{r.member, int64(1), time.Since(r.created).Milliseconds()})
			}
		}
		return all
	}},
	{"DELETE FROM ottla_journal WHERE ", func(t *tables, _ string, a row) []row {
		return change(true, func() {
			t.rows = slices.DeleteFunc(t.rows, func(r journalRow) bool { return r.member == a[1] && r.n <= a[2].(int64) })
		})
	}},
	{"SELECT COALESCE(min(part), -1) ", func(*tables, string, row) []row { return []row{{false}} }}, // no old rows
	{"INSERT INTO ottla_journal_position (", func(t *tables, _ string, a row) []row {
		key := fmt.Sprint(a[1], " owner")
		return change(t.positions[key].incarnation == "", func() { t.positions[key] = position{incarnation: a[2].(string)} })
	}},
	{"SELECT incarnation FROM ottla_journal_position ", func(t *tables, _ string, a row) []row {
		return []row{{t.positions[fmt.Sprint(a[1], " owner")].incarnation}}
	}},
	{"INSERT INTO ottla_journal_position AS p ", func(t *tables, _ string, a row) []row {
		key := fmt.Sprint(a[1], " ", a[2])
		at := t.positions[key]
		to := position{cmp.Or(a[3].(string), at.incarnation), a[4].(int64)}
		return change(at.next < to.next || at.incarnation != to.incarnation && at.incarnation != "", func() {
			t.positions[key] = to
		})
	}},
	{"UPDATE ottla_journal_position SET next ", func(t *tables, _ string, a row) []row {
		at, ok := t.ownPosition(a)
		to := position{cmp.Or(a[3].(string), at.incarnation), a[4].(int64)}
		return change(ok && at.next >= a[5].(int64) && at.next < to.next, func() {
			t.positions[fmt.Sprint(a[1], " ", a[2])] = to
		})
	}},
	{"SELECT next FROM ottla_journal_position ", func(t *tables, _ string, a row) []row {
		if at, ok := t.ownPosition(a); ok {
			return []row{{at.next}}
		}
		return nil
	}},
}

// ownPosition returns the position that the arguments name, unless it is of another topic with that name.
func (t *tables) ownPosition(a row) (position, bool) {
	at, ok := t.positions[fmt.Sprint(a[1], " ", a[2])]
	incarnation := a[3].(string)
	isSameTopic := incarnation == "" || at.incarnation == "" || at.incarnation == incarnation
	return at, ok && isSameTopic
}

func (t *tables) is(number, generation any) bool {
	return t.members[number.(int64)].generation == generation
}

func change(applies bool, apply func()) []row {
	if !applies {
		return nil
	}
	apply()
	return []row{{}}
}

var expires = regexp.MustCompile(`(INTEGER\) \+|expires =) (\d+)`)

// expiry reads the end of a lease from a statement: a time from now, or a fixed one.
func expiry(query string) int64 {
	match := expires.FindStringSubmatch(query)
	millis, _ := strconv.ParseInt(match[2], 10, 64)
	if match[1] != "expires =" {
		millis += time.Now().UnixMilli()
	}
	return millis
}
