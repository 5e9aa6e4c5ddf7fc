package main

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	sr "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/rest"
)

func equal[T any](got, want T) {
	if !reflect.DeepEqual(got, want) {
		panic(fmt.Sprintf("got %v, want %v", got, want))
	}
}

// code returns the error code of a call that must fail.
func code(got any, err error) int {
	refusal, ok := errors.AsType[*rest.Error](err)
	if !ok {
		panic(fmt.Sprintf("got %v and %v, want a refusal", got, err))
	}
	return refusal.Code
}

func calls() {
	const s, text = "go-calls", `{"type":"record","name":"Order","fields":[{"name":"id","type":"string"},{"name":"cents","type":"long"}]}`
	owner := map[string]string{"owner": "shop"}
	first := sr.SchemaInfo{Schema: text, Metadata: &sr.Metadata{Properties: owner}}
	full := must(client().RegisterFullResponse(s, first, false))
	equal(must(client().Register(s, first, true)), full.ID)
	equal(must(client().GetBySubjectAndID(s, full.ID)).Schema, text)
	equal(must(client().GetByGUID(full.GUID)).Schema, text)
	equal(must(client().GetSubjectsAndVersionsByID(full.ID)), []sr.SubjectAndVersion{{Subject: s, Version: 1}})
	equal(must(client().GetID(s, first, false)), full.ID)
	equal(must(client().GetIDFullResponse(s, first, false)).GUID, full.GUID)
	equal(must(client().GetLatestSchemaMetadata(s)).Version, 1)
	equal(must(client().GetSchemaMetadata(s, 1)).ID, full.ID)
	equal(must(client().GetLatestWithMetadata(s, owner, false)).ID, full.ID)
	equal(must(client().GetVersion(s, first, false)), 1)
	equal(slices.Contains(must(client().GetAllSubjects()), s), true)
	equal(must(client().GetAllContexts()), []string{"."})

	wrong := sr.SchemaInfo{Schema: strings.Replace(text, `"long"`, `"string"`, 1)}
	equal(must(client().TestSubjectCompatibility(s, wrong)), false)
	equal(must(client().TestCompatibility(s, 1, first)), true)
	equal(code(client().Register(s, wrong, false)), 40901)
	equal(code(client().GetConfig(s, false)), 40408)
	equal(must(client().UpdateCompatibility(s, sr.None)), sr.None)
	equal(must(client().GetCompatibility(s)), sr.None)
	must(client().Register(s, wrong, false))
	equal(must(client().GetAllVersions(s)), []int{1, 2})
	must(client().UpdateConfig(s, sr.ServerConfig{CompatibilityUpdate: sr.Full}))
	equal(must(client().GetConfig(s, true)).CompatibilityLevel, sr.Full)
	equal(must(client().UpdateDefaultCompatibility(sr.Forward)), sr.Forward)
	equal(must(client().GetDefaultCompatibility()), sr.Forward)
	must(client().UpdateDefaultConfig(sr.ServerConfig{CompatibilityUpdate: sr.Backward}))
	equal(must(client().GetDefaultConfig()).CompatibilityLevel, sr.Backward)

	// The registry has no associations, and says so.
	equal(code(client().GetAssociationsByResourceName("t", "-", "topic", []string{"value"}, "", 0, -1)), 40410)
	equal(code(client().GetAssociationsByResourceID("t", "topic", nil, "", 0, -1)), 404)
	equal(code(client().GetAssociationsBySubject(s, "topic", nil, "", 0, -1)), 404)
	equal(code(client().CreateAssociation(sr.AssociationCreateOrUpdateRequest{})), 404)
	equal(code(client().CreateOrUpdateAssociation(sr.AssociationCreateOrUpdateRequest{})), 404)
	equal(code(nil, client().DeleteAssociations("t", "topic", nil, false)), 404)

	equal(must(client().DeleteSubjectVersion(s, 1, false)), 1)
	equal(must(client().GetSchemaMetadataIncludeDeleted(s, 1, true)).ID, full.ID)
	equal(must(client().GetVersionIncludeDeleted(s, first, false, true)), 1)
	equal(must(client().DeleteSubject(s, false)), []int{2})
	equal(must(client().DeleteSubject(s, true)), []int{1, 2})
	fmt.Println("go: all calls")
}
