// Command tutorial is the shop that examples/docs/tutorial.md builds, as it is
// after the last chapter. Its login accepts a name without a password, so keep
// the shop away from untrusted clients.
//
// The shop needs three nodes. In this directory, create their secret:
//
//	mkdir -p data
//	(umask 077; openssl rand -hex 32 > data/cluster.secret)
//
// Run each of these lines in its own terminal, also in this directory:
//
//	NODE=n1 ADDRESS=localhost:8001 SECRET=$(cat data/cluster.secret) go run .
//	NODE=n2 ADDRESS=localhost:8002 SECRET=$(cat data/cluster.secret) go run .
//	NODE=n3 ADDRESS=localhost:8003 SECRET=$(cat data/cluster.secret) go run .
//
// Then open http://localhost:8001/login/alice, and in a private window
// http://localhost:8002/login/sam. To start over, stop the nodes, and delete
// the directories data and bucket.
package main
