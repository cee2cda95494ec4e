package browsertest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// outlineScript defines outline(text, fields), which shows a message in the
// page and returns its elements in a short form: b(bold) a[href](label).
const outlineScript = `
  const describe = (n) => {
    if (n.nodeType !== Node.ELEMENT_NODE) return n.nodeType === Node.TEXT_NODE ? n.data : "";
    const inner = [...n.childNodes].map(describe).join("");
    if (n.matches("chat-code")) return "pre[" + n.label + "](" + n.code + ")";
    if (n.matches(".task")) return "[" + n.ariaLabel + "]";
    if (n.matches(".table, tbody, .markdown:not(.large)")) return inner;
    const detail = n.getAttribute("href") ?? n.getAttribute("value");
    return (n.classList.item(n.classList.length - 1) ?? n.localName) + (detail ? "[" + detail + "]" : "") + "(" + inner + ")";
  };
  globalThis.outline = async (text, fields) => {
    const content = (globalThis.content ??= $(".frame").appendChild(document.createElement("chat-content")));
    content.message = { text, ...fields };
    await content.updateComplete;
    return describe(content.querySelector(".markdown"));
  }`

// textCases has a text for each kind of element, and its outline. The sign ´
// stands for a backtick. rpc/web/js/test/markdown.test.mjs tests the syntax.
var textCases = [][2]string{
	{"**b** *i* ~~s~~ ´*c*´\n\n<img src=x onerror=alert(1)> &amp;", "p(strong(b) em(i) del(s) code(*c*))p(<img src=x onerror=alert(1)> &amp;)"},
	{"# Title\n> quote\n\n---", "heading(strong(Title))blockquote(p(quote))hr()"},
	{"- [x] a\n- [ ] b", "ul(li([Done]p(a))li([Not done]p(b)))"},
	{"2. a\n5. b", "ol(li[2](p(a))li[5](p(b)))"},
	{"a|b\n-|-\n1|2", "table(tr(th(a)th(b))tr(td(1)td(2)))"},
	{"´´´go\nx()\n´´´", "pre[go](x())"},
	{"[bank.com](https://evil.org)", "p(a[https://evil.org/](bank.com target((evil.org))))"},
	{"🎉 👍🏽 👩‍👩‍👧 🇩🇪 1️⃣", "large(p(🎉 👍🏽 👩‍👩‍👧 🇩🇪 1️⃣))"}, {"123", "p(123)"}, {"©", "p(©)"},
}

