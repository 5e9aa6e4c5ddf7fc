package registry_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// The requests go straight to the handlers: no name is resolved and no socket is opened.
func TestABrowserUnderAForeignHostNameIsRefused(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, cheap))
	metrics := hostguard.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	const here, firefox = "127.0.0.1:50000", "User-Agent: Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"
	for _, c := range []struct {
		host, peer, headers string
		status              int
	}{
		{"other.test:8081", here, "Origin: http://other.test:8081", 403},
		{"other.test:8081", "[::1]:50000", firefox, 403},
		{"localhost.other.test", here, "User-Agent: curl/8\nAccept-Language: *", 403},
		{"other.test:8081", here, "Sec-Fetch-Site: same-origin\nSec-Fetch-Mode: cors", 403},
		{"LocalHost:8081", here, firefox, 200},
		{"[::1]:8081", here, firefox, 200},
		{"0.0.0.0:8081", here, firefox, 200},
		{"registry:8081", "192.0.2.1:50000", firefox, 200},
		{"host.docker.internal:8081", here, "User-Agent: Java/17", 200},
		{"host.docker.internal:8081", here, "User-Agent: node\nAccept-Language: *\nSec-Fetch-Mode: cors", 200},
		{"laptop:8081", here, "User-Agent: Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.0", 200},
	} {
		for _, h := range []http.Handler{r, metrics} {
			for method, path := range map[string]string{"GET": "/metrics", "POST": "/subjects/s/versions", "DELETE": "/config"} {
				q := httptest.NewRequest(method, path, strings.NewReader(`{"schema":"\"int\""}`))
				q.Host, q.RemoteAddr = c.host, c.peer
				for line := range strings.SplitSeq(c.headers, "\n") {
					name, value, _ := strings.Cut(line, ": ")
					q.Header.Set(name, value)
				}
				w := httptest.NewRecorder()
				h.ServeHTTP(w, q)
				require.Equal(t, c.status, w.Code, "%s %+v: %s", method, c, w.Body)
			}
		}
	}
}
