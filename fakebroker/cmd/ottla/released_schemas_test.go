package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// sampleRegistry returns a function that calls a registry and decodes the response. It needs no socket.
func sampleRegistry(t *testing.T, cl *client.Client) (call func(method, path, body string) any, end func()) {
	r, err := registry.New(t.Context(), cl)
	require.NoError(t, err)
	closeLater(t, r)
	return func(method, path, body string) (response any) {
		q, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
		q.Header.Set("Content-Type", "application/json")
		r.ServeHTTP(w, q)
		require.Equal(t, http.StatusOK, w.Code, "%s %s: %s", method, path, w.Body)
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &response))
		return response
	}, func() { require.NoError(t, r.Close()) }
}

func fillSchemas(t *testing.T, cl *client.Client) {
	call, end := sampleRegistry(t, cl)
	defer end()
	register := func(subject, schema, more string) {
		call("POST", "/subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q%s}`, schema, more))
	}
	register("item", `{"type":"record","name":"Item","fields":[{"name":"id","type":"long"}]}`, "")
	register("orders-value", `{"type":"record","name":"Order","fields":[]}`, "")
	register("orders-value",
		`{"type":"record","name":"Order","fields":[{"name":"item","type":["null","Item"],"default":null}]}`,
		`,"references":[{"name":"Item","subject":"item","version":1}],"metadata":{"properties":{"owner":"shop"}},`+
			`"ruleSet":{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"true"}]}`)
	register("invoices-value", `syntax = "proto3"; message Invoice { int64 id = 1; }`, `,"schemaType":"PROTOBUF"`)
	register(":.shop:carts-value", `{"type":"object"}`, `,"schemaType":"JSON"`)
	register("hidden", `"string"`, "")
	register("deleted", `"long"`, "")
	call("DELETE", "/subjects/hidden", "")
	call("DELETE", "/subjects/deleted", "")
	call("DELETE", "/subjects/deleted?permanent=true", "")
	call("PUT", "/config", `{"compatibility":"FULL"}`)
	call("PUT", "/config/orders-value", `{"compatibility":"FORWARD_TRANSITIVE","normalize":true}`)
	call("PUT", "/mode/item", `{"mode":"READONLY"}`)
}

// addSchemas adds each field of the registry's responses. The field's name is part of the kind, so fields may be added.
func (c *sampleContents) addSchemas(t *testing.T, cl *client.Client) {
	call, end := sampleRegistry(t, cl)
	defer end()
	add := func(path string) {
		for field, value := range call("GET", path, "").(map[string]any) {
			text, err := json.Marshal(value)
			require.NoError(t, err)
			c.add("registry.%s %s %s", field, path, text)
		}
	}
	c.add("subjects %v", call("GET", "/subjects?subjectPrefix=:*:", ""))
	for _, subject := range call("GET", "/subjects?subjectPrefix=:*:&deleted=true", "").([]any) {
		for _, version := range call("GET", fmt.Sprintf("/subjects/%s/versions?deleted=true", subject), "").([]any) {
			add(fmt.Sprintf("/subjects/%s/versions/%v?deleted=true", subject, version))
		}
	}
	add("/config")
	add("/config/orders-value")
	add("/mode/item")
}
