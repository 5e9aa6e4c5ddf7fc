package fetch

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// noteRefusals collects the offsets that are out of range. A client learns of other errors from Metadata, too.
func (f *fetch) noteRefusals() {
	for i := range f.ctx.parts {
		if fp := &f.ctx.parts[i]; fp.result.code == errcode.OffsetOutOfRange && fp.p != nil {
			f.request.NoteRefusal("topic "+fp.p.Topic.Name, fp.result.code, fmt.Sprintf("partition %d has no offset %d", fp.index, fp.offset))
		}
	}
}
