package browsertest

import "testing"

// TestPage_Thread: two people discuss a message in a thread, with and without
// following it.
func TestPage_Thread(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ann.setSize(1440, 900)
	ann.loadPage(room)
	ben.loadPage(room)
	reply := func(a person, text string) {
		t.Helper()
		a.fill("#thread textarea", text)
		a.sees("#thread .messages > li:not(.pending)", text)
		a.hasOnce(text)
	}

	// Ben opens the thread before it exists, and does not follow it.
	ann.say("lunch?")
	ben.openMenu("lunch?", "Reply in thread")
	ben.sees("#thread .root", "lunch?")
	ann.openMenu("lunch?", "Reply in thread")
	reply(ann, "pizza")
	ben.hasOnce("pizza")
	ben.openMenu("pizza", "Save for me")
	ann.typeFor(ben, "#thread")
	reply(ann, "or soup")
	ben.openMenu("or soup", "👍")
	ben.sees("#thread .reactions", "👍 1")
	ann.sees("#thread .reactions", "👍 1")
	ann.sees("#room .replies", "2 replies")
	ann.misses("#room .messages", "pizza")
	ben.misses("#threads", "")

	// Saved messages and addresses lead to the thread.
	ben.loadPage(room + "/1")
	ben.hasOnce("pizza")
	ben.click("[title='Back to the room']", "")
	ben.choose("#account", "Saved messages")
	ben.click("#panel .jump", "pizza")
	ben.sees("#thread .messages", "pizza")

	// Followers have unread replies.
	ben.click("#follow", "Follow")
	ben.sees("#threads", "lunch?")
	ben.click("[title='Back to the room']", "")
	reply(ann, "at noon")
	ben.sees("#room .replies", "3 replies 1 new")
	ben.loadPage(room)
	ben.click("#threads .unread", "lunch?")
	ben.sees("#thread .new", "at noon")
	ben.misses("#threads .unread", "")
	ben.click("#follow", "Unfollow")
	ben.misses("#threads", "")

	// Threads have the rule for messages, unless they have their own.
	setRule := func(name, role string) {
		t.Helper()
		ann.click("#panel button", "Change rules")
		ann.fill("dialog [name="+name+"]", role)
		ann.misses("dialog", "")
	}
	const member, nobody = "5", "8"
	ann.click("#title", "")
	setRule("send", nobody)
	ben.sees("#thread textarea:disabled", "")
	ann.sees("#room textarea:disabled", "")
	setRule("threadReply", member)
	ben.sees("#thread textarea:enabled", "")
	reply(ben, "fine")
	ben.sees("#follow", "Unfollow")

	// The thread ends and continues with the membership.
	ann.choose("[title='Actions for "+ben.name+"']", "Remove from the room")
	ben.misses("#thread, #threads", "")
	ann.click("#panel button", "Invite")
	ann.fill("dialog [name=user]", ben.name)
	ben.click("#invitations button", "Join")
	ben.sees("#threads", "lunch?")
}

// TestPage_ThreadWithoutRoot: a thread works for a user who cannot read its
// root, with and without following it. The root is hidden, because an expiry
// would take minutes.
func TestPage_ThreadWithoutRoot(t *testing.T) {
	pages.enter(t)
	ann, ben, room := registerPair(t)
	ann.run(`await chat.messages.send({ target: toRoom(roomId), text: "lunch?" });
	  const target = { to: { case: "threadRoot", value: { roomId, seq: 1n } } };
	  for (const text of ["pizza", "soup"]) await chat.messages.send({ target, text })`)
	ben.run(`await chat.messages.hideMessages({ roomId, seqs: [1n] })`)
	for _, text := range []string{"salad", "rice"} {
		ben.loadPage(room + "/1")
		ben.hasOnce("pizza")
		ben.hasOnce("soup")
		ben.fill("#thread textarea", text)
		ben.hasOnce(text)
	}
}
