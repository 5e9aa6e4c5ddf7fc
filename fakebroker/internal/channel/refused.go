package channel

import (
	"reflect"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Refused reports whether resp says that the node is not the active controller. The code may be at any level of the
// response.
func Refused(resp message.Response) bool {
	code := errcode.NotController
	if resp.Key() == wire.KeyDescribeQuorum {
		code = errcode.NotLeaderOrFollower
	}
	return hasCode(reflect.ValueOf(resp).Elem(), int64(code))
}

// hasCode looks for an error code in a message and all that it contains.
func hasCode(v reflect.Value, code int64) bool {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			isCode := f.Kind() == reflect.Int16 && f.Int() == code && v.Type().Field(i).Name == "ErrorCode"
			if isCode || hasCode(f, code) {
				return true
			}
		}
	case reflect.Slice:
		if e := v.Type().Elem().Kind(); e != reflect.Struct {
			return false
		}
		for i := range v.Len() {
			if hasCode(v.Index(i), code) {
				return true
			}
		}
	}
	return false
}
