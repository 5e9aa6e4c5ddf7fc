// Package hostguard protects HTTP servers without a login from DNS rebinding. Any web site can point its own name at
// 127.0.0.1, and its scripts may then use a server on the visitor's machine. Such a request carries the site's name in
// its Host header.
//
// Wrap a handler with Handler, or call Check. Package fakebroker must not import this package, because of net/http.
package hostguard

import (
	"crypto/subtle"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// Handler responds with status 403 to the requests that Check refuses, and passes the others to next.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if err := Check(q); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, q)
	})
}

// Check refuses a browser on this machine that uses a host name other than localhost. Other programs may use any name:
// a container reaches the loopback address as host.docker.internal, for example. An IP address is always accepted,
// because a site cannot point one elsewhere. Requests from other machines are not checked.
func Check(q *http.Request) error {
	_, notIP := netip.ParseAddr(hostname(q.Host))
	safeHost := notIP == nil || IsLocal(q.Host)
	if safeHost || !IsLocal(q.RemoteAddr) || !fromBrowser(q.Header) {
		return nil
	}
	return fmt.Errorf("a browser on this machine must use localhost or an IP address, not %q: "+
		"any web site can point its name at 127.0.0.1", q.Host)
}

// OtherSite returns words for the page of another site that has sent the request, or "". A link that a person follows
// does not count.
func OtherSite(q *http.Request) string {
	if origin := q.Header.Get("Origin"); origin != "" && origin != "http://"+q.Host && origin != "https://"+q.Host {
		return fmt.Sprintf("a page of %q", origin)
	}
	if strings.HasSuffix(q.Header.Get("Sec-Fetch-Site"), "-site") && q.Header.Get("Sec-Fetch-Mode") != "navigate" {
		return "a page of another site"
	}
	return ""
}

// NotLocal returns the request's host name or its sender, if that is not local. Any site can point its own name at
// 127.0.0.1, so a server without a token must check both.
func NotLocal(q *http.Request) (place string, found bool) {
	for _, place := range []string{q.Host, q.RemoteAddr} {
		if !IsLocal(place) {
			return place, true
		}
	}
	return "", false
}

// HasBearer reports whether the request has the header "Authorization: Bearer TOKEN".
func HasBearer(q *http.Request, token string) bool {
	given, ok := strings.CutPrefix(q.Header.Get("Authorization"), "Bearer ")
	return ok && IsSecret(given, token)
}

// IsSecret compares in constant time. Nothing equals an empty secret.
func IsSecret(given, secret string) bool {
	return secret != "" && subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}

// IsLocal reports whether HOST or HOST:PORT is localhost, a name below it, or a loopback address.
func IsLocal(hostPort string) bool {
	host := hostname(hostPort)
	ip, _ := netip.ParseAddr(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost") || ip.IsLoopback()
}

func hostname(hostPort string) string {
	return strings.ToLower((&url.URL{Host: hostPort}).Hostname())
}

// fromBrowser looks for several signs, because no single one is always there. Over plain HTTP a browser sends no
// Sec-Fetch headers, a GET has no Origin, and a script may replace User-Agent. It cannot remove Accept-Language.
func fromBrowser(h http.Header) bool {
	has := func(name string) bool { return len(h.Values(name)) > 0 }
	agent := h.Get("User-Agent")
	return has("Origin") || has("Sec-Fetch-Site") ||
		(strings.HasPrefix(agent, "Mozilla/") && !strings.Contains(agent, "PowerShell")) ||
		(has("Accept-Language") && !has("Sec-Fetch-Mode")) // Node's fetch sends both; a script cannot add the second
}
