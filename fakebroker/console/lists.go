package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// The most rows in a table, in the sidebar and in search results. So no page grows with the cluster.
const (
	tableRows = 100
	railRows  = 7
	foundRows = 8
)

// part is the section of a list that a page shows.
type part[T any] struct {
	Rows            []T
	From, To, Total int    // From counts from 1
	Before, After   string // URLs of the previous and the next part; may be empty
}

// More returns the number of rows that are left out.
func (p part[T]) More() int { return p.Total - len(p.Rows) }

// paged returns the rows that the query parameter "page" selects.
func paged[T any](v *view, all []T) part[T] {
	n, _ := strconv.Atoi(v.Query.Get("page"))
	n = max(1, min(n, (len(all)+tableRows-1)/tableRows))
	p := part[T]{From: (n-1)*tableRows + 1, To: min(n*tableRows, len(all)), Total: len(all)}
	p.Rows = all[p.From-1 : p.To]
	if n > 1 {
		p.Before = v.With("page", strconv.Itoa(n-1))
	}
	if p.To < len(all) {
		p.After = v.With("page", strconv.Itoa(n+1))
	}
	return p
}

func first[T any](all []T, n int) part[T] {
	return part[T]{Rows: all[:min(n, len(all))], Total: len(all)}
}

// rail returns the rows of a list in the sidebar: the one that the page is about, and those that compare puts first.
// They keep the order of the list, so that they do not move while figures change.
func rail[T any](v *view, section string, all []T, name func(T) string, compare func(a, b T) int) part[T] {
	rank := func(row T) int {
		if v.Is(section, name(row)) {
			return 0
		}
		return 1
	}
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(rank(all[i])-rank(all[j]), compare(all[i], all[j]), i-j) })

	p := part[T]{Total: len(all)}
	for _, i := range slices.Sorted(slices.Values(first(order, railRows).Rows)) {
		p.Rows = append(p.Rows, all[i])
	}
	return p
}

// Is reports whether the page is about this topic, group or subject.
func (v *view) Is(section, name string) bool { return v.Section == section && v.Name == name }

// matching returns the rows whose name contains the query parameter "q". The parameter "sort" may name one of figures;
// the rows are then sorted by it, the largest first.
func matching[T any](v *view, all []T, name func(T) string, figures map[string]func(T) float64) []T {
	rows, wanted := []T{}, strings.ToLower(strings.TrimSpace(v.Query.Get("q")))
	for _, row := range all {
		if strings.Contains(strings.ToLower(name(row)), wanted) {
			rows = append(rows, row)
		}
	}
	if figure := figures[v.Query.Get("sort")]; figure != nil {
		slices.SortStableFunc(rows, func(a, b T) int { return cmp.Compare(figure(b), figure(a)) })
	}
	return rows
}

func topicName(t *watch.Topic) string   { return t.Name }
func groupName(g *watch.Group) string   { return g.ID }
func subjectName(s seam.Version) string { return s.Subject }

// byOwner splits the topics into those of applications and internal ones.
func (v *view) byOwner() (own, internal []*watch.Topic) {
	for _, t := range v.Topics {
		if t.Internal() {
			internal = append(internal, t)
		} else {
			own = append(own, t)
		}
	}
	return own, internal
}

// topicRow is a row of the list of topics.
type topicRow struct {
	*watch.Topic
	Bytes int64 `json:"bytes"` // on disk, of all replicas; -1 if unknown
}

func (t topicRow) name() string { return t.Name }

func (v *view) topics() []topicRow {
	var rows []topicRow
	for _, t := range slices.Concat(v.byOwner()) {
		rows = append(rows, topicRow{t, v.SizeOf(t)})
	}
	return matching(v, rows, topicRow.name, map[string]func(topicRow) float64{
		"records": func(t topicRow) float64 { return float64(t.Records) },
		"size":    func(t topicRow) float64 { return float64(t.Bytes) },
		"rate":    func(t topicRow) float64 { return t.Rate },
		"health":  func(t topicRow) float64 { return 1e6*float64(t.Offline) + float64(t.Lacking) },
	})
}

func (v *view) groups() []*watch.Group {
	return matching(v, v.Groups, groupName, map[string]func(*watch.Group) float64{
		"lag":    func(g *watch.Group) float64 { return float64(g.Records) },
		"behind": func(g *watch.Group) float64 { return g.Seconds },
	})
}

func (v *view) subjects() []seam.Version { return matching(v, v.Subjects, subjectName, nil) }

func (v *view) TopicTable() part[topicRow]       { return paged(v, v.topics()) }
func (v *view) GroupTable() part[*watch.Group]   { return paged(v, v.groups()) }
func (v *view) SubjectTable() part[seam.Version] { return paged(v, v.subjects()) }
func (v *view) BrokerRail() part[broker]         { return first(v.BrokerTable(), railRows) }

func (v *view) TopicRail() part[*watch.Topic] {
	own, _ := v.byOwner()
	return rail(v, "topics", own, topicName, func(a, b *watch.Topic) int {
		return cmp.Or(cmp.Compare(b.Offline, a.Offline), cmp.Compare(b.Rate, a.Rate), cmp.Compare(b.Records, a.Records))
	})
}

func (v *view) GroupRail() part[*watch.Group] {
	return rail(v, "groups", v.Groups, groupName, func(a, b *watch.Group) int {
		return cmp.Or(min(1, len(b.Members))-min(1, len(a.Members)), cmp.Compare(b.Seconds, a.Seconds))
	})
}

func (v *view) SubjectRail() part[seam.Version] {
	return rail(v, "schemas", v.Subjects, subjectName, func(_, _ seam.Version) int { return 0 })
}

// hit is a result of the search.
type hit struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	Link string `json:"link"`
}

func (v *view) find() (any, error) {
	all := append([]hit{}, slices.Concat(hits(v, "topic", v.topics(), topicRow.name), hits(v, "group", v.groups(), groupName),
		hits(v, "schema", v.subjects(), subjectName))...)
	return all, nil
}

// hits returns the shortest names, which are the best matches.
func hits[T any](v *view, kind string, rows []T, name func(T) string) (all []hit) {
	slices.SortStableFunc(rows, func(a, b T) int { return len(name(a)) - len(name(b)) })
	p := first(rows, foundRows)
	for _, row := range p.Rows {
		all = append(all, hit{kind, name(row), link(kind+"s", name(row))})
	}
	if p.More() > 0 {
		all = append(all, hit{"list", "All " + count(p.Total, kind), address("/"+kind+"s", v.Query)})
	}
	return all
}

// heading is the link above a column, which sorts the list by it.
type heading struct{ Link, Label string }

// SortBy returns the heading for a value of the parameter "sort". The empty one sorts by name.
func (v *view) SortBy(key, label string) heading {
	if key != "" && key == v.Query.Get("sort") {
		label += " ↓"
	}
	return heading{v.With("sort", key, "page", ""), label}
}
