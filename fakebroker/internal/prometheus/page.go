// Package prometheus writes metrics as the text that Prometheus reads, version 0.0.4 of its format.
package prometheus

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ContentType is the HTTP content type of a Page.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// Page collects samples and writes them grouped by metric name.
type Page struct{ families map[string]*family }

type family struct {
	kind    string
	help    string
	samples []sample
}

type sample struct {
	name   string // of the family, with a suffix in a summary
	labels string
	value  float64
}

// Gauge adds a number that goes up and down. labels are names and values in turn.
func (p *Page) Gauge(name, help string, v float64, labels ...string) {
	p.add(name, "", "gauge", help, v, labels)
}

// Counter adds a number that only grows.
func (p *Page) Counter(name, help string, v float64, labels ...string) {
	p.add(name, "", "counter", help, v, labels)
}

// Summary adds the count and the sum of a summary.
func (p *Page) Summary(name, help string, count int64, sum float64, labels ...string) {
	p.add(name, "_sum", "summary", help, sum, labels)
	p.add(name, "_count", "summary", help, float64(count), labels)
}

// Quantiles adds the usual quantiles of sorted values to a Summary. They are written as the JMX exporter writes them.
func (p *Page) Quantiles(name string, sorted []float64, labels ...string) {
	if len(sorted) == 0 {
		return
	}
	for _, percent := range []int{50, 95, 99} {
		p.add(name, "", "summary", "", sorted[len(sorted)*percent/100], append(slices.Clip(labels), "quantile", "0."+strconv.Itoa(percent)))
	}
}

func (p *Page) add(name, suffix, kind, help string, v float64, labels []string) {
	f := p.families[name]
	if f == nil {
		if p.families == nil {
			p.families = make(map[string]*family)
		}
		f = &family{kind: declared(name, kind), help: help}
		p.families[name] = f
	}
	f.samples = append(f.samples, sample{name + suffix, text(labels), v})
}

// declared returns the type that the page gives a name. Some names that dashboards use, such as kafka_consumergroup_lag_sum, have a
// suffix that Prometheus keeps for another type. They are untyped, which makes no difference to queries.
func declared(name, kind string) string {
	suffix := name[strings.LastIndexByte(name, '_')+1:]
	badCounter := kind == "counter" && suffix != "total"
	badGauge := kind == "gauge" && slices.Contains([]string{"total", "sum", "count", "bucket"}, suffix)
	if badCounter || badGauge {
		return "untyped"
	}
	return kind
}

// InSeconds converts a number whose name has the word ms or ns. Prometheus wants base units.
func InSeconds(name string, v float64) (string, float64) {
	words := strings.Split(name, "_")
	for i, word := range words {
		if perSecond := map[string]float64{"ms": 1e3, "ns": 1e9}[word]; perSecond != 0 {
			words[i] = "seconds"
			return strings.Join(words, "_"), v / perSecond
		}
	}
	return name, v
}

var escaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func text(labels []string) string {
	if len(labels) == 0 {
		return ""
	}
	var pairs []string
	for i := 0; i+1 < len(labels); i += 2 {
		value := escaped.Replace(strings.ToValidUTF8(labels[i+1], "\uFFFD"))
		pairs = append(pairs, Name(labels[i])+`="`+value+`"`)
	}
	return "{" + strings.Join(pairs, ",") + "}"
}

// Name makes a name that Prometheus takes: other characters become underscores.
func Name(s string) string {
	name := strings.Map(func(r rune) rune {
		digit := r >= '0' && r <= '9'
		letter := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z')
		if r == '_' || digit || letter {
			return r
		}
		return '_'
	}, s)
	if name == "" || (name[0] >= '0' && name[0] <= '9') {
		name = "_" + name
	}
	return name
}

// WriteTo writes all samples, sorted by metric name.
func (p *Page) WriteTo(w io.Writer) (int64, error) {
	var b bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(p.families)) {
		f := p.families[name]
		b.WriteString("# HELP " + name + " " + strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(f.help) + "\n# TYPE " + name + " " + f.kind + "\n")
		for _, s := range f.samples {
			b.WriteString(s.name + s.labels + " " + strconv.FormatFloat(s.value, 'g', -1, 64) + "\n")
		}
	}
	return b.WriteTo(w)
}
