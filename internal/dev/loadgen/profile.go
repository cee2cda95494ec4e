//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// maxSessionSubscriptions is the number of subscriptions that the server
	// allows for a session.
	maxSessionSubscriptions = 32
	// maxStreamSends is the number of sends that a client keeps in flight on
	// one stream.
	maxStreamSends = 1024
	// maxUserRooms is the number of rooms that a user may join.
	maxUserRooms = 1000
)

// params are the parameters of a measurement. Each result contains them.
type params struct {
	Profile   string        `json:"profile"`
	N         int           `json:"n"`
	Nodes     int           `json:"nodes"`
	Processes bool          `json:"processes,omitempty"`
	Clients   int           `json:"clients"`
	At        string        `json:"at"`
	Accounts  string        `json:"accounts"`
	Size      int           `json:"size"`
	Rooms     int           `json:"rooms"`
	Users     int           `json:"users,omitempty"`
	Conc      int           `json:"conc,omitempty"`
	Window    int           `json:"window,omitempty"`
	Every     time.Duration `json:"every_ns,omitempty"`
	Retention time.Duration `json:"retention_ns,omitempty"`
	Warm      time.Duration `json:"-"`
	For       time.Duration `json:"for_ns,omitempty"`

	cluster     *cluster  // under test
	out         io.Writer // for output before the result
	heapProfile string    // file for the heap profile of the leader
}

// profile is a kind of load.
type profile struct {
	run        func(context.Context, *cluster, params) (result, error)
	n          int           // default of -n
	clients    int           // default of -clients; 0 for the number that n needs
	rooms      int           // default of -rooms; 0 for one room for each client
	every      time.Duration // default of -every; 0 if the profile does not use it
	stopsNodes bool          // whether it stops nodes, which must be processes of loadgen for that
}

var profiles = map[string]profile{
	"send":     {run: send, n: 64, clients: 4, rooms: 100},
	"stream":   {run: stream, n: 4096, rooms: 100},
	"deliver":  {run: deliver, n: 1, clients: 4, rooms: 100, every: 10 * time.Millisecond},
	"fanout":   {run: fanout, n: 1000},
	"mixed":    {run: mixed, n: 64, clients: 16, rooms: 100},
	"load":     {run: load, n: 1_000_000, clients: 4, rooms: 1000, stopsNodes: true},
	"long":     {run: long, n: 100_000_000, clients: 8, rooms: 100, every: time.Minute, stopsNodes: true},
	"failover": {run: failover, n: 10, clients: 1, rooms: 1, stopsNodes: true},
}

func profileNames() string { return strings.Join(slices.Sorted(maps.Keys(profiles)), ", ") }

// setDefaults sets the flags that were not given, and clears those that the
// profile does not use.
func (f *flags) setDefaults(p profile) {
	most := slices.Max(f.counts)
	switch f.Profile {
	case "stream":
		p.clients = max(4, (most+maxStreamSends-1)/maxStreamSends)
	case "fanout":
		p.clients = (most + maxSessionSubscriptions - 1) / maxSessionSubscriptions
	case "load":
		p.clients = max(p.clients, (max(f.Rooms, p.rooms)+maxUserRooms-1)/maxUserRooms)
		if f.Rooms > 0 {
			p.clients = min(p.clients, f.Rooms)
		}
	}
	f.Clients = cmp.Or(f.Clients, p.clients)
	f.Rooms = cmp.Or(f.Rooms, max(p.rooms, f.Clients))
	if f.Profile == "fanout" { // the clients share one room
		f.Rooms = f.Clients
	}
	f.Processes = f.Processes || p.stopsNodes
	if f.Accounts == "" {
		f.Accounts = hostAccounts
		if len(f.servers) > 0 {
			f.Accounts = passwordAccounts
		}
	}
	if f.Profile != "mixed" {
		f.Users = 0
	}
	if f.Every == 0 || p.every == 0 {
		f.Every = p.every
	}
	if f.Profile != "long" {
		f.Retention = 0
	}
	if f.Profile == "failover" || f.Profile == "long" {
		f.For = 0
	}
	if f.Profile != "load" && f.Profile != "long" {
		f.Conc = 0
	}
	if f.Profile != "fanout" {
		f.Window = 0
	}
}

