package node

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
)

// BelongsToCluster is part of the text with which a node refuses a caller of
// another cluster. See SecretsDiffer.
const BelongsToCluster = "belongs to cluster"

const restoredPrefix = "refounded-"

// NewRestoredID returns the ID of a cluster that is created from a backup of
// the cluster oldID.
func NewRestoredID(oldID string) string { return backupPrefix(oldID) + rand.Text() }

// NewRecoveredID returns the ID of a cluster that replaces the cluster oldID
// after the loss of its majority.
func NewRecoveredID(oldID string) string {
	return restoredPrefix + rand.Text() + recoveredSuffix(oldID)
}

// IsRestored reports whether a cluster ID is from NewRestoredID or
// NewRecoveredID.
func IsRestored(id string) bool { return strings.HasPrefix(id, restoredPrefix) }

// IsRecoveredFrom reports whether a cluster ID is from NewRecoveredID(oldID).
func IsRecoveredFrom(id, oldID string) bool { return strings.HasSuffix(id, recoveredSuffix(oldID)) }

// IsRestoredFrom reports whether a cluster ID is from NewRestoredID(oldID).
func IsRestoredFrom(id, oldID string) bool { return strings.HasPrefix(id, backupPrefix(oldID)) }

func backupPrefix(oldID string) string {
	return fmt.Sprintf("%s%.4x-", restoredPrefix, sha256.Sum256([]byte(oldID)))
}

func recoveredSuffix(oldID string) string { return fmt.Sprintf("-%.4x", sha256.Sum256([]byte(oldID))) }
