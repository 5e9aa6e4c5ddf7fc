package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/text"
)

const (
	requestTimeout = 15 * time.Second       // for all calls to the cluster that one HTTP request makes
	pageWait       = 250 * time.Millisecond // how long a page waits for a fresh poll; its stream updates it later
	apiWait        = 5 * time.Second        // how long JSON waits for one, and a page about an unknown name
)

// page is a URL that can be served as HTML, as JSON and as a stream.
type page struct {
	path     string
	template string                   // NAME-live, if there is one, has the parts that change; it uses only the watcher's state
	load     func(*view) (any, error) // returns the template's Data, which is also the JSON response
}

var (
	topicsPage   = page{"/topics", "topics", func(v *view) (any, error) { return v.topics(), nil }}
	recordsPage  = page{"/topics/{name}", "records", (*view).records}
	subjectPage  = page{"/schemas/{name}", "subject", (*view).subject}
	schemasPage  = page{"/schemas", "schemas", func(v *view) (any, error) { return v.subjects(), nil }}
	settingsPage = page{"/topics/{name}/settings", "settings", (*view).settings}
	groupPage    = page{"/groups/{name}", "group", (*view).group}
)

func (c *Console) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for _, p := range []page{
		topicsPage, recordsPage, subjectPage, schemasPage, settingsPage, groupPage,
		{"/topics/{name}/partitions", "partitions", func(v *view) (any, error) { return v.needTopic() }},
		{"/groups", "groups", func(v *view) (any, error) { return v.groups(), nil }},
		{"/cluster", "cluster", (*view).cluster},
		{"/cluster/brokers/{name}", "broker", (*view).brokerConfigs},
		{"/cluster/disks", "disks", (*view).disks},
		{"/cluster/acls", "acls", (*view).acls},
		{"/find", "find", (*view).find},
	} {
		mux.Handle("GET "+p.path, c.handle(p.html))
		mux.Handle("GET /api"+p.path, c.handle(p.json))
		mux.HandleFunc("GET /live"+p.path, func(w http.ResponseWriter, q *http.Request) { c.stream(w, q, p) })
	}
	mux.HandleFunc("GET /topics/{name}/download", c.downloadSearch)
	for pattern, h := range otherRoutes() {
		mux.Handle(pattern, c.handle(h))
	}
	return mux
}

// otherRoutes returns the handlers of panels, forms and files, by their patterns.
func otherRoutes() map[string]handler {
	record := page{"/topics/{name}/records/{partition}/{offset}", "record", (*view).record}
	return map[string]handler{
		"GET /{$}":                        topicsPage.html,
		"GET /create":                     topicsPage.withPanel("create", (*view).createForm),
		"GET /topics/{name}/send":         recordsPage.withPanel("send", (*view).draft),
		"GET " + record.path + "/send":    recordsPage.withPanel("send", (*view).draft),
		"GET " + record.path:              recordsPage.withPanel(record.template, record.load),
		"GET /api" + record.path:          record.json,
		"GET " + record.path + "/{side}":  download,
		"POST /schemas/{name}":            subjectPage.html, // checks a schema, and changes nothing
		"POST /create":                    action((*view).create),
		"POST /topics/{name}/settings":    action((*view).configure),
		"POST /topics/{name}/send":        action((*view).send),
		"POST " + record.path + "/send":   action((*view).send),
		"POST " + record.path + "/revive": action((*view).redrive),
		"POST /groups/{name}":             action((*view).reset),
		"GET /topics/{name}/delete":       settingsPage.withPanel("delete-topic", (*view).confirmDeleteTopic),
		"POST /topics/{name}/delete":      action((*view).deleteTopic),
		"GET /topics/{name}/empty":        settingsPage.withPanel("empty-topic", (*view).confirmEmptyTopic),
		"POST /topics/{name}/empty":       action((*view).emptyTopic),
		"GET /groups/{name}/delete":       groupPage.withPanel("delete-group", (*view).confirmDeleteGroup),
		"POST /groups/{name}/delete":      action((*view).deleteGroup),
		"GET /register":                   schemasPage.withPanel("register", (*view).registerForm),
		"POST /register":                  action((*view).register),
		"POST /cluster":                   action((*view).applySwitch),
		"GET /static/{name}":              static,
		"/":                               func(_ http.ResponseWriter, v *view) error { return notFound("there is no page %s", v.q.URL.Path) },
	}
}

// handler writes a response, unless it returns an error.
type handler func(http.ResponseWriter, *view) error

