// Package e2e tests whole clusters through the public API, as an application
// uses it. Most tests run in fake time, with the network and the disks in
// memory. The package has no code besides its tests. README.md lists the
// promises of the library, each with the test that keeps it.
package e2e
