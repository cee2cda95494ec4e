// Package soaktest runs all features together on three processes for a long
// time, while a node fails each minute. It has only a test, which needs Linux
// and MinIO:
//
//	make soak            # one hour; draws memory and latency in .bin/soak.svg
//	make soak SOAK=10m   # a shorter run draws nothing
//
// # Load
//
//   - Six users send about 40 messages a second, share files, and search for
//     what another user has just sent. One of their two rooms has a retention of
//     two minutes.
//   - A bot streams its answers. A webhook receives all events, and fails for
//     one request in a hundred.
//   - A new user arrives about every second and a half, with gRPC and a
//     WebSocket, and leaves after three messages. Half of these users are
//     erased. All tokens expire after five minutes.
//   - About twice a minute, 100 users connect at once, and send 200 messages to
//     one room within five seconds. Each must receive all, in order.
//   - The continuous backup is encrypted, and has a window of ten minutes, so
//     old bases and files are deleted.
//
// # Faults
//
// The faults rotate: a disk stalls, or a node is paused, killed, killed and
// wiped, or replaced by a node with a new ID. A fault lasts for 2 to 15 seconds,
// and half of the faults hit the leader. The first node is never restarted. Its
// disk is the one that stalls, which needs root, and it may log errors meanwhile.
//
// # Checks
//
// The test fails for any error that a user would see, and for any other error in
// the log of a node. It also checks these points:
//
//  1. Each acknowledged message arrives once and in order: at a user who stays,
//     at a user who resumes with a new client every 13 seconds, and at the
//     webhook, which deduplicates by the IDs of the events.
//  2. Each node has all messages and files, one answer to each question, and
//     nothing that has expired or was erased.
//  3. After all nodes are killed, their disks have the same records.
//  4. A restore from the bucket has the same hash of all changes, and passes the
//     second check.
//  5. In the first node, memory, goroutines and file descriptors level off. When
//     the users have left, it has at most 14 more descriptors than before they
//     came, not counting the table files of Pebble, and at most four more
//     goroutines with the same stack.
//
// # Memory that is no leak
//
// During the first hour, the live heap fills its caches of records, and Pebble
// enlarges its memtables and fills its block cache. That cache has 16 MiB,
// because the nodes have GOMEMLIMIT=256MiB. The Go runtime holds about twice the
// live heap, and the stacks. There are short peaks while the leader reads the
// backup back, in parts of 16 MiB. The nodes also have MALLOC_ARENA_MAX=2,
// because the free memory that glibc keeps for each thread would look like a leak.
package soaktest