func (c *Console) handle(h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		ctx, cancel := context.WithTimeoutCause(q.Context(), requestTimeout, fmt.Errorf("no response within %v", requestTimeout))
		defer cancel()
		v := c.view(q.WithContext(ctx))
		err := h(w, v)
		if err == nil {
			return
		}
		message := records.ErrorText(err)
		switch {
		case v.scripted() || strings.HasPrefix(q.URL.Path, "/api/"):
			_ = writeJSON(w, statusOf(err), map[string]string{"error": message}) // a map of strings always encodes
		default:
			v.Page = "error"
			v.Panel = ""
			v.Data = message
			if v.write(w, statusOf(err), "frame") != nil {
				http.Error(w, message, statusOf(err))
			}
		}
	}
}

func (p page) html(w http.ResponseWriter, v *view) (err error) {
	v.show(p)
	v.refresh(pageWait)
	v.Data, err = p.load(v)
	if err != nil {
		return err
	}
	return v.write(w, http.StatusOK, "frame")
}

func (p page) json(w http.ResponseWriter, v *view) error {
	v.show(p)
	v.refresh(apiWait)
	if why := v.Trouble(); why != "" {
		return errors.New(why) // a script would not notice stale data
	}
	data, err := p.load(v)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, data)
}

// withPanel shows a template in the side panel of p. A request of the page's script gets the panel alone.
func (p page) withPanel(template string, load func(*view) (any, error)) handler {
	return func(w http.ResponseWriter, v *view) (err error) {
		v.show(p)
		v.Panel = template
		v.PanelData, err = load(v)
		if err != nil {
			return err
		}
		if v.scripted() {
			return v.write(w, http.StatusOK, "panel")
		}
		return p.html(w, v)
	}
}

// actionResult is a message for the user, and the page that shows the effect of an action.
type actionResult struct {
	Message  string `json:"message"`
	Location string `json:"location"`
}

// action wraps every handler that changes something. It refuses in read-only mode and for internal topics, shows
// the handler's question, and logs each change.
func action(do func(*view) (actionResult, error)) handler {
	return func(w http.ResponseWriter, v *view) error {
		if !v.Writable() {
			return errReadOnly
		}
		if err := refuseInternal(v.Name); err != nil && strings.HasPrefix(v.q.URL.Path, "/topics/") {
			return err
		}
		// A browser sends a request again by itself if its connection closes without a response.
		if id := v.q.Header.Get("X-Change-Id"); id != "" && !v.c.changes.add(fmt.Sprintf("%.64s", id)) {
			http.Error(w, "The response to this change was lost.", http.StatusBadGateway) // the script says what that means
			return nil
		}
		result, err := do(v)
		if q, ok := errors.AsType[*question](err); ok {
			return q.write(w, v)
		}
		if err != nil {
			return err
		}
		result.Message = text.Escape(result.Message)
		v.c.cfg.Logger.Info("console: "+result.Message, "from", v.q.RemoteAddr)
		v.refresh(pageWait)
		if v.scripted() {
			return writeJSON(w, http.StatusOK, result)
		}
		http.Redirect(w, v.q, result.Location, http.StatusSeeOther)
		return nil
	}
}

func writeJSON(w http.ResponseWriter, status int, data any) error {
	b, err := json.Marshal(data)
	if err == nil {
		respond(w, status, "application/json", append(b, '\n'))
	}
	return err
}

func respond(w http.ResponseWriter, status int, kind string, body []byte) {
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails if the browser has left
}

// failure is an error with its own HTTP status. All other errors come from the cluster or the registry.
type failure struct {
	status int
	text   string
}

func (f *failure) Error() string { return f.text }

var errReadOnly = &failure{http.StatusForbidden, "this console is read-only"}

func badRequest(format string, args ...any) error {
	return &failure{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

func notFound(format string, args ...any) error {
	return &failure{http.StatusNotFound, fmt.Sprintf(format, args...)}
}

func statusOf(err error) int {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status
	}
	if e, ok := errors.AsType[*registry.Error](err); (ok && e.Code/100 == http.StatusNotFound) || errors.Is(err, records.ErrGone) {
		return http.StatusNotFound
	}
	switch code, _ := errors.AsType[errcode.Code](err); code {
	case errcode.TopicAlreadyExists:
		return http.StatusConflict
	case errcode.InvalidTopicException, errcode.InvalidPartitions, errcode.InvalidReplicationFactor, errcode.InvalidConfig,
		errcode.InvalidRecord, errcode.MessageTooLarge:
		return http.StatusBadRequest
	}
	return http.StatusBadGateway
}

// withCause leaves only the broker's own words of an error that the content of a form has caused.
func withCause(err error) error {
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Message != "" && statusOf(err) != http.StatusBadGateway {
		return &failure{statusOf(err), e.Message}
	}
	return err
}
