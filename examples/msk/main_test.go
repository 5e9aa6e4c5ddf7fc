//go:build explore || examples

package main

import (
	"encoding/base64"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The values are those of the worked example in Amazon's description of Signature Version 4.
func TestAddressesAreSignedAsAmazonDoes(t *testing.T) {
	k := keys{id: "AKIAIOSFODNN7EXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}
	address := k.presign("examplebucket.s3.amazonaws.com", "/test.txt", "s3", "us-east-1", url.Values{}, 24*time.Hour,
		time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC), "UNSIGNED-PAYLOAD")
	require.True(t, strings.HasSuffix(address, "&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"), address)
}

func TestTokenHasTheRequestOfMSK(t *testing.T) {
	t.Setenv("AWS_REGION", "")
	_, err := token(t.Context())
	require.ErrorContains(t, err, "AWS_REGION")
	t.Setenv("AWS_REGION", "eu-central-1")
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "canary")
	t.Setenv("AWS_SESSION_TOKEN", "a/b+c=")
	got, err := token(t.Context())
	require.NoError(t, err)
	text, err := base64.RawURLEncoding.DecodeString(string(got.Value))
	require.NoError(t, err)
	u, err := url.Parse(string(text))
	require.NoError(t, err)
	require.Equal(t, "kafka.eu-central-1.amazonaws.com", u.Host)
	require.Equal(t, []string{"kafka-cluster:Connect", "900", "a/b+c="}, []string{u.Query().Get("Action"), u.Query().Get("X-Amz-Expires"), u.Query().Get("X-Amz-Security-Token")})
	require.InDelta(t, 900, time.Until(got.Expires).Seconds(), 60)
}
