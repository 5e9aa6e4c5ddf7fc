package logrecord_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

func TestOracleMetadataRecordsInFrames(t *testing.T) {
	eachVector(t, "metadata", func(rec logrecord.Record, version int16, body []byte) {
		require.NoError(t, rec.ReadFrom(wire.NewReader(body), version))
		framed, err := logrecord.AppendFramed(nil, rec, version)
		require.NoError(t, err)
		require.Equal(t, []byte{1, byte(rec.APIKey()), byte(version)}, framed[:3])
		require.Equal(t, body, framed[3:])
		got, gotVersion, err := logrecord.ReadFramed(framed)
		require.NoError(t, err)
		require.Equal(t, version, gotVersion)
		again, err := logrecord.AppendFramed(nil, got, version)
		require.NoError(t, err)
		require.Equal(t, framed, again)
	})
}

func TestMetadataFramesAreStrict(t *testing.T) {
	good, err := logrecord.AppendFramed(nil, logrecord.NewNoOpRecord(), 0)
	require.NoError(t, err)
	_, _, err = logrecord.ReadFramed(append(good, 0))
	require.ErrorIs(t, err, wire.ErrMalformed)
	require.ErrorContains(t, err, "1 bytes too many")
	_, _, err = logrecord.ReadFramed([]byte{2, 20, 0, 0})
	require.ErrorIs(t, err, wire.ErrUnsupportedVersion)
	_, _, err = logrecord.ReadFramed([]byte{1, 99, 0, 0})
	require.ErrorIs(t, err, logrecord.ErrUnknownType)
	_, _, err = logrecord.ReadFramed([]byte{1, 20, 1, 0})
	require.ErrorIs(t, err, wire.ErrUnsupportedVersion)
	_, _, err = logrecord.ReadFramed([]byte{1, 0xff, 0xff, 0x0f, 0, 0})
	require.ErrorIs(t, err, wire.ErrMalformed)
	_, _, err = logrecord.ReadFramed(nil)
	require.ErrorIs(t, err, wire.ErrTruncated)
	_, err = logrecord.AppendFramed(nil, logrecord.NewNoOpRecord(), -1)
	require.ErrorIs(t, err, wire.ErrUnsupportedVersion)
}

func TestCoordinatorRecordsAreReadAsWritten(t *testing.T) {
	key := logrecord.NewOffsetCommitKey()
	key.Group, key.Topic, key.Partition = "g", "t", 3
	k, err := logrecord.AppendKey(nil, key)
	require.NoError(t, err)
	require.Equal(t, []byte("\x00\x01\x00\x01g\x00\x01t\x00\x00\x00\x03"), k)
	gotKey, err := logrecord.ReadKey(logrecord.GroupLog, k)
	require.NoError(t, err)
	require.Equal(t, key, gotKey)

	value := logrecord.NewOffsetCommitValue()
	value.Offset, value.LeaderEpoch = 42, 7
	v, err := logrecord.AppendValue(nil, value, 3)
	require.NoError(t, err)
	gotValue, version, err := logrecord.ReadValue(logrecord.GroupLog, gotKey.APIKey(), v)
	require.NoError(t, err)
	require.Equal(t, int16(3), version)
	require.Equal(t, int64(42), gotValue.(*logrecord.OffsetCommitValue).Offset)

	tombstone, _, err := logrecord.ReadValue(logrecord.GroupLog, 1, nil)
	require.NoError(t, err)
	require.Nil(t, tombstone)
	_, err = logrecord.ReadKey(logrecord.ShareLog, []byte{0, 9})
	require.ErrorIs(t, err, logrecord.ErrUnknownType)
	_, _, err = logrecord.ReadValue(logrecord.Log(9), 0, []byte{0, 0})
	require.ErrorIs(t, err, logrecord.ErrUnknownType)
	_, err = logrecord.ReadKey(logrecord.TransactionLog, []byte{0})
	require.ErrorIs(t, err, wire.ErrTruncated)
}

func FuzzMetadataRecord(f *testing.F) {
	eachVector(f, "metadata", func(rec logrecord.Record, version int16, body []byte) {
		if len(body) < 1024 {
			f.Add(append([]byte{1, byte(rec.APIKey()), byte(version)}, body...))
		}
	})
	f.Fuzz(func(t *testing.T, b []byte) {
		rec, version, err := logrecord.ReadFramed(b)
		if err != nil {
			return
		}
		first, err := logrecord.AppendFramed(nil, rec, version)
		if err != nil {
			t.Fatalf("%T version %d was read and cannot be written: %v", rec, version, err)
		}
		again, _, err := logrecord.ReadFramed(first)
		if err != nil {
			t.Fatal(err)
		}
		second, err := logrecord.AppendFramed(nil, again, version)
		if err != nil || !bytes.Equal(first, second) {
			t.Fatalf("%x became %x: %v", first, second, err)
		}
	})
}

func FuzzCoordinatorRecord(f *testing.F) {
	files := map[logrecord.Log]string{
		logrecord.GroupLog: "group", logrecord.TransactionLog: "transaction", logrecord.ShareLog: "share",
	}
	for log, file := range files {
		eachVector(f, file, func(rec logrecord.Record, version int16, body []byte) {
			if len(body) < 1024 {
				f.Add(byte(log), rec.APIKey(), append(wire.AppendInt16(nil, version), body...))
			}
		})
	}
	f.Fuzz(func(t *testing.T, number byte, apiKey int16, b []byte) {
		log := logrecord.Log(number % 4)
		if key, err := logrecord.ReadKey(log, b); err == nil {
			if _, err := logrecord.AppendKey(nil, key); err != nil {
				t.Fatalf("%T was read and cannot be written: %v", key, err)
			}
		}
		value, version, err := logrecord.ReadValue(log, apiKey, b)
		if err != nil {
			if !errors.Is(err, logrecord.ErrUnknownType) && !errors.Is(err, wire.ErrMalformed) &&
				!errors.Is(err, wire.ErrUnsupportedVersion) {
				t.Fatal(err)
			}
			return
		}
		if value == nil {
			return
		}
		first, err := logrecord.AppendValue(nil, value, version)
		if err != nil {
			t.Fatalf("%T version %d was read and cannot be written: %v", value, version, err)
		}
		again, _, err := logrecord.ReadValue(log, apiKey, first)
		if err != nil {
			t.Fatal(err)
		}
		second, err := logrecord.AppendValue(nil, again, version)
		if err != nil || !bytes.Equal(first, second) {
			t.Fatalf("%x became %x: %v", first, second, err)
		}
	})
}

func TestLogsHaveTheirTopicsNames(t *testing.T) {
	require.Equal(t, []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "Log(3)"},
		[]string{logrecord.GroupLog.String(), logrecord.TransactionLog.String(),
			logrecord.ShareLog.String(), logrecord.Log(3).String()})
	require.Nil(t, logrecord.NewKey(logrecord.Log(3), 0))
	require.Nil(t, logrecord.NewValue(logrecord.Log(3), 0))
}
