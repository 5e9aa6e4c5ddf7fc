package client

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// withCodes returns a response that has two items in every list. top is its own error code, and item that of the second
// item of each list.
func withCodes(k wire.Key, top, item errcode.Code) message.Response {
	var fill func(v reflect.Value, code errcode.Code)
	fill = func(v reflect.Value, code errcode.Code) {
		if f := v.FieldByName("ErrorCode"); f.IsValid() {
			f.SetInt(int64(code))
		}
		for i := range v.NumField() {
			if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
				f.Set(reflect.MakeSlice(f.Type(), 2, 2))
				fill(f.Index(1), item)
			}
		}
	}
	resp := message.NewResponse(k)
	fill(reflect.ValueOf(resp).Elem(), top)
	return resp
}

func TestOnlyRoutingErrorsOfItemsFailTheWholeRequest(t *testing.T) {
	for k := range wire.Keys {
		if !k.Valid() {
			continue
		}
		want := errcode.None
		if routedItems[k] != nil {
			want = errcode.NotCoordinator
		}
		require.Equal(t, want, responseCode(withCodes(k, errcode.None, errcode.NotCoordinator)), k)
		require.Equal(t, errcode.None, responseCode(withCodes(k, errcode.None, errcode.InvalidRequest)), k)
	}
}

func TestTheTopLevelCodeComesBeforeThoseOfItems(t *testing.T) {
	for k, want := range map[wire.Key]errcode.Code{
		wire.KeyHeartbeat:    errcode.InvalidRequest,
		wire.KeyOffsetFetch:  errcode.InvalidRequest,
		wire.KeyCreateTopics: errcode.NotController, // it has no top-level code
		wire.KeyFetch:        errcode.None,
		wire.KeyProduce:      errcode.None,
	} {
		require.Equal(t, want, responseCode(withCodes(k, errcode.InvalidRequest, errcode.NotController)), k)
	}
}