// TestText shows texts in one element, without sending them.
func TestText(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.setDisplayName("Ben *B* Okafor")
	ben.send(room, "**hello**")
	tab := ann.open(room.tag(), pageOptions{script: outlineScript})
	tab.sees(".rows", "Okafor")
	tab.sees(".text strong", "hello") // so the parser has arrived

	check := func(text, fields, want string) {
		t.Helper()
		text = strings.ReplaceAll(text, "´", "`")
		want = strings.ReplaceAll(want, "´", "`")
		if got := eval[string](t, tab, fmt.Sprintf("outline(%s, %s)", quote(text), fields)); got != want {
			t.Errorf("%.200q:\n got %.200q\nwant %.200q", text, got, want)
		}
	}
	for _, c := range textCases {
		check(c[0], "{}", c[1])
	}

	// Only what has notified somebody is marked.
	both := fmt.Sprintf("{ mentions: [%q, %q], mentionsEveryone: true }", ann.name, ben.name)
	check("请问＠"+ben.name+"さん **@"+ann.name+"** @everyone", both,
		"p(请问mention(@Ben *B* Okafor)さん strong(own(@"+ann.name+")) own(@everyone))")
	check("_@"+ben.name+"_", both, "p(em(mention(@Ben *B* Okafor)))")
	check("@ben *b* okafor", both, "p(mention(@Ben *B* Okafor))")
	check("´@everyone´ [@everyone](https://a.org) a.org/@everyone", both, "p(code(@everyone) a[https://a.org/](@everyone) a[https://a.org/@everyone](a.org/@everyone))")
	check("@everyone @"+ben.name, "{}", "p(@everyone @"+ben.name+")")

	// A text that needs too much work or too many elements is not formatted.
	for _, text := range []string{
		strings.Repeat("```\na\n```\n", 1000),
		strings.Repeat("> ", 8000) + "a", strings.Repeat("- ", 8000) + "a", strings.Repeat("*", 8000) + "a" + strings.Repeat("*", 8000),
		strings.Repeat("|a", 2000) + "\n" + strings.Repeat("|-", 2000) + strings.Repeat("\n|", 4000), strings.Repeat(`[\`, 8000) + "*a*",
	} {
		tab.expect(fmt.Sprintf(`outline(%s).then(() => content.querySelectorAll("*").length < 30)`, quote(text)), "true")
	}

	// The elements of a long list are created only for those who unfold it.
	tab.expect(`outline("- a\n".repeat(700)).then(() => content.querySelectorAll("*").length < 220)`, "true")
	tab.run(`content.querySelector(".fold").click(); await content.updateComplete`)
	tab.expect(`content.querySelectorAll("li").length`, "700")
}

// TestText_SlowCode: a block that takes long to get its colors leaves the next
// one plain, so that hostile code cannot freeze the page again and again. The
// clock that the highlighter sees advances two seconds with each reading.
func TestText_SlowCode(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	ben.send(room, "```go\nfunc a()\n```\n```go\nfunc b()\n```")
	tab := ann.open(room.tag(), pageOptions{script: `{
	  const now = performance.now.bind(performance);
	  globalThis.readings = 0;
	  performance.now = () => (new Error().stack.includes("/highlight-") ? ++readings * 2000 : now());
	}`})
	tab.sees("chat-code .keyword", "func")
	tab.waitFor(`readings >= 3`) // before and after the first block, and before the second one
	tab.expect(`$$("chat-code").length + " " + $$("chat-code .keyword").length`, "2 1")
}

// TestText_CodeAndFolding: code gets colors without moving and can be copied, a
// long text is folded, and nothing leaves its message.
func TestText_CodeAndFolding(t *testing.T) {
	pages.enter(t)
	ann, ben, room := newPair(t)
	code := "func main() {\n\tprintln(\"<b>" + strings.Repeat("wide ", 40) + "\")\n}"
	room.importMessages(importedTexts(ben,
		strings.Repeat("line\n", 100)+"https://example.org/end",
		strings.Repeat("Z"+strings.Repeat("\u0301", 40), 12)+strings.Repeat("_wide", 50),
		strings.Repeat("|column", 30)+"\n"+strings.Repeat("|-", 30),
		"```go\n"+code+"\n```")...)

	tab := ann.open(room.tag(), pageOptions{phone: true, script: `navigator.clipboard.writeText = async (s) => (globalThis.copied = s)`})
	tab.sees("chat-code .keyword", "func")
	tab.click("chat-code button", "Copy code")
	tab.sees("chat-code", "Copied")
	tab.expect(`copied`, code)
	tab.expect(`$(".scroll").scrollWidth - $(".scroll").clientWidth`, "0")
	tab.expect(`$$("chat-content > .text").every((e) => getComputedStyle(e).contain === "paint")`, "true")

	tab.run(`const block = $("chat-code"), height = block.offsetHeight;
	  block.label = "unknown";
	  await block.updateComplete;
	  globalThis.shift = [block.offsetHeight - height, $$("chat-code .keyword").length]`)
	tab.expect(`shift`, "0,0")

	const isFolded = `$("chat-content").offsetHeight < 600`
	tab.expect(`$$(".fold").length + " " + (`+isFolded+`)`, "1 true")
	tab.click(".fold", "Show more")
	tab.waitFor(`!(` + isFolded + `)`)
	tab.click(".fold", "Show less")
	tab.waitFor(isFolded)
	tab.focus("chat-content a", "/end")
	tab.waitFor(`!(` + isFolded + `)`)
}

// TestCards: a renderer may come late, fail, and clean up after its card.
func TestCards(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	order := room.post(client.Draft{Type: "order", Text: "text of order", Data: `{"id":7}`})
	for _, kind := range []string{"note", "throws", "rejects", "unknown"} {
		room.post(client.Draft{Type: kind, Text: "text of " + kind, Data: "<b>no JSON"})
	}
	tab := ann.open(room.tag(), pageOptions{css: `.order { position: fixed; inset: 0; color: rgb(1, 2, 3) }`})
	tab.sees(".rows", "text of order")

	tab.run(`globalThis.calls = [];
	  ui.registerCard("throws", () => { throw new Error("expected") });
	  ui.registerCard("rejects", () => Promise.reject(new Error("expected")));
	  globalThis.remove = ui.registerCard("note", async (data) => data, $("chat-room"));
	  ui.registerCard("unknown", () => "for another element", document.createElement("chat-room"));
	  ui.registerCard("order", (data, message, { signal }) => {
	    calls.push("show " + message.type);
	    signal.onabort = () => calls.push("abort");
	    return Object.assign(document.createElement("p"), { className: "order", textContent: "Order " + data.id });
	  })`)
	tab.waitFor(`document.querySelector("chat-room").textContent === "Order 7<b>no JSON"`)
	tab.misses(".rows", "text of order")
	tab.expect(`$$(".markdown").map((e) => e.textContent)`, "text of throws,text of rejects,text of unknown")
	tab.expect(`[getComputedStyle($(".order")).color, $(".order").offsetHeight < 100]`, "rgb(1, 2, 3),true")

	tab.run(`remove(); await chat.messages.react({ roomId: %q, seq: %dn, key: "👍" })`, room.ID, order)
	tab.sees(".rows", "text of note")
	tab.sees(".reactions", "👍")

	tab.run(`(globalThis.element = $("chat-room")).remove()`)
	tab.waitFor(`calls.join() === "show order,abort" && element.childElementCount === 0`)
	tab.run(`document.body.append(element)`)
	tab.sees(".order", "Order 7")
}

// TestCards_RestoredHTML: HTML that a page has stored, as htmx does for its
// history, contains the cards of that time. A later page does not show them.
func TestCards_RestoredHTML(t *testing.T) {
	pages.enter(t)
	ann, _, room := newPair(t)
	room.post(client.Draft{Type: "alert", Text: "text of alert"})
	tab := ann.open(`<main></main>`, pageOptions{script: `ui.registerCard("alert", () => sessionStorage.html ? "closed" : "open");
	  const policy = trustedTypes.createPolicy("history", { createHTML: (html) => html });
	  document.querySelector("main").innerHTML = policy.createHTML(sessionStorage.html ?? ` + strconv.Quote(room.tag()) + `)`})
	const shownCards = `[...$("chat-room").children].filter((e) => e.assignedSlot).map((e) => e.textContent).join()`
	tab.waitFor(shownCards + ` === "open"`)

	tab.run(`sessionStorage.html = $("main").innerHTML`)
	tab.reload()
	tab.waitFor(shownCards + `.includes("closed")`)
	tab.expect(shownCards, "closed")
}

func importedTexts(sender testUser, texts ...string) (messages []*adminpb.ImportedMessage) {
	for i, text := range texts {
		messages = append(messages, &adminpb.ImportedMessage{Id: fmt.Sprint(i), Sender: sender.name, Text: text, CreateTime: timestamppb.Now()})
	}
	return messages
}
