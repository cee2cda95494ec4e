package raftlog

// deleteBatchSize is the largest number of entries that are deleted at once.
const deleteBatchSize = 4096

// batchedDeletes deletes long ranges of entries in batches, so that new entries
// are not delayed for long. A range at the beginning of the log is deleted from
// its low end, and a range at the end of the log from its high end, so that a
// crash between two batches leaves no gap.
type batchedDeletes struct{ Store }

// DeleteRange deletes a range of entries, which must include an end of the log.
func (s batchedDeletes) DeleteRange(from, to uint64) error {
	first, err := s.Store.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.Store.LastIndex()
	if err != nil {
		return err
	}
	// If a snapshot has emptied the log, raft deletes from index 0, which no
	// log has.
	if from = max(from, first); first == 0 || from > to {
		return nil
	}
	suffix := to >= last
	for to-from >= deleteBatchSize {
		if suffix {
			err = s.Store.DeleteRange(to-deleteBatchSize+1, to)
			to -= deleteBatchSize
		} else {
			err = s.Store.DeleteRange(from, from+deleteBatchSize-1)
			from += deleteBatchSize
		}
		if err != nil {
			return err
		}
	}
	return s.Store.DeleteRange(from, to)
}
