package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// maxMessageBytes limits the size of the entries in one message. raft limits
// only their number, which allows 32 MiB. A follower stores and applies nothing
// of a message before all of it has arrived, and a failure loses the whole
// message. A larger entry has a message of its own.
const maxMessageBytes = 1 << 20

// entriesForMessage returns the first entries that fit into one message.
func entriesForMessage(logs []*raft.Log) []*raft.Log {
	n, bytes := 0, uint64(0)
	for ; n < min(len(logs), MaxAppendEntries); n++ {
		if bytes += entrySize(logs[n]); bytes > maxMessageBytes && n > 0 {
			break
		}
	}
	return logs[:n:n]
}

// replicateInParts sends the entries of a request in messages of at most
// maxMessageBytes.
//
// It may send only the first entries, and then removes the others from req.
// raft takes the follower's position from req after the call
// (updateLastAppended in its replication.go), and continues there. raft thus
// learns of the progress on a slow link, and can commit. On a fast link, one
// call sends several messages, because raft reads all entries from the disk
// again for each call.
func (t *Transport) replicateInParts(id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if len(entriesForMessage(req.Entries)) == len(req.Entries) {
		return t.replicate(id, address, req, resp)
	}
	confirmed, previous := 0, entryID{req.PrevLogEntry, req.PrevLogTerm}
	for start := time.Now(); confirmed == 0 || confirmed < len(req.Entries) && time.Since(start) < 2*CommitTimeout; {
		part := *req
		part.PrevLogEntry, part.PrevLogTerm, part.Entries = previous.index, previous.term, entriesForMessage(req.Entries[confirmed:])
		previous = lastEntry(&part)
		// Behind this part, the follower may have entries of another leader.
		part.LeaderCommitIndex = min(req.LeaderCommitIndex, previous.index)
		var partResp raft.AppendEntriesResponse
		err := t.replicate(id, address, &part, &partResp)
		success := err == nil && partResp.Success
		if !success && confirmed > 0 {
			break // raft's next call meets the failure again
		}
		if *resp = partResp; !success {
			return err
		}
		confirmed += len(part.Entries)
	}
	req.Entries = req.Entries[:confirmed]
	return nil
}
