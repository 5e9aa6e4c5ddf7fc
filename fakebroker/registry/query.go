package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/wire/text"
)

// query is an HTTP request, with methods that parse its path, parameters and body.
type query struct {
	*http.Request
	w http.ResponseWriter
}

// latest stands for the newest version that is not deleted.
const latest = -1

// allContexts is the subject prefix that matches every context.
const allContexts = ":*:"

// inContext puts a subject or a prefix into the context of the path /contexts/NAME/..., unless it names one itself.
func (q *query) inContext(name string) string {
	context := strings.Trim(q.PathValue("in"), ":")
	if context != "" && !strings.HasPrefix(name, ":.") && !strings.HasPrefix(name, allContexts) {
		return catalog.Join("."+strings.TrimPrefix(context, "."), name)
	}
	return name
}

// subject returns the subject in the path, without following an alias. It is empty for the global settings.
func (q *query) subject() string { return catalog.Normalize(q.inContext(q.PathValue("name"))) }

// subjectPrefix returns the prefix of the subjects that a list is to have.
func (q *query) subjectPrefix() string {
	if !q.URL.Query().Has("subjectPrefix") && q.PathValue("in") == "" {
		return allContexts
	}
	prefix := q.inContext(q.URL.Query().Get("subjectPrefix"))
	return strings.TrimPrefix(prefix, ":.:") // the default context is not a part of stored names
}

// subject returns the subject in the path, or the subject that it is an alias for.
func (r *Registry) subject(q *query) string { return r.followAlias(q.subject()) }

// subjectParameter is subject for the parameter that comes with a schema id.
func (r *Registry) subjectParameter(q *query) string {
	return r.followAlias(catalog.Normalize(q.inContext(q.URL.Query().Get("subject"))))
}

// followAlias follows one alias, as Confluent's registry does. An alias of an alias is not followed, so no cycle arises.
func (r *Registry) followAlias(subject string) string {
	if _, name := catalog.Split(subject); name != "" {
		if own := r.catalog.Config(subject); own != nil && own.Alias != "" {
			return catalog.Qualify(subject, own.Alias)
		}
	}
	return subject
}

// checkSubject returns an error if no schema may be registered under s.
func checkSubject(s string) error {
	context, name := catalog.Split(s)
	reserved := name == "__GLOBAL" || name == "__EMPTY" || catalog.Join(context, "") == catalog.GlobalContext
	unprintable := strings.ContainsFunc(s, unicode.IsControl) || !utf8.ValidString(s)
	if name == "" || reserved || unprintable {
		return fail(invalidSubject, "The specified subject '%s' is not a valid subject.", s)
	}
	return nil
}

// version parses the version in the path.
func (q *query) version() (int, error) {
	text := q.PathValue("version")
	if text == "latest" {
		return latest, nil
	}
	n, err := strconv.Atoi(text)
	inRange := n >= 1 && n <= math.MaxInt32
	if err != nil || (n != latest && !inRange) {
		return 0, fail(invalidVersion, "The specified version '%s' is not a valid version id. "+
			"Allowed values are between [1, 2^31-1] and the string \"latest\"", text)
	}
	return n, nil
}

func versionName(version int) string {
	if version == latest {
		return "latest"
	}
	return strconv.Itoa(version)
}

// flag reports whether any of the named parameters is true. It ignores case, because Python's client sends True.
func (q *query) flag(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(q.URL.Query().Get(name), "true") })
}

func (q *query) number(name string, otherwise int) int {
	if n, err := strconv.Atoi(q.URL.Query().Get(name)); err == nil {
		return n
	}
	return otherwise
}

// page returns the part of a list that the parameters offset and limit select. limit=-1 means all.
func page[T any](q *query, list []T) []T {
	list = list[min(max(q.number("offset", 0), 0), len(list)):]
	if n := q.number("limit", -1); n > 0 && n < len(list) {
		list = list[:n]
	}
	if list == nil {
		return []T{} // in JSON [], not null
	}
	return list
}

// body decodes the JSON body. An unknown field is an error, because it may be a misspelt one.
func (q *query) body(into any) error {
	if q.ContentLength > maxBody {
		return fail(tooLarge, "The request has %d bytes, and the registry takes %d", q.ContentLength, maxBody)
	}
	b, err := io.ReadAll(http.MaxBytesReader(q.w, q.Body, maxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return fail(tooLarge, "The request has more than %d bytes", maxBody)
	}
	if err == nil {
		b, err = text.Decode(b) // curl sends a file as it was saved
	}
	if err != nil {
		return fail(badRequest, "The body cannot be read: %v", err)
	}
	if err := text.Check(b); err != nil { // the JSON decoder would store U+FFFD
		return fail(badRequest, "The body cannot be read: %v", err)
	}
	err = q.decode(b, into)
	if err == nil {
		return nil
	}
	problem := strings.TrimPrefix(err.Error(), "json: ")
	if strings.HasPrefix(problem, "unknown field") {
		return fail(unprocessable, "%s: spelt wrong?", strings.Replace(problem, "unknown field", "Unrecognized field", 1))
	}
	return fail(badRequest, "The body is not the JSON object that this call needs: %s", problem)
}

// decode refuses unknown fields, unless Confluent's header allows them. Ottla's client sends that header only for the
// sake of responses, and says so with one of its own.
func (q *query) decode(b []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	isSet := func(header string) bool { return strings.EqualFold(q.Header.Get(header), "true") }
	if !isSet("Confluent-Accept-Unknown-Properties") || isSet("Ottla-Refuse-Unknown-Properties") {
		d.DisallowUnknownFields()
	}
	return d.Decode(into)
}

// registration reads a schema from the body.
func (q *query) registration() (registration, error) {
	var in registration
	if err := q.body(&in); err != nil {
		return in, err
	}
	in.normalize, in.force = q.flag("normalize"), q.flag("force")
	return in, checkRules(in.Rules)
}
