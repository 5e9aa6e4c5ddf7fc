package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// The sample of this file is a profile with the types of a topic. Its reader needs each of the four keys for types.
// The sample has placeholders for the two things that differ between runs.

const (
	profileSampleFile = "profile.properties"
	sampleProtoDir    = "PROTO_DIR"
	sampleBrokerPort  = "BROKER_PORT"
)

// sampleProtos has an import that is found only through --proto-path.
var sampleProtos = map[string]string{
	"types/sale.proto":   `syntax = "proto3"; import "town.proto"; message Sale { Town town = 1; }`,
	"imports/town.proto": `syntax = "proto3"; message Town { string name = 1; }`,
}

// profileFixture has a broker, sampleProtos, and an empty directory for profiles.
type profileFixture struct {
	broker
	port, protoDir, file string
}

func newProfileFixture(t *testing.T) profileFixture {
	f := profileFixture{broker: startBroker(t, fakebroker.Topic("sales", 1)), protoDir: t.TempDir()}
	_, f.port, _ = strings.Cut(f.Addrs()[0], ":")
	config := t.TempDir()
	f.file = filepath.Join(config, "profiles", "shop.properties")
	t.Setenv("OTTLA_CONFIG_DIR", config)
	t.Setenv("OTTLA_BOOTSTRAP", "")
	for name, text := range sampleProtos {
		writeWithDirs(t, filepath.Join(f.protoDir, name), text)
	}
	return f
}

func writeWithDirs(t *testing.T, file, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
}

// .ci/compat baseline runs this test.
func TestWriteReleasedProfiles(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the sample has paths with slashes")
	}
	f := newProfileFixture(t)
	succeeds(t, "profiles", "set", "shop", "-b", f.Addrs()[0], "--value-type", "sales=Sale", "--key-type", "sales=int32",
		"--proto", filepath.Join(f.protoDir, "types"), "--proto-path", filepath.Join(f.protoDir, "imports"))
	text, err := os.ReadFile(f.file)
	require.NoError(t, err)
	sample := strings.NewReplacer(f.protoDir, sampleProtoDir, f.port, sampleBrokerPort).Replace(string(text))

	useProfileSample(t, sample)
	if to := os.Getenv("OTTLA_WRITE_RELEASED"); to != "" {
		writeWithDirs(t, filepath.Join(to, "samples", profileSampleFile), sample)
	}
}

func TestReleasedProfilesOpen(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", profileSampleFile))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			useProfileSample(t, string(text))
		})
	}
}

func useProfileSample(t *testing.T, sample string) {
	f := newProfileFixture(t)
	placeholders := strings.NewReplacer(sampleProtoDir, filepath.ToSlash(f.protoDir), sampleBrokerPort, f.port)
	writeWithDirs(t, f.file, placeholders.Replace(sample))

	const sale = `42|{"town":{"name":"Graz"}}` + "\n"
	succeeds(t, "produce", "sales", "--profile", "shop", "-k", "|", fileWith(t, sale))
	require.Equal(t, []string{"\x00\x00\x00\x2a=\x0a\x06\x0a\x04Graz"}, f.stored(t, "sales", 0))
	require.Equal(t, sale, succeeds(t, "consume", "sales", "--profile", "shop", "-e", "-K", "|"))
}
