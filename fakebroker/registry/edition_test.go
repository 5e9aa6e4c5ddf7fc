package registry_test

import (
	"encoding/base64"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

func TestEdition2024IsRefusedWithTheReason(t *testing.T) {
	r, _ := withClient(t)
	descriptor, err := proto.Marshal(&descriptorpb.FileDescriptorProto{Syntax: new("editions"),
		Edition:     descriptorpb.Edition_EDITION_2024.Enum(),
		MessageType: []*descriptorpb.DescriptorProto{{Name: new("Order")}}})
	require.NoError(t, err)
	for _, text := range []string{`edition = "2024"; package shop; message Order { int64 id = 1; }`,
		`edition = "2024"; export message Order {}`, base64.StdEncoding.EncodeToString(descriptor)} {
		status, response := call(r, "POST", "/subjects/s/versions", body(t, "PROTOBUF", text))
		require.Equal(t, http.StatusUnprocessableEntity, status)
		require.Contains(t, response, "edition 2024 is not supported: use edition 2023")
	}
}
