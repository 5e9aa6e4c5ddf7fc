package console

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// widths are those of a phone, half a screen and a laptop. -short takes only the phone.
func widths() []int64 {
	if testing.Short() {
		return []int64{390}
	}
	return []int64{390, 960, 1280}
}

// fill sets a field at once. Typing a schema key by key would take seconds.
func (b *tab) fill(selector, text string) {
	b.Helper()
	b.until(`$(%q) && ($(%[1]q).value = %q)`, selector, text)
}

func TestRegisterEmptyAndDelete(t *testing.T) {
	const price = `{"type":"record","name":"Price","fields":[
  {"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
  {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}]}`
	s := newShop(t)
	for _, width := range widths() {
		topic := fmt.Sprint("prices-", width)
		picture := func(name string) {
			if !testing.Short() {
				s.picture(fmt.Sprint(name, "-", width))
			}
		}
		_, err := s.adm.CreateTopics(t.Context(), admin.NewTopic{Name: topic, Partitions: 2})
		require.NoError(t, err)
		s.do(chromedp.EmulateViewport(width, 800))

		s.open("/schemas")
		s.click(`main [href="/register"]`)
		s.fill("#panel [name=subject]", topic+"-value")
		s.fill("#panel [name=schema]", price)
		picture("register")
		s.click("#panel .go")
		s.sees("#toast", "as version 1")
		s.fill("#schema", `{"doc":"In euros.",`+price[1:])
		s.click("form.halves .go")
		s.sees("#verdict", "would accept it")
		picture("register-version")
		s.click("#verdict button")
		s.sees(".title", "2 versions")

		s.open("/topics/" + topic + "/send")
		s.fill("#value", `{"amount":"5.00","at":"2026-01-31 10:00+01:00"}`)
		s.click("#panel .go")
		s.sees("#rows", `amount: 5.00, at: "2026-01-31T09:00:00Z"`)
		s.click("#close")
		picture("decimal")
		s.commit(topic+"-readers", topic, 0)

		s.open("/groups/" + topic + "-readers")
		s.click(".title [data-panel]")
		s.sees("#panel", "cannot be undone")
		picture("delete-group")
		s.click("#panel .danger")
		s.sees("#toast", "Deleted the group")

		for _, action := range [][2]string{{"empty", "Emptied"}, {"delete", "Deleted"}} {
			s.open("/topics/" + topic + "/settings")
			s.click(`[href$="/` + action[0] + `"]`)
			s.until(`$('[name=confirm]:focus')`)
			s.press(topic)
			picture(action[0] + "-topic")
			s.press(kb.Enter)
			s.sees("#toast", action[1]+" the topic")
			s.sees("main", map[string]string{"empty": "No records yet", "delete": "Topics"}[action[0]])
		}
		s.until(`!$('#list').innerText.includes(%q)`, topic)
	}
}

func TestNoColumnVanishes(t *testing.T) {
	s := newShop(t, fakebroker.SuperUser("User:ANONYMOUS"), fakebroker.Config("delegation.token.secret.key", "sesame"),
		fakebroker.ACLs(acl.Allow("User:CN=billing,OU=finance", acl.Topic("orders").Prefixed(), acl.Read, acl.DescribeConfigs),
			acl.Deny("User:intern", acl.TransactionalID("*"), acl.Write)))
	s.register("orders-value", "JSON", `{"type":"object"}`)
	s.write(3, `{"id":88000#,"total":12.5,"shipTo":"Lyon"}`)
	_, err := s.p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("customer-4711"), Value: []byte("gift")})
	require.NoError(t, err)
	s.commit("billing", "orders", 1)
	for _, page := range [][2]string{{"topics", "/topics"}, {"create", "/create"}, {"groups", "/groups"}, {"records", "/topics/orders"},
		{"partitions", "/topics/orders/partitions"}, {"settings", "/topics/orders/settings"}, {"group", "/groups/billing?to=start"},
		{"schemas", "/schemas"}, {"cluster", "/cluster"}, {"broker", "/cluster/brokers/1"}, {"disks", "/cluster/disks"}, {"acls", "/cluster/acls"}} {
		if testing.Short() && !slices.Contains([]string{"create", "groups", "records", "acls"}, page[0]) {
			continue
		}
		s.open(page[1])
		s.until(`$('main td')`)
		for _, width := range []int64{320, 390, 702, 761, 926, 960, 1024, 1126, 1181, 1280, 1326} { // also just above each breakpoint
			s.do(chromedp.EmulateViewport(width, 800))
			s.until(`innerWidth == %d`, width)
			require.Empty(t, eval[[]string](s.tab, `$$('main th').filter(th => th.offsetWidth < (th.matches('.name') ? 100 : 36))
				.map(th => th.textContent + ': ' + th.offsetWidth)`), "%s at %d pixels", page[0], width)
			require.True(t, eval[bool](s.tab, `$$('html, main, .scroll').every(e => e.scrollWidth <= e.clientWidth)`), "%s at %d pixels", page[0], width)
			if !testing.Short() && slices.Contains(widths(), width) {
				s.picture(fmt.Sprint(page[0], "-", width))
			}
		}
	}
}
