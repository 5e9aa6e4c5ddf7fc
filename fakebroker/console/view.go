package console

import (
	"cmp"
	"context"
	"embed"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

//go:embed pages static
var files embed.FS

// templates are parsed when the first page is requested, so an unused console costs no time.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(formats).ParseFS(files, "pages/*.html"))
})

// view is one HTTP request, with all data that its templates can use.
type view struct {
	*watch.State
	c *Console
	q *http.Request

	Name            string // of the topic, group or subject
	Section         string // the first part of the path
	Path            string // of the page, without the panel
	Query           url.Values
	Page, Panel     string // names of templates
	Data, PanelData any
}

func (c *Console) view(q *http.Request) *view {
	query := q.URL.Query()
	v := &view{c: c, q: q, Query: query, Name: cmp.Or(query.Get("name"), q.PathValue("name"))}
	v.see(c.watcher.Look())
	return v
}

func (v *view) show(p page) {
	v.Page, v.Section = p.template, strings.Split(p.path, "/")[1]
	v.Path = strings.Replace(p.path, "{name}", url.PathEscape(v.q.PathValue("name")), 1)
	v.wantSizes()
}

// wantSizes keeps the watcher polling the sizes of topics, if the page shows them.
func (v *view) wantSizes() {
	if v.Page == "topics" {
		v.c.watcher.WantSizes()
	}
}

func (v *view) ctx() context.Context          { return v.q.Context() }
func (v *view) refresh(timeout time.Duration) { v.see(v.c.watcher.Fresh(v.ctx(), timeout)) }
func (v *view) form(name string) string       { return v.q.PostForm.Get(name) }

// scripted reports whether the page's script has sent the request.
func (v *view) scripted() bool { return v.q.Header.Get("X-Requested-With") != "" }

func (v *view) Writable() bool    { return !v.c.cfg.ReadOnly }
func (v *view) HasRegistry() bool { return v.c.source.Registry != nil }
func (v *view) Config() Config    { return v.c.cfg }
func (v *view) Secret() string    { return v.c.secret }
func (v *view) Self() string      { return v.q.URL.EscapedPath() }

// Trouble returns why the page may be out of date, or "".
func (v *view) Trouble() string {
	switch {
	case v.Section == "schemas":
		return v.RegistryProblem
	case v.Problem != "":
		return "The cluster does not respond: " + cmp.Or(v.c.outage(), v.Problem)
	case v.Section == "groups" && v.GroupsProblem != "":
		return "Groups may be missing: " + v.GroupsProblem
	}
	return ""
}

// With returns the address of the page with other parameters, given as names and values. An empty value removes one.
func (v *view) With(pairs ...string) string {
	query := maps.Clone(v.Query)
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		query.Set(pairs[0], pairs[1])
	}
	return address(v.Path, query)
}

func address(path string, query url.Values) string {
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

// link returns the URL of a topic, group or subject. A name such as ".." cannot be a path segment, so it goes into the
// query.
func link(section, name string) string {
	isSegment := len(name) > 2 && !strings.Contains(name, "/") // such as "...", which a topic may have as its name
	if strings.Trim(name, "./") == "" && !isSegment {
		return "/" + section + "/-?name=" + url.QueryEscape(name)
	}
	return "/" + section + "/" + url.PathEscape(name)
}

// below returns the address of a page below a topic, group or subject.
func below(section, name, page string) string {
	path, query, _ := strings.Cut(link(section, name), "?")
	return strings.TrimSuffix(path+"/"+page+"?"+query, "?")
}

// parseInt parses a whole number from a form, and checks its range.
func parseInt(what, text string, least, most int64) (int64, error) {
	n, err := when.Int(text, 64)
	switch {
	case err != nil:
		return 0, badRequest("%s: %v", what, err)
	case n < least:
		return 0, badRequest("%s: %d is too small: the least is %d", what, n, least)
	case n > most:
		return 0, badRequest("%s: %d is too large: the most is %d", what, n, most)
	}
	return n, nil
}

// Render executes a template. Templates call it to include another one whose name is not a constant.
func (v *view) Render(name string, data any) (template.HTML, error) {
	var b strings.Builder
	if err := templates().ExecuteTemplate(&b, name, data); err != nil {
		v.c.cfg.Logger.Error("console: a page cannot be shown", "path", v.q.URL.Path, "error", err)
		return "", &failure{http.StatusInternalServerError, err.Error()}
	}
	return template.HTML(visible(b.String())), nil
}

func (v *view) write(w http.ResponseWriter, status int, name string) error {
	html, err := v.Render(name, v)
	if err == nil {
		respond(w, status, "text/html; charset=utf-8", []byte(html))
	}
	return err
}

// static serves styles and scripts. It sets their content types itself, because the MIME tables of some systems are
// wrong.
func static(w http.ResponseWriter, v *view) error {
	b, err := files.ReadFile("static/" + v.Name)
	if err != nil {
		return notFound("there is no file %s", v.Name)
	}
	respond(w, http.StatusOK, map[string]string{".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}[path.Ext(v.Name)], b)
	return nil
}