// validate returns all errors at once.
func (f *flags) validate(p profile) error {
	var faults []error
	fault := func(when bool, format string, args ...any) {
		if when {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	most := slices.Max(f.counts)
	fault(f.Nodes < 1 || f.Nodes%2 == 0 && len(f.servers) == 0, "-nodes %d: must be odd", f.Nodes)
	fault(p.stopsNodes && len(f.servers) > 0, "-servers with -profile %s: this profile stops nodes and needs its own", f.Profile)
	fault(f.Processes && len(f.servers) > 0 && !p.stopsNodes, "-processes with -servers: no nodes are started")
	fault(f.Profile == "failover" && f.Nodes == 1, "-nodes 1 with -profile failover: needs three nodes or more")
	fault(f.heapProfile != "" && f.Profile != "load", "-memprofile with -profile %s: only valid for load", f.Profile)
	fault(f.Size < timestampSize || f.Size > 16<<10, "-size %d: must be %d to %d bytes", f.Size, timestampSize, 16<<10)
	fault(f.Every < 0, "-every %v: must be positive", f.Every)
	fault(f.Clients < 1, "-clients %d: must be at least 1", f.Clients)
	fault(f.Rooms < f.Clients, "-rooms %d -clients %d: needs a room for each client", f.Rooms, f.Clients)
	fault(f.Clients > 0 && f.Rooms > maxUserRooms*f.Clients, "-rooms %d -clients %d: a user can join %d rooms, so -clients must be at least %d", f.Rooms, f.Clients,
		maxUserRooms, (f.Rooms+maxUserRooms-1)/maxUserRooms)
	fault(!slices.Contains(clientPlacements, f.At), "-at %q: want %s", f.At, strings.Join(clientPlacements, ", "))
	fault(f.Accounts != hostAccounts && f.Accounts != passwordAccounts, "-accounts %q: want %s or %s", f.Accounts, hostAccounts, passwordAccounts)
	switch f.Profile {
	case "fanout":
		fault(f.Window < 1, "-window %d: must be at least 1", f.Window)
		fault(most > maxSessionSubscriptions*f.Clients, "-n %d -clients %d: a session can have %d subscriptions, so -clients must be at least %d", most, f.Clients,
			maxSessionSubscriptions, (most+maxSessionSubscriptions-1)/maxSessionSubscriptions)
	case "stream":
		fault(most > maxStreamSends*f.Clients, "-n %d -clients %d: a stream can have %d sends in flight, so -clients must be at least %d", most, f.Clients,
			maxStreamSends, (most+maxStreamSends-1)/maxStreamSends)
	case "mixed":
		fault(f.Accounts != hostAccounts, "-accounts %s with -profile mixed: hashing thousands of passwords takes minutes, use -accounts %s", f.Accounts, hostAccounts)
		fault(f.Users < f.Clients || f.Users < 2, "-users %d -clients %d: needs a user for each client, and at least 2", f.Users, f.Clients)
		fault(f.Rooms+bigRoomCount+directPeers > maxUserRooms, "-rooms %d: must be at most %d, because users also join %d big rooms and %d direct rooms", f.Rooms,
			maxUserRooms-bigRoomCount-directPeers, bigRoomCount, directPeers)
	case "load":
		fault(f.heapProfile != "" && len(f.counts) > 1, "-memprofile with several values of -n: needs a single one")
		fault(f.Conc < 1 || f.Conc > 4096, "-conc %d: must be 1 to 4096, the limit of a node", f.Conc)
		fault(!slices.IsSorted(f.counts), "-n: must be in ascending order, because each number is the total")
	case "long":
		fault(len(f.counts) > 1, "several values of -n with -profile long: needs a single one")
		fault(f.Accounts != hostAccounts, "-accounts %s with -profile long: use -accounts %s", f.Accounts, hostAccounts)
		fault(f.Retention < time.Minute, "-retention %v: must be at least 1m", f.Retention)
		fault(f.Conc < f.Clients || f.Conc > maxStreamSends*f.Clients, "-conc %d -clients %d: must be 1 to %d for each client", f.Conc, f.Clients, maxStreamSends)
	}
	return errors.Join(faults...)
}
