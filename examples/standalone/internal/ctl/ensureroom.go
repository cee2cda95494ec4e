package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

func ensureRoom(ctx context.Context, c *call) error {
	key := c.arguments[0]
	users := c.arguments[1:]
	old, err := c.cluster.RoomByKey(ctx, key)
	isNew := errors.Is(err, client.ErrNoSuchRoom)
	switch {
	case isNew && strings.HasPrefix(key, keyMark):
		return config.UsageErrorf("KEY is the key itself; omit %s", keyMark)
	case isNew && c.mustExist:
		return fmt.Errorf("%w: %s%s", client.ErrNoSuchRoom, keyMark, key)
	case !isNew && err != nil:
		return err
	}

	newUsers, err := findUsersWithoutAccount(ctx, c, users...)
	if err != nil {
		return err
	}
	if old.LastSeq > 0 {
		if err := confirmShorterLife(c, old); err != nil {
			return err
		}
	}

	room := admin.Room{
		Key:         key,
		Members:     users,
		DisplayName: c.displayName,
		Data:        c.data,
		Unread:      c.unread,
		Archived:    c.archived,
		DeleteAfter: toTimeLimit(c.deleteAfter),
		MustExist:   c.mustExist,
	}
	r, err := ensureWithRules(ctx, c, room, isNew)
	if err != nil {
		return err
	}

	if isNew && len(users) == 0 {
		c.note("no room had this key, so the room is new")
	}
	printKeyedRoom(c, r)
	return checkAddedUsers(ctx, c, r.ID, users, newUsers)
}

// ensureWithRules changes only the rules that the flags name. They apply before a
// new member does, who could otherwise read a history that they hide.
func ensureWithRules(ctx context.Context, c *call, room admin.Room, isNew bool) (client.Room, error) {
	change := func(rules *client.Rules) {
		for _, text := range c.rules {
			_ = cli.ChangeRule(rules, text) // the flag has checked it
		}
		rules.Retention = cmp.Or(toTimeLimit(c.settings.Retention), rules.Retention)
	}

	switch {
	case len(c.rules) == 0 && c.settings.Retention == nil:
	case isNew:
		room.Rules = &client.Rules{}
		change(room.Rules)
	default:
		if _, err := c.cluster.ChangeRules(ctx, room.Key, change); err != nil {
			return client.Room{}, err
		}
	}
	return c.cluster.EnsureRoom(ctx, room)
}

// toTimeLimit converts the value of a flag, which is nil without the flag, and 0
// for no limit.
func toTimeLimit(d *durationpb.Duration) time.Duration {
	if d == nil {
		return 0
	}
	return cmp.Or(d.AsDuration(), client.KeepForever)
}

// confirmShorterLife requires --yes if a room or its messages would be deleted
// earlier than before.
func confirmShorterLife(c *call, old client.Room) error {
	isShorter := func(next *durationpb.Duration, old time.Duration) bool {
		return next.AsDuration() > 0 && (old <= 0 || next.AsDuration() < old)
	}
	name := fmt.Sprintf("%s%s (%s, %s)", keyMark, old.Key, old.ID, formatCount(old.Members, "member", "members"))

	// Both print their steps, because one --yes confirms both.
	var retentionErr, lifetimeErr error
	if next := c.settings.Retention; isShorter(next, old.Rules.Retention) {
		retentionErr = c.confirm("remove messages older than " + formatTimeLimit(next) + " from " + name)
	}
	if next := c.deleteAfter; isShorter(next, old.DeleteAfter) {
		lifetimeErr = c.confirm("delete the room " + name + " once it has had no message for " + formatTimeLimit(next))
	}
	return cmp.Or(retentionErr, lifetimeErr)
}

func printKeyedRoom(c *call, r client.Room) {
	object := map[string]any{
		"id":           r.ID,
		"members":      r.Members,
		"key":          r.Key,
		"display_name": r.DisplayName,
		"archived":     r.Archived,
		"slow_mode":    r.Rules.SlowMode.String(),
		"delete_after": r.DeleteAfter.String(),
	}
	c.printRow(nil, "ID", "MEMBERS", "KEY", "DISPLAY NAME")
	c.printRow(object, r.ID, fmt.Sprint(r.Members), r.Key, r.DisplayName)

	details := describeTimes(r)
	if r.Archived {
		details = append(details, "archived")
	}
	if len(details) > 0 {
		c.printRow(nil, strings.Join(details, ", "))
	}
}

// checkAddedUsers names the banned and the deleted users, whom EnsureRoom skips.
func checkAddedUsers(ctx context.Context, c *call, room string, users, newUsers []string) error {
	var deleted []string
	for _, user := range users {
		switch role, err := findRole(ctx, c, room, user); {
		case err != nil:
			return err
		case role == roleOfNoAccount:
			deleted = append(deleted, user)
		case role == roleBanned:
			c.note("%s is banned, and was not added; admin end-ban ends the ban", user)
		case slices.Contains(newUsers, user):
			c.noteNewAccount(user)
		}
	}
	if len(deleted) > 0 {
		return fmt.Errorf("deleted users were not added: %w", unknownUsersError(deleted))
	}
	return nil
}
