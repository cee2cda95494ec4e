//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"time"

	"example.com/chat"
	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// These constants describe the data of the profile product.
const (
	communityKey = "community"
	sellerID     = "seller"

	// The newcomer has the last account, which a scan finds last.
	newcomerID, newcomerName = "zz", "Yvonne Quigley"

	// Each tenth message of the community has three replies.
	threadDistance, threadReplies = 10, 3

	commonWord = "hello"    // in each message of the community
	rareWord   = "zeppelin" // only in one reply of the oldest thread
	orderWord  = "parcel"   // in each order
)

const (
	// userBatch is the number of users in one call of the fill, and the most
	// that EnsureRoom accepts.
	userBatch = 100

	// itemsInFlight is the number of users, messages or orders that the fill
	// adds at a time.
	itemsInFlight = 400
)

// fillFunc creates the data of a product.
type fillFunc func(*filler, context.Context) error

// installProduct replaces the empty cluster with one that has a product, which
// -keep keeps under the given name. Filling three nodes over the network would
// take several times as long as filling one in this process. So the two other
// nodes join afterwards.
func installProduct(ctx context.Context, c *harness.Cluster, name string, fill fillFunc) error {
	c.KillAll()
	for i := range c.Addrs {
		if err := os.RemoveAll(c.NodeConfig(i).Dir()); err != nil {
			return err
		}
	}

	if err := os.RemoveAll(bucketDir(c.Job)); err != nil {
		return err
	}

	filled := keptPath(c, name)
	_, err := os.Stat(filled)
	if errors.Is(err, fs.ErrNotExist) {
		err = fillDirectory(ctx, c, filled, fill)
	}
	if err != nil {
		return err
	}

	// Unlike os.CopyFS, cp keeps the hard links between state and snapshots.
	if text, err := exec.CommandContext(ctx, "cp", "-a", filled, c.NodeConfig(0).Dir()).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", filled, err, text)
	}

	c.ShowProgress("letting the other nodes join")
	if err := c.StartMissingNodes(ctx); err != nil {
		return err
	}
	return awaitVoters(ctx, c)
}

func keptPath(c *harness.Cluster, name string) string {
	return filepath.Join(cmp.Or(c.Keep, c.Dir), fmt.Sprint(name, "-", c.N))
}

// fillDirectory creates the data directory of a single node with the product.
// The directory gets its name last, so that no run uses an interrupted fill.
func fillDirectory(ctx context.Context, c *harness.Cluster, dir string, fill fillFunc) error {
	// The fill is not measured, so it may trade memory for time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))

	partial := dir + ".partial"
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	node, err := chat.New(chat.Options{DataDir: partial, PublicDirectory: true, Authenticator: authenticateByName})
	if err != nil {
		return err
	}

	if err = node.Ready(ctx); err == nil {
		err = fill(&filler{Cluster: c, host: node.Admin()}, ctx)
	}
	if err := errors.Join(err, node.Close()); err != nil {
		return err
	}
	return os.Rename(partial, dir)
}

// filler creates the product with the calls of an application.
type filler struct {
	*harness.Cluster
	host      *admin.Client
	community string // ID of the room
}

func (f *filler) fill(ctx context.Context) error {
	community, err := f.host.EnsureRoom(ctx, admin.Room{Key: communityKey, DisplayName: "Community"})
	if err != nil {
		return err
	}
	f.community = community.ID

	err = f.addParts(ctx, []fillPart{
		{"users", f.N, userBatch, f.addUsers},
		{"messages", f.N, 1, f.addMessage},
		{"threads", f.N / threadDistance, 1, f.addThread},
		{"orders", f.N / 2, 1, f.addOrder},
	})
	if err != nil {
		return err
	}
	return f.addNewcomer(ctx)
}

// fillPart is a number of items, of which each call of add creates a batch.
type fillPart struct {
	name         string
	count, batch int
	add          func(ctx context.Context, first int) error
}

func (f *filler) addParts(ctx context.Context, parts []fillPart) error {
	for _, part := range parts {
		start := time.Now()
		calls := (part.count + part.batch - 1) / part.batch
		err := harness.ForEach(ctx, calls, itemsInFlight/part.batch, func(call int) error {
			first := call * part.batch
			if first%1000 == 0 {
				f.ShowProgress("%d of %d %s", first, part.count, part.name)
			}
			return part.add(ctx, first)
		})
		if err != nil {
			return fmt.Errorf("add %s: %w", part.name, err)
		}
		f.PrintLine("added %d %s in %.1f s", part.count, part.name, time.Since(start).Seconds())
	}
	return nil
}

// addUsers imports a batch of users, and adds them to the community. Users
// share 500 first names, and each has another last name.
func (f *filler) addUsers(ctx context.Context, first int) error {
	request := &adminpb.ImportMessagesRequest{}
	community := admin.Room{Key: communityKey}
	for i := first; i < min(first+userBatch, f.N); i++ {
		request.Users = append(request.Users, &adminpb.ImportedUser{
			Name:                harness.UserName(i),
			DisplayName:         inventWord(i%500) + " " + inventWord(i),
			DisplayNameFromHost: true,
		})
		community.Members = append(community.Members, harness.UserName(i))
	}

	if err := importAll(ctx, f.host, request); err != nil {
		return err
	}
	_, err := f.host.EnsureRoom(ctx, community)
	return err
}

func (f *filler) addMessage(ctx context.Context, i int) error {
	return f.post(ctx, i, client.ToRoom(f.community), commonWord+" "+inventWord(i)+" "+inventWord(i%999))
}

func (f *filler) addThread(ctx context.Context, i int) error {
	root := 1 + i*threadDistance
	for reply := range threadReplies {
		text := "agreed"
		if i == 0 && reply == 0 {
			text = rareWord
		}
		if err := f.post(ctx, root+reply, client.ToThread(f.community, uint64(root)), text); err != nil {
			return err
		}
	}
	return nil
}

func (f *filler) addOrder(ctx context.Context, i int) error {
	order, err := f.host.EnsureRoom(ctx, admin.Room{
		Key:         orderKey(i),
		DisplayName: "Order " + inventWord(i),
		Members:     []string{sellerID, harness.UserName(i)},
	})
	if err != nil {
		return err
	}
	return f.post(ctx, i, client.ToRoom(order.ID), "where is "+orderWord+" "+inventWord(i))
}

func (f *filler) addNewcomer(ctx context.Context) error {
	if err := f.host.EnsureUser(ctx, admin.User{ID: newcomerID, DisplayName: newcomerName}); err != nil {
		return err
	}
	if _, err := f.host.EnsureRoom(ctx, admin.Room{Key: communityKey, Members: []string{newcomerID}}); err != nil {
		return err
	}
	_, err := f.host.PostAs(ctx, newcomerID, client.ToRoom(f.community), client.Draft{Text: commonWord})
	return err
}

func (f *filler) post(ctx context.Context, user int, to client.Target, text string) error {
	_, err := f.host.PostAs(ctx, harness.UserName(user), to, client.Draft{Text: text})
	return err
}

func orderKey(i int) string { return fmt.Sprint("order:", i) }

// inventWord returns a word of four syllables, which differs for each i below
// 2,560,000.
func inventWord(i int) string {
	const consonants, vowels = "bdklmnrt", "aeiou"
	i *= 7919 // a prime, so that neighbors get unlike words

	var word []byte
	for range 4 {
		word = append(word, consonants[i%len(consonants)])
		i /= len(consonants)
		word = append(word, vowels[i%len(vowels)])
		i /= len(vowels)
	}
	return string(word)
}
