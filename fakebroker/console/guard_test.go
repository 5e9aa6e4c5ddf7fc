package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var changes = []string{"/create", "/cluster", "/groups/billing", "/topics/orders/send", "/topics/orders/settings",
	"/topics/orders/records/0/0/send", "/topics/orders/records/0/0/revive",
	"/topics/orders/delete", "/topics/orders/empty", "/groups/billing/delete", "/register"}

func TestStrangersAreRefused(t *testing.T) {
	bubble(t, func(s *site) {
		for host, status := range map[string]int{"[::1]:8080": 200, "127.0.0.1": 200, "shop.example:8080": 403, "localhost.example": 403, "127.0.0.1.example": 403, "": 403} {
			q := request("GET", "/api/topics", "")
			q.Host = host
			s.do(q, status)
		}
		for _, header := range [][2]string{{"Origin", "http://shop.example"}, {"Origin", "http://localhost:3000"}, {"Origin", "null"}, {"Sec-Fetch-Site", "cross-site"}} {
			for _, method := range []string{"GET", "POST"} {
				q := request(method, "/topics/orders/send", "token="+s.c.secret)
				q.Header.Set(header[0], header[1])
				s.do(q, 403)
			}
		}
		far := request("GET", "/?token=", "")
		far.RemoteAddr = "192.0.2.1:1"
		require.Contains(s, s.do(far, 403).Body.String(), "--token")
		for _, path := range changes {
			q := request("POST", path, "value=x")
			q.Header.Set("Authorization", "Bearer ")
			s.do(q, 403)
			s.do(request("POST", path, "token=guess"), 403)
		}
		require.Contains(s, s.do(request("POST", "/create", strings.Repeat("x", maxForm+1)), 400).Body.String(), "8 MiB")
		require.Contains(s, s.post(400, "/create", "partitions", "x", "padding", strings.Repeat("x", maxForm-100)), "not a whole number")
		s.shows("/topics/orders", "0 shown")
	})
}

func TestATokenOpensTheConsoleFromAnywhere(t *testing.T) {
	bubble(t, func(s *site) {
		s = s.with(Token("sesame"))
		for _, path := range []string{"/", "/api/topics", "/live/topics", "/?token=guess"} {
			s.do(request("GET", path, ""), 403)
		}
		entry := s.do(request("GET", "//shop.example?token=sesame&q=a", ""), 303).Result()
		require.Equal(s, "/shop.example?q=a", entry.Header.Get("Location"))
		for method, status := range map[string]int{"GET": 200, "POST": 403} { // a browser adds its cookie to forms of other sites, too
			q := request(method, "/topics/orders/send", "")
			q.Host, q.RemoteAddr = "kafka.example:8080", "192.0.2.1:1"
			q.AddCookie(entry.Cookies()[0])
			s.do(q, status)
		}
		q := request("POST", "/topics/orders/send", "value=x")
		q.Header.Set("Authorization", "Bearer sesame")
		s.do(q, 303)
	})
}

func TestReadOnlyOffersAndMakesNoChange(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(order("one"))
		s.commit("billing", 1)
		readOnly := s.with(ReadOnly(), Faults(s.k))
		for _, path := range changes {
			require.Contains(s, readOnly.post(403, path), "is read-only")
		}
		for path, button := range map[string]string{"/": "Create", "/topics/orders/records/0/0": "send again", "/topics/orders/settings": "Save",
			"/cluster": "Stop", "/groups/billing?to=start": "Reset 3", "/groups/billing": "Delete the",
			"/topics/orders/settings?": "the topic…"} {
			s.shows(path, button)
			require.NotContains(s, readOnly.get(path), button)
		}
		for _, confirmation := range changes[len(changes)-4:] {
			readOnly.do(request("GET", confirmation, ""), 403)
		}
		require.NotContains(s, s.with().get("/cluster"), "Stop")
		s.with().post(404, "/cluster", "do", "Stop 1")
	})
}
