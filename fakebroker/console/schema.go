package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
)

// subjectData is the page of a subject: two versions side by side, and the result of checking a typed schema.
type subjectData struct {
	Versions []int        `json:"versions"`
	Level    string       `json:"compatibility"`
	Left     seam.Version `json:"left"`
	Right    seam.Version `json:"right"`

	Topic        string `json:"-"` // the topic that the subject is named after, if it exists
	Draft        string `json:"-"`
	Checked      bool   `json:"-"`
	seam.Verdict `json:"-"`
}

func (d subjectData) Lines() []diffRow { return diff(tidy(d.Left), tidy(d.Right)) }

func (v *view) subject() (_ any, err error) {
	r := v.c.source.Registry
	if r == nil {
		return nil, errNoRegistry
	}
	d := subjectData{Level: v.level()}
	if err := r.Get(v.ctx(), &d.Versions, "", "subjects", v.Name, "versions"); err != nil {
		return nil, err
	}
	d.Right, err = r.Version(v.ctx(), v.Name, cmp.Or(v.Query.Get("version"), "latest"))
	if err != nil {
		return nil, err
	}
	before := d.Right.Version
	if i := slices.Index(d.Versions, before); i > 0 {
		before = d.Versions[i-1]
	}
	d.Left, err = r.Version(v.ctx(), v.Name, cmp.Or(v.Query.Get("against"), strconv.Itoa(before)))
	if err != nil {
		return nil, err
	}
	if topic := v.Name[:max(0, strings.LastIndexByte(v.Name, '-'))]; v.Topic(topic) != nil {
		d.Topic = topic
	}
	d.Draft, d.Checked = tidy(d.Right), v.q.Method == "POST"
	if d.Checked {
		d.Draft = v.form("schema")
		draft := serde.Schema{Type: serde.Type(d.Right.Kind()), Text: d.Draft}
		for _, ref := range d.Right.References {
			draft.References = append(draft.References, serde.Reference(ref))
		}
		d.Verdict, err = r.Check(v.ctx(), v.Name, draft)
	}
	return d, err
}

// level returns the compatibility level of the subject, or "" if the registry does not report it.
func (v *view) level() string {
	var config struct{ CompatibilityLevel string }
	if r := v.c.source.Registry; r.Get(v.ctx(), &config, "?defaultToGlobal=true", "config", v.Name) != nil {
		_ = r.Get(v.ctx(), &config, "", "config")
	}
	return config.CompatibilityLevel
}

// tidy formats a schema with each short JSON object or list on one line. A field then has one line, as people write it.
func tidy(schema seam.Version) string {
	const width = 72
	if schema.Kind() == "PROTOBUF" {
		return schema.Readable()
	}
	var lines []string
	var open []int
	for line := range strings.SplitSeq(schema.Readable(), "\n") {
		lines = append(lines, line)
		if strings.HasSuffix(line, "{") || strings.HasSuffix(line, "[") {
			open = append(open, len(lines)-1)
		}
		end := strings.TrimSpace(line)
		if len(open) < 2 || strings.IndexAny(end, "}]") != 0 {
			continue
		}
		start := open[len(open)-1]
		open = open[:len(open)-1]
		var inner []string
		for _, l := range lines[start+1 : max(start+1, len(lines)-1)] {
			inner = append(inner, strings.TrimSpace(l))
		}
		if joined := lines[start] + strings.Join(inner, " ") + end; len(joined) <= width {
			lines = append(lines[:start], joined)
		}
	}
	return strings.Join(lines, "\n")
}
