package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
)

func TestNoPageHidesACharacter(t *testing.T) {
	const data, shown = "a\u202e\u009b\u200bb", `a\u202e\u009b\u200bb`
	bubble(t, func(s *site) {
		tail := s.listen("/topics/orders")()
		r := order(`{"` + data + `":"` + data + `"}`)
		r.Key = []byte(data)
		r.Headers = producer.Headers{{Key: data, Value: []byte(data)}}
		s.write(r)
		s.commit(data, 0)
		require.Equal(s, 3, strings.Count(tail.count(1), shown), "key, field and value")
		for _, path := range []string{"/topics/orders", "/topics/orders/records/0/0", "/groups", link("groups", data)} {
			text := words(s.get(path))
			require.Contains(s, text, shown, path)
			require.False(s, strings.ContainsAny(text, "\u202e\u009b\u200b"), "%s: %q", path, text)
		}
		form := s.get("/topics/orders/records/0/0/send")
		require.Contains(s, form, `invisible characters: \u202e \u009b \u200b`)
		require.Contains(s, form, "\n"+data+"</textarea>", "the form sends the same bytes")
	})
}

func TestJSONIsShownAndFoundWithoutItsEscapes(t *testing.T) {
	const stored = `{"city":"K\u00f6ln","t\u00e9am":"R\u0026D \u003cb\u003e \"\u202e\""}`
	bubble(t, func(s *site) {
		s.write(order(stored), order("other"))
		s.shows("/topics/orders", `city: "Köln"`, `téam: "R&D <b> \"\u202e\""`)
		require.NotContains(s, s.get("/topics/orders/records/0/0"), "D <b>")
		require.Equal(s, []string{stored}, s.values("filter=k%C3%B6ln"))
		require.Equal(s, []string{stored}, s.values("filter=R%26D"))
	})
}
