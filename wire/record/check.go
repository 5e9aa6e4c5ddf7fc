package record

// Checks are the rules of a broker for the records that a client produces, apart from the format.
type Checks struct {
	// Keys: no record may be without a key (cleanup.policy contains compact).
	Keys bool
	// Consecutive: offset deltas must be 0, 1, 2 ... as a producer writes them.
	Consecutive bool
	// MinTimestamp and MaxTimestamp bound the timestamps (message.timestamp.before.max.ms, .after.max.ms), in ms.
	// They are not looked at if both are 0, nor for records without a timestamp.
	MinTimestamp, MaxTimestamp int64
}

// maxRecordErrors bounds Found.Errors, because a batch can hold a hundred thousand bad records.
const maxRecordErrors = 100

// Found is what CheckRecords found in a batch.
type Found struct {
	Count           int32
	Bytes           int   // size of the records uncompressed
	MaxTimestamp    int64 // ms, NoTimestamp without records
	MaxTimestampAt  int64 // offset of the first record that has it
	FirstOffset     int64
	LastOffset      int64
	LastOffsetDelta int32
	Consecutive     bool // offset deltas are 0, 1, 2 ... (gaps are no error unless Checks says so)
	// Errors are the first hundred records that failed Checks, with ErrInvalid or ErrTimestamp. Kafka rejects the whole
	// batch then, and lists these records in record_errors.
	Errors []*RecordError

	base int64 // offset of the batch
}

// CheckRecords validates all records of a magic 2 batch, as a broker does before it appends. Format errors, those of
// Open and Next, are returned as the error. Violations of c are in Found.Errors. Keys and values are skipped, not
// copied. A compressed batch is read as in Outlines, so o.Buffer is not used. It does not allocate otherwise.
func CheckRecords(batch []byte, o ReadOptions, c Checks) (Found, error) {
	f := Found{MaxTimestamp: NoTimestamp, MaxTimestampAt: -1, FirstOffset: -1, LastOffset: -1}
	if len(batch) > offMagic && batch[offMagic] < 2 {
		return f, unsupportedf("magic %d, a broker takes 2 only", batch[offMagic])
	}
	if o.Decompressor == nil {
		it, err := Open(batch, o)
		err = f.walk(&it, err, &c)
		return f, err
	}
	var r reading
	defer r.close()
	it, err := r.open(batch, o)
	if r.stream == nil {
		err = f.walk(it, err, &c)
		return f, err
	}
	f.Consecutive, f.base = true, r.header.BaseOffset
	err = r.walk(func(out *Outline) bool { f.take(out.Offset, out.Timestamp, out.NullKey, &c); return true })
	f.Bytes = r.read()
	return f, err
}

func (f *Found) walk(it *Iterator, err error, c *Checks) error {
	if err != nil {
		return err
	}
	f.Bytes = len(it.data)
	f.Consecutive = true
	f.base = it.header.BaseOffset
	for it.Advance() {
		f.take(it.at.offset, it.at.timestamp, it.at.key.from < 0, c)
		f.takeRun(it, c)
	}
	return it.err
}

// take adds one record to f and applies the checks to it.
func (f *Found) take(offset, timestamp int64, nullKey bool, c *Checks) {
	consecutive := offset == f.base+int64(f.Count)
	if !consecutive {
		f.Consecutive = false
	}
	if f.Count == 0 {
		f.FirstOffset = offset
	}
	if timestamp > f.MaxTimestamp {
		f.MaxTimestamp, f.MaxTimestampAt = timestamp, offset
	}
	limited := c.MinTimestamp != 0 || c.MaxTimestamp != 0
	outside := timestamp < c.MinTimestamp || timestamp > c.MaxTimestamp
	switch {
	case c.Consecutive && !consecutive:
		f.add(invalidf("offset delta %d is not consecutive", offset-f.base))
	case c.Keys && nullKey:
		f.add(invalidf("compacted topic cannot accept message without key"))
	case limited && timestamp != NoTimestamp && outside:
		f.add(timestampError(timestamp, *c))
	}
	f.LastOffset, f.LastOffsetDelta = offset, int32(offset-f.base)
	f.Count++
}

func (f *Found) add(err error) {
	if len(f.Errors) < maxRecordErrors {
		f.Errors = append(f.Errors, &RecordError{Offset: f.base, Index: f.Count, Err: err})
	}
}

// CheckProduced validates the header of a produced batch. It covers the cases that Kafka rejects with INVALID_RECORD
// before it reads the records. The caller checks the checksum and the size limit.
func (h *BatchHeader) CheckProduced() error {
	switch {
	case h.Count <= 0:
		return invalidf("record count %d, a produced batch has 1 at least", h.Count)
	case h.LastOffsetDelta < 0 || h.LastOffsetDelta != h.Count-1:
		return invalidf("last offset delta %d does not fit %d records", h.LastOffsetDelta, h.Count)
	case h.Control():
		return invalidf("clients must not write control records")
	case h.HasProducer() && h.BaseSequence < 0:
		return invalidf("sequence number %d from producer id %d", h.BaseSequence, h.ProducerID)
	case !h.Codec().Valid():
		return invalidf("%s in attributes", h.Codec())
	}
	return nil
}
