package nodeinfo

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
)

// BelongsToCluster is part of the text with which a node rejects a caller of
// another cluster. [SecretsDiffer] explains why it is a text and not an error.
const BelongsToCluster = "belongs to cluster"

// restoredPrefix begins the ID of each restored or recovered cluster. Such an
// ID continues with the lineage. It also contains a hash of the old ID, so that
// nodes of the old cluster can recognize their successor.
const restoredPrefix = "refounded-"

// maxLineage is the length of the random part of a new cluster's ID.
const maxLineage = 16

// lineage returns the part of an ID that all restores and recoveries of a cluster
// keep. A page thus tells a restore, which keeps the IDs of rooms, from a move to
// an unrelated cluster. rpc/web/js/client/base/cursor.ts has the same function.
func lineage(id string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(id, restoredPrefix), "-")
	return first[:min(len(first), maxLineage)]
}

// HaveSameOrigin reports whether two clusters go back to the same first cluster,
// through any number of restores and recoveries.
func HaveSameOrigin(id, other string) bool { return lineage(id) == lineage(other) }

// NewRestoredID returns a random ID for a cluster that is created from a backup
// of the cluster oldID.
func NewRestoredID(oldID string) string { return RestoredIDPrefix(oldID) + rand.Text() }

// NewRecoveredID returns a random ID for a cluster that replaces the cluster
// oldID after the loss of its quorum.
func NewRecoveredID(oldID string) string {
	return restoredPrefix + lineage(oldID) + "-" + rand.Text() + recoveredSuffix(oldID)
}

// IsRestored reports whether a cluster ID comes from [NewRestoredID] or
// [NewRecoveredID].
func IsRestored(id string) bool { return strings.HasPrefix(id, restoredPrefix) }

// IsRecoveredFrom reports whether id comes from [NewRecoveredID] for the
// cluster oldID.
func IsRecoveredFrom(id, oldID string) bool { return strings.HasSuffix(id, recoveredSuffix(oldID)) }

// IsRestoredFrom reports whether id comes from [NewRestoredID] for the cluster
// oldID.
func IsRestoredFrom(id, oldID string) bool { return strings.HasPrefix(id, RestoredIDPrefix(oldID)) }

// RestoredIDPrefix returns how each result of [NewRestoredID] for the cluster
// oldID begins.
func RestoredIDPrefix(oldID string) string {
	return fmt.Sprintf("%s%s-%.4x-", restoredPrefix, lineage(oldID), sha256.Sum256([]byte(oldID)))
}

func recoveredSuffix(oldID string) string { return fmt.Sprintf("-%.4x", sha256.Sum256([]byte(oldID))) }
