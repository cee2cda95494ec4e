package browsertest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// startHostUsers runs testdata/hostusers.go, and returns its URL.
func startHostUsers(t *testing.T) (url string) {
	t.Helper()
	file := filepath.Join(tempDir, "hostusers")
	if err := build(file, "internal/dev/browsertest/testdata/hostusers.go"); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file, filepath.Join(t.TempDir(), "data"))
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	if _, err := fmt.Fscanln(out, &url); err != nil {
		t.Fatal(err)
	}
	return url
}

// TestPage_HostUsers: the page shows display names and never an ID, and the
// completion tells two members with the same display name apart.
func TestPage_HostUsers(t *testing.T) {
	waits.enter(t)
	p := newProfile(t)
	url := startHostUsers(t)
	setup := person{p.openTab(t, url+"/session.json"), t, "setup"}
	setup.run(`const { Client, toRoom } = await import("/chat/client.js");
	  const [ann, kim, otherKim, unnamed] = ["a", "b", "B", "c"].map((x) => new Client({ token: "Xk3P" + x }));
	  globalThis.roomId = (await ann.rooms.createRoom({ name: "plans" })).room.id;
	  for (const user of [kim, otherKim, unnamed]) {
	    await user.rooms.joinRoom({ room: { case: "name", value: "plans" } });
	    await user.messages.send({ target: toRoom(roomId), text: "hello @Ann Lee", mentions: ["Xk3Pa"] });
	  }
	  await kim.messages.send({ target: { to: { case: "user", value: "Xk3Pa" } }, text: "psst" });
	  await otherKim.rooms.createRoom({ name: "secret" }).then(({ room }) =>
	    otherKim.rooms.setRole({ roomId: room.id, user: "Xk3Pa", role: 3 }));
	  globalThis.mentions = async () => (await ann.messages.listMessages({ target: toRoom(roomId) })).messages
	    .filter((m) => m.sender === "Xk3Pa").map((m) => m.text + "=" + m.mentions).join(";")`)

	ann := person{p.openTab(t, url+"/?as=Xk3Pa#"+eval[string](t, setup, `roomId`)), t, "Ann Lee"}
	ann.sees("#account", "Ann Lee")
	ann.sees(".messages", "Unnamed user")
	ann.sees(".mention.own", "@Ann Lee")
	ann.sees("#side", "Kim invites you")
	ann.say("typed @Kim ")
	ann.sees(".messages", "typed @Kim")
	ann.run(`const input = document.querySelector(".composer textarea");
	  input.value = "chosen @k";
	  input.dispatchEvent(new Event("input"))`)
	ann.sees("#name-Xk3PB", "Kim")
	ann.run(`document.querySelector("#name-Xk3PB").dispatchEvent(new Event("pointerdown"));
	  document.querySelector(".composer").requestSubmit()`)
	waitFor(t, setup, `mentions().then((text) => text === "chosen @Kim=Xk3PB;typed @Kim=")`)
	ann.sees(".mention", "@Kim")

	const shown = `[document.title, document.body.textContent, ...[...document.querySelectorAll("*")]
	  .flatMap((e) => [e.title, e.ariaLabel, e.placeholder])].join(" ").match(/.{0,40}xk3p.{0,40}/is)?.[0] ?? ""`
	if got := eval[string](t, ann, shown); got != "" {
		t.Errorf("the page shows an ID: %s", got)
	}

	// A user with a cookie transfers a file.
	setup.run(`document.cookie = "user=Xk3Pb";
	  const { files } = new (await import("/chat/client.js")).Client({ user: "Xk3Pb" });
	  const { uri } = await files.upload(new Blob(["tea"]));
	  globalThis.texts = await (await files.download(uri)).text() + await (await fetch(await files.url(uri))).text()`)
	if got := eval[string](t, setup, `texts`); got != "teatea" {
		t.Errorf("the file and its URL have %q", got)
	}
}
