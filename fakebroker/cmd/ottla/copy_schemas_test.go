package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func registryCall(t *testing.T, method, url, body string) string {
	t.Helper()
	q, err := http.NewRequest(method, url, strings.NewReader(body))
	require.NoError(t, err)
	q.Header.Set("Content-Type", "application/json")
	res, err := noDefaultTransport.RoundTrip(q)
	require.NoError(t, err)
	defer res.Body.Close()
	response, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, res.StatusCode, string(response))
	return string(response)
}

func TestAFlagCopiesOrSkipsOnlyTheBadRecord(t *testing.T) {
	to, at := twoClusters(t)
	line(t, `{"type":"record","name":"Sale","fields":[{"name":"total","type":"long"},{"name":"city","type":"string"}]}`,
		"registry register - -s sales-value --type avro")
	line(t, "", "topics create sales")
	const sale = `{"total":50,"city":"Lyon"}` + "\n"
	line(t, sale, "produce sales --value-schema latest")
	line(t, `{"value":"\u0000\u0000\u0000\u0000\u0001d"}`, "produce sales --input jsonl")
	line(t, sale, "produce sales --value-schema latest")

	for _, start := range []string{"start", "1"} {
		refusal := fails(t, cli.ExitFailed, strings.Fields("copy sales stopped --create --register --append -o "+start+" "+to)...)
		require.Contains(t, refusal, "--bad-records skip")
		require.Contains(t, refusal, "-o 0:1 --after")
		require.NotContains(t, refusal, "--raw")
	}
	require.Contains(t, said(t, "copy sales skipped --create --register --bad-records skip %s", to), "sales-0:1 is skipped")
	require.Equal(t, sale+sale, printed(t, "consume skipped -e --decode %s", at))

	require.Contains(t, said(t, "copy sales copied --create --register --bad-records copy %s", to), "sales-0:1 is copied")
	_, out, _ := typed(t, "", strings.Fields("consume copied -e --decode "+at)...)
	require.Equal(t, sale+"\x00\x00\x00\x00\x02d\n"+sale, out, "the bad record has the target's id, too")

	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	code, _, errs := typed(t, "", strings.Fields("copy sales copied --append --bad-records skip -r "+down.URL+" "+to)...)
	require.Equal(t, cli.ExitConnect, code, errs)
	require.NotContains(t, errs, "--raw")
}

func TestRegisterGivesANewSubjectItsHistory(t *testing.T) {
	to, at := twoClusters(t)
	source, target := os.Getenv("SCHEMA_REGISTRY_URL"), to[strings.LastIndexByte(to, ' ')+1:]
	const contract = `"metadata":{"properties":{"owner":"ann"}},"ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT","mode":"WRITEREAD"}]}`
	line(t, "", "topics create sales")
	line(t, "", "registry compatibility sales-value NONE")
	for _, version := range [][2]string{{`"\"int\""`, "1"}, {`"\"string\""`, `"two"`}, {`"\"boolean\"",` + contract, ""}} {
		registryCall(t, "POST", source+"/subjects/sales-value/versions", `{"schema":`+version[0]+`}`)
		if version[1] != "" {
			line(t, version[1], "produce sales --value-schema latest")
		}
	}
	line(t, "\x00\x00\x00\x00\x03\x01", "produce sales --input raw") // as a serializer that executes the rule
	registryCall(t, "DELETE", source+"/subjects/sales-value/versions/1", "")
	line(t, "", "registry compatibility sales-value FORWARD")

	require.Regexp(t, `subject +sales-value +register .*version 3 of sales-value, with its metadata and rules`,
		printed(t, "copy sales sales --create --register --dry-run %s", to))
	require.Equal(t, `["refunds-value"]`, strings.TrimSpace(registryCall(t, "GET", target+"/subjects", "")))

	line(t, "", "copy sales sales --create --register %s", to)
	require.Equal(t, "1\n\"two\"\ntrue\n", printed(t, "consume sales -e --decode %s", at))
	for _, path := range []string{"/config/sales-value", "/subjects/sales-value/versions", "/subjects/sales-value/versions?deleted=true"} {
		require.Equal(t, registryCall(t, "GET", source+path, ""), registryCall(t, "GET", target+path, ""), path)
	}
	require.Regexp(t, `"owner":"ann".*"ENCRYPT"`, registryCall(t, "GET", target+"/subjects/sales-value/versions/latest", ""))
	require.NotContains(t, said(t, "copy sales sales --append %s", to), "lacks", "a second run finds all versions")

	line(t, "", "copy sales renamed --create --register")
	_, _, errs := typed(t, "false", "produce", "renamed", "--value-schema", "latest")
	require.Contains(t, errs, `(renamed-value 3, Avro) has the rule "ENCRYPT"`)
	require.Equal(t, "1\n\"two\"\ntrue\n", printed(t, "consume renamed -e --decode"))
}

func TestRegisterKeepsTheLatestVersionOfASharedImport(t *testing.T) {
	to, at := twoClusters(t)
	const old, newest = `syntax = "proto3"; message City { string name = 1; }`,
		`syntax = "proto3"; message City { string name = 1; int32 zip = 2; }`
	line(t, old, "registry register - -s city --type protobuf")
	line(t, newest, "registry register - -s city --type protobuf")
	line(t, newest, "registry register - -s city --type protobuf %s", at)
	line(t, `syntax = "proto3"; import "city.proto"; message Shop { City city = 1; }`,
		"registry register - -s shops-value --type protobuf --reference city.proto=city:1")
	line(t, "", "topics create shops")
	const shop = `{"city":{"name":"Lyon"}}` + "\n"
	line(t, shop, "produce shops --value-schema latest")

	require.Contains(t, printed(t, "copy shops shops --create --register --dry-run %s", to), "city.v1")
	line(t, "", "copy shops shops --create --register %s", to)
	line(t, "", "copy shops shops --append %s", to)
	require.Equal(t, shop+shop, printed(t, "consume shops -e --decode %s", at))
	require.Contains(t, printed(t, "registry schema city %s", at), "zip")
}

// One in 256 UUIDs, and most large numbers, begin like a schema id.
func TestSkippingBadValuesDropsNoBinaryKey(t *testing.T) {
	to, _ := twoClusters(t)
	line(t, `"string"`, "registry register - -s sales-value --type avro")
	line(t, "", "topics create sales")
	line(t, `{"key":"a","value":"\u0000\u0000\u0000\u0000\u0001d"}
		{"key":"\u0000\u0000\u0000\u0000\u0009abcd","value":"\u0000\u0000\u0000\u0000\u0001\u0002a"}`, "produce sales --input jsonl")

	refusal := fails(t, cli.ExitFailed, strings.Fields("copy sales sales --create --register --bad-records skip "+to)...)
	require.Contains(t, refusal, "add --raw=key")
	require.Contains(t, printed(t, "copy sales moved --create --register --bad-records skip --raw=key -o json %s", to), `"records":1`)
}
