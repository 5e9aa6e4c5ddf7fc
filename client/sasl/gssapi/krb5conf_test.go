package gssapi

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/text"
)

// inMemory is a profile that reads these files and no others.
func inMemory(files map[string]string) *profile {
	disk := fstest.MapFS{}
	for name, content := range files {
		disk[name] = &fstest.MapFile{Data: []byte(content)}
	}
	p := newProfile()
	p.readDir = func(name string) ([]os.DirEntry, error) { return disk.ReadDir(filepath.ToSlash(name)) }
	p.readFile = func(name string) ([]byte, error) {
		data, err := disk.ReadFile(filepath.ToSlash(name))
		if err != nil {
			return nil, err
		}
		return text.Decode(data)
	}
	return p
}

const sampleConf = `includedir conf.d/
include absent.conf
[logging]
default = FILE:/var/log/krb5.log
[libdefaults]
dns_canonicalize_hostname = fallback
default_realm = A.TEST
forwardable = true
ticket_lifetime = 1d 2h
B.TEST = {
forwardable = false
}
[realms]
A.TEST = {
kdc = one.test
auth_to_local_names = {
kdc = nobody
}
kdc = tcp/two.test:750
kdc = https://proxy.test/KdcProxy
}
[domain_realm]
a.test = A.TEST
`

func TestKrb5ConfIsReadInEveryLayout(t *testing.T) {
	ends := func(with string) string { return strings.ReplaceAll(sampleConf, "\n", with) }
	for name, conf := range map[string]string{
		"clean": sampleConf, "CRLF and a mark": "\ufeff" + ends("\r\n"), "blanks": ends(" \t\n\n\t"),
		"UTF-16":   "\xff\xfe" + strings.Join(strings.Split(sampleConf, ""), "\x00") + "\x00",
		"comments": ends("\n# default_realm = X\n; }\n"), "braces on their own lines": strings.ReplaceAll(sampleConf, " {", "\n{"),
		"other words": strings.NewReplacer("true", "ON # note", "1d 2h", "26:00", "default_realm = A.TEST",
			`Default_Realm="A.TEST"`).Replace(sampleConf),
	} {
		p := inMemory(map[string]string{"krb5.conf": conf, "later.conf": "[libdefaults]\ndefault_realm = X\nclockskew = 60",
			"conf.d/b.conf":          "include ../krb5.conf\n[realms]\nB.TEST = {\nkdc = [::1]\n}\n",
			"conf.d/crypto-policies": "[libdefaults]\npermitted_enctypes = DEFAULT, -rc4 -aes128-cts camellia\n",
			"conf.d/b.conf~":         "[libdefaults]\ndefault_realm = X\n"})
		c, err := p.load([]string{"none.conf", "krb5.conf", "later.conf"})
		require.NoError(t, err, name)
		d := c.LibDefaults
		require.Equal(t, []any{"A.TEST", true, 26 * time.Hour, time.Minute},
			[]any{d.DefaultRealm, d.Forwardable, d.TicketLifetime, d.Clockskew}, name)
		require.Equal(t, []int32{18, 20, 19}, d.DefaultTktEnctypeIDs, name)
		require.Equal(t, "[{B.TEST []  [[::1]:88] [] []} {A.TEST []  [one.test:88 two.test:750] [] []}]",
			fmt.Sprint(c.Realms), name)
		require.Equal(t, "A.TEST", c.ResolveRealm("broker.a.test"), name)
		require.Equal(t, "krb5.conf (whose include absent.conf does not exist)", p.describe([]string{"krb5.conf"}))
	}
}

func TestErrorsOfKrb5ConfHaveALineAndNoText(t *testing.T) {
	for conf, want := range map[string]string{
		"[realms]\ncanary": "f:2: expected NAME = VALUE",
		"# \xfc\n[libdefaults]\ndefault_realm = canary\xe4": "f:3: the line is not UTF-8",
		"[realms]\n}":                                "f:2: this } has no {",
		"[libdefaults]\nforwardable = canary":        "f:2: forwardable must be true or false",
		"[libdefaults]\nclockskew = canary":          "f:2: clockskew must be a duration",
		"[libdefaults]\npermitted_enctypes = canary": "f:2: permitted_enctypes has no encryption type",
	} {
		_, err := inMemory(map[string]string{"f": conf}).load([]string{"f"})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
	_, err := inMemory(nil).load([]string{"a", "b"})
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func TestIncludesHaveALimit(t *testing.T) {
	chain := func(files int) error {
		all := map[string]string{}
		for i := range files {
			all[fmt.Sprint(i)] = fmt.Sprintf("include %d\n", (i+1)%files)
		}
		_, err := inMemory(all).load([]string{"0"})
		return err
	}
	require.NoError(t, chain(maxProfileFiles))
	require.ErrorContains(t, chain(10*maxProfileFiles), "more than 1000 files are included")
}

func TestKrb5ConfAllocatesLinearly(t *testing.T) {
	cost := func(realms int) uint64 {
		conf := []byte("[realms]\n")
		for i := range realms {
			conf = fmt.Appendf(conf, "R%d = {\nkdc = host\n}\n", i)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c, err := inMemory(map[string]string{"f": string(conf)}).load([]string{"f"})
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Len(t, c.Realms, realms)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, cost(20_000), 15*cost(2000))
}

func FuzzKrb5Conf(f *testing.F) {
	f.Add(sampleConf,
		"[libdefaults]\npermitted_enctypes = aes -rc4\nrenew_lifetime = 7-0:00\nkdc_default_options = 0x10")
	f.Fuzz(func(t *testing.T, conf, included string) {
		if c, err := inMemory(map[string]string{"f": conf, "conf.d/g": included}).load([]string{"f"}); err == nil {
			require.NotEmpty(t, c.LibDefaults.DefaultTktEnctypeIDs)
			require.Len(t, c.LibDefaults.KDCDefaultOptions.Bytes, 4)
		}
	})
}
