package console

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
)

// maxForm is the most bytes in the body of a form.
const maxForm = 8 << 20

// authorize reports whether a request may be served. If not, it has written the response.
func (c *Console) authorize(w http.ResponseWriter, q *http.Request) bool {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; object-src 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	if query := q.URL.Query(); q.Method == "GET" && hostguard.IsSecret(query.Get("token"), string(c.cfg.Token)) {
		http.SetCookie(w, c.cookie(q))
		query.Del("token") // so that the token does not stay in the address bar
		http.Redirect(w, q, address("/"+strings.TrimLeft(q.URL.EscapedPath(), "/"), query), http.StatusSeeOther)
		return false
	}
	if why := c.refusal(q); why != "" {
		http.Error(w, why, http.StatusForbidden)
		return false
	}
	if q.Method == "GET" || q.Method == "HEAD" {
		return true
	}
	q.Body = http.MaxBytesReader(w, q.Body, maxForm)
	if err := q.ParseForm(); err != nil {
		http.Error(w, fmt.Sprintf("The form cannot be read: %v. The limit is %s.", err, size(maxForm)), http.StatusBadRequest)
		return false
	}
	if !c.bearer(q) && !hostguard.IsSecret(q.PostForm.Get("token"), c.secret) {
		http.Error(w, "The form lacks the token of this console. Load the page again.", http.StatusForbidden)
		return false
	}
	return true
}

// refusal returns the reason why a request is refused, or "".
func (c *Console) refusal(q *http.Request) string {
	if page := hostguard.OtherSite(q); page != "" {
		return fmt.Sprintf("The request comes from %s. The console only serves its own pages, at %q.", page, q.Host)
	}
	if c.cfg.Token != "" {
		want := c.cookie(q)
		have, err := q.Cookie(want.Name)
		if (err == nil && hostguard.IsSecret(have.Value, want.Value)) || c.bearer(q) {
			return ""
		}
		return "This console needs its token. Open the address that it has printed, which ends with /?token=..."
	}
	if place, found := hostguard.NotLocal(q); found {
		return fmt.Sprintf("Without a token the console only responds on localhost, and %q is not that. Start it with --token.", place)
	}
	return ""
}

// cookie returns the cookie that a browser gets for the token. Cookies ignore ports, so its name has the port.
func (c *Console) cookie(q *http.Request) *http.Cookie {
	return &http.Cookie{Name: "ottla" + (&url.URL{Host: q.Host}).Port(), Value: fmt.Sprintf("%x", sha256.Sum256([]byte(c.cfg.Token))),
		Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: q.TLS != nil}
}

func (c *Console) bearer(q *http.Request) bool { return hostguard.HasBearer(q, string(c.cfg.Token)) }
