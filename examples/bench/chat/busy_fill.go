//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/adminpb"
)

// The users of a busy product form teams, which share no rooms. A team is
// online together, so a message has as many watchers in a large product as in
// a small one. Room i belongs to the team i modulo the number of teams, and
// the members are as far apart. So each team is spread over the whole store.
const (
	teamSize    = 50 // users, and also rooms
	roomHistory = 10 // messages

	// maxTeams limits the time of the fill. In a larger product, users without
	// a room lie evenly between those of the teams.
	maxTeams = 2000
)

// teamRooms has the members of each room of a team, as places in that team. The
// sizes are those of mix, and each user is the first member of one room.
var teamRooms = func() (rooms [teamSize][]int) {
	random := rand.New(rand.NewPCG(1, 2))
	sizes := rand.NewZipf(random, 2, 2, teamSize-2)
	for i := range rooms {
		rooms[i] = []int{i}
		for _, distance := range random.Perm(teamSize - 1)[:1+sizes.Uint64()] {
			rooms[i] = append(rooms[i], (i+1+distance)%teamSize)
		}
	}
	return rooms
}()

// countTeams returns the number of teams in a product of n users.
func countTeams(n int) int { return min(n/teamSize, maxTeams) }

// userAt returns the user at a place of a team, in a product of n users.
func userAt(team, place, n int) int {
	teams := countTeams(n)
	return (place*teams + team) * (n / teamSize / teams)
}

// membersOf returns the members of a room in a product of n users.
func membersOf(room, n int) (users []int) {
	teams := countTeams(n)
	for _, place := range teamRooms[room/teams] {
		users = append(users, userAt(room%teams, place, n))
	}
	return users
}

// readRoomIDs returns the IDs of the rooms that fillTeams has created.
func readRoomIDs(c *harness.Cluster) ([]string, error) {
	data, err := os.ReadFile(keptPath(c, "room-ids"))
	return strings.Fields(string(data)), err
}

func (f *filler) fillTeams(ctx context.Context) error {
	lines, err := f.ReadLines()
	if err != nil {
		return err
	}

	ids := make([]string, countTeams(f.N)*teamSize)
	addRoom := func(ctx context.Context, room int) (err error) {
		ids[room], err = f.importRoom(ctx, room, lines)
		return err
	}
	err = f.addParts(ctx, []fillPart{{"users", f.N, userBatch, f.importUsers}, {"rooms", len(ids), 1, addRoom}})
	if err != nil {
		return err
	}
	return os.WriteFile(keptPath(f.Cluster, "room-ids"), []byte(strings.Join(ids, "\n")), 0o644)
}

// importUsers imports a batch of users as the Authenticator names them.
func (f *filler) importUsers(ctx context.Context, first int) error {
	request := &adminpb.ImportMessagesRequest{}
	for i := first; i < min(first+userBatch, f.N); i++ {
		name := harness.UserName(i)
		user := &adminpb.ImportedUser{Name: name, DisplayName: displayName(name), DisplayNameFromHost: true}
		request.Users = append(request.Users, user)
	}
	return importAll(ctx, f.host, request)
}

// importRoom imports a room with its members and its history, and returns its
// ID.
func (f *filler) importRoom(ctx context.Context, room int, lines []string) (string, error) {
	request := &adminpb.ImportMessagesRequest{RoomKey: roomName(room), DisplayName: inventWord(room)}
	for _, user := range membersOf(room, f.N) {
		request.Members = append(request.Members, harness.UserName(user))
	}
	for i := range roomHistory {
		request.Messages = append(request.Messages, &adminpb.ImportedMessage{
			Id:         strconv.Itoa(i),
			Sender:     request.Members[rand.IntN(len(request.Members))],
			CreateTime: timestamppb.New(time.Now().Add(time.Duration(i-roomHistory) * time.Hour)),
			Text:       lines[rand.IntN(len(lines))],
		})
	}

	// An import is idempotent, and may time out on a busy machine.
	var response *adminpb.ImportMessagesResponse
	err := harness.Retry(ctx, time.Minute, func(ctx context.Context) (err error) {
		response, err = f.host.ImportMessages(ctx, request)
		return err
	})
	if err == nil && len(response.Notes) > 0 {
		return "", fmt.Errorf("the import has the note %v", response.Notes[0])
	}
	return response.GetRoomId(), err
}
