import assert from "node:assert/strict";
import { test } from "node:test";
import slackCases from "../../../internal/slack/testdata/mrkdwn.json" with { type: "json" };
import { completeMarkdown } from "../ui/message/growing.ts";
import { parse } from "../ui/message/formatting.ts";
import { isPlain, parsePlain } from "../ui/message/plain.ts";

/**
 * outline returns the tree of a text in a short form, with the names of HTML:
 * p(strong(bold) a[href](label)). TestText in internal/dev/browsertest checks
 * the elements that a page makes of such a tree.
 */
const outline = (text) => parse(text, []).map(describe).join("");

const tags = { paragraph: "p", quote: "blockquote", rule: "hr", row: "tr" };

function describe(part) {
  if (typeof part === "string") return part;
  const inner = part.parts.map(describe).join("");
  switch (part.kind) {
    case "list":
      return `${".)".includes(part.marker) ? "ol" : "ul"}(${inner})`;
    case "item": {
      const state = part.checked ? "[Done]" : "[Not done]";
      const checkbox = part.checked === undefined ? "" : state;
      return `li${part.number === undefined ? "" : `[${part.number}]`}(${checkbox}${inner})`;
    }
    case "cell":
      return `${part.isHeader ? "th" : "td"}(${inner})`;
    case "formula":
      return `${part.isBlock ? "Math" : "math"}(${part.tex})`;
    case "codeblock":
      return `pre[${part.label}](${inner})`;
    case "link":
      return `a[${part.href}](${inner}${part.target ? ` target((${part.target}))` : ""})`;
    default:
      return `${tags[part.kind] ?? part.kind}(${inner})`;
  }
}

// A case without an outline is one paragraph with the text as it was typed.
const texts = [
  ["a\nb\n\nc", "p(a\nb)p(c)"],
  ["**b** *i* _i_ ~~s~~ `*c*`", "p(strong(b) em(i) em(i) del(s) code(*c*))"],
  [
    "これは**「重要」**です **注意：**Go 中文*强调*中文",
    "p(これはstrong(「重要」)です strong(注意：)Go 中文em(强调)中文)",
  ],
  ["# Title\ntext\n\n---", "heading(Title)p(text)hr()"],
  ["> question\nanswer", "blockquote(p(question))p(answer)"],
  ["- a\n  - b\nthanks", "ul(li(p(a)ul(li(p(b)))))p(thanks)"],
  ["1. a\nnote\n2. b\n5. c", "ol(li[1](p(a)))p(note)ol(li[2](p(b))li[5](p(c)))"],
  ["- [x] a\n- [ ] b", "ul(li([Done]p(a))li([Not done]p(b)))"],
  ["a|b\n-|-\n`x|y`|2\nend", "table(tr(th(a)th(b))tr(td(code(x|y))td(2)))p(end)"],
  ['1. run\n   ```go\n   if s == "```" {\n    x()\n   ```', 'ol(li[1](p(run)pre[go](if s == "```" {\n x())))'],
  ["see ```a\nb``` here", "p(see)pre[](a\nb)p(here)"],
  ["> ```\n> a\n> ```", "blockquote(pre[](a))"],
  ["\\*a\\* b", "p(*a* b)"],

  // No character disappears.
  ["snake_case_name __init__ 2*3*4 x**2+y**2 (a)*(b)*(c) ~5 to ~10"],
  ["*.js,*.ts src/*.js lib/*.ts /* a */ b /* c */"],
  ["¯\\_(ツ)_/¯ ¯\\_(ツ)_/¯ ^_^ -_- ^_^ *_*"],
  ["C:\\paths\\_new\\*.txt \\\\server\\a \\d+\\.\\d"],
  ["[1]: note\n[1] a[0](x) &amp; &#35;"],
  ["<b>a</b> <!-- b -->\n<div>\n<img src=x onerror=alert(1)>"],
  [">5 users\n-\n#\n2024. What a year\n==="],
  ["a:\n    b: 1"],
  ["a|b\n-|-\n1|2|3"],
  ["***"],
  ["```"],
  ["123"],
  ["©"],
  ["it`s one\nline"],

  // A link ends before the punctuation around it.
  ["请看https://example.org/a，然后回复", "p(请看a[https://example.org/a](https://example.org/a)，然后回复)"],
  ["(see https://a.org/Go_(game))", "p((see a[https://a.org/Go_(game)](https://a.org/Go_(game))))"],
  ["open `https://example.org/a` now", "p(open code(https://example.org/a) now)"],
  [
    "[https://a.org/a] «https://a.org/b»",
    "p([a[https://a.org/a](https://a.org/a)] «a[https://a.org/b](https://a.org/b)»)",
  ],
  ["(It is at https://a.org/b.)", "p((It is at a[https://a.org/b](https://a.org/b).))"],
  [
    "**https://a.org/_b_**؟ www.a.orgです",
    "p(strong(a[https://a.org/_b_](https://a.org/_b_))؟ a[https://www.a.org/](www.a.org)です)",
  ],
  [
    "www.a.org,then https://a.org's renée@a.org",
    "p(a[https://www.a.org/](www.a.org),then a[https://a.org/](https://a.org)'s renée@a.org)",
  ],
  ["ann@example.org, git@example.org:a", "p(a[mailto:ann@example.org](ann@example.org), git@example.org:a)"],

  // An address without a scheme needs a known top-level domain and a path.
  ["see example.com/returns.", "p(see a[https://example.com/returns](example.com/returns).)"],
  ["(My-shop.co.uk:8080/a_b_c?d)", "p((a[https://my-shop.co.uk:8080/a_b_c?d](My-shop.co.uk:8080/a_b_c?d)))"],
  [
    "_a.org/b_ so...c.de/e 请看t.me/f",
    "p(em(a[https://a.org/b](a.org/b)) so...a[https://c.de/e](c.de/e) 请看a[https://t.me/f](t.me/f))",
  ],
  ["münchen.de/a", "p(a[https://xn--mnchen-3ya.de/a](münchen.de/a target((xn--mnchen-3ya.de))))"],
  ["README.md Node.js/Deno example.com README.md/LICENSE ASP.NET/Core main.py/x localhost:80/a"],
  ["src/example.com/a C:\\b.com/c my_shop.com/a @shop.example.com/a ftp://a.com/b"],

  // A link cannot hide where it leads, run a script or load a picture.
  [
    "[the `docs`](https://a.org) ![cat](https://a.org/c.png)",
    "p(a[https://a.org/](the code(docs)) a[https://a.org/c.png](cat))",
  ],
  ["[bank.com](https://evil.org)", "p(a[https://evil.org/](bank.com target((evil.org))))"],
  ["[`bank`\u200b．com](https://evil.org)", "p(a[https://evil.org/](code(bank)\u200b．com target((evil.org))))"],
  ["[bank](https://evil.org).com", "p(a[https://evil.org/](bank target((evil.org))).com)"],
  ["bank.[com/login](https://evil.org)", "p(bank.a[https://evil.org/](com/login target((evil.org))))"],
  ["[bank\u200a.\u0323com](https://evil.org)", "p(a[https://evil.org/](bank\u200a.\u0323com target((evil.org))))"],
  ["[\u202emoc.knab.ws](https://moc.knab.ws)", "p(a[https://moc.knab.ws/](\u202emoc.knab.ws target((moc.knab.ws))))"],
  ["[a.org/good](https://a.org/bad)", "p(a[https://a.org/bad](a.org/good target((a.org/bad))))"],
  ["https://bank.com@evil.org", "p(a[https://bank.com@evil.org/](https://bank.com@evil.org target((evil.org))))"],
  ["[a](javascript:alert(1)) [b](data:text/html,x) <javascript:alert(1)> [c](//evil.org) file:///etc"],
];

for (const [text, want = `p(${text})`] of texts) {
  test(`Markdown: ${JSON.stringify(text)}`, () => assert.equal(outline(text), want));
}

for (const unit of ["*a* ", "*a _b ", "- a\n", "`a` ", "a\n\n", "www.a.b "]) {
  test(`Markdown: 16 kB of ${JSON.stringify(unit)} are too much to format`, () => {
    const text = unit.repeat(16_000 / unit.length) + "b_ a*";
    assert.equal(outline(text), `p(${text})`);
  });
}

// The texts of bots and of the application are standard Markdown with formulas.
const standardTexts = [
  ["[your order](/orders/7)", "p(a[https://page/orders/7](your order))"],
  ["see example.com/returns, Node.js/Deno", "p(see a[https://example.com/returns](example.com/returns), Node.js/Deno)"],
  ["[a.org/b](https://evil.org)", "p(a[https://evil.org/](a.org/b target((evil.org))))"],
  ["[call us](tel:+15550100)", "p(a[tel:+15550100](call us))"],
  ["[a][1] <https://a.org>\n\n[1]: https://b.org", "p(a[https://b.org/](a) a[https://a.org/](https://a.org))"],
  ["| a |\n|---|\n| one<br>two |", "table(tr(th(a))tr(td(one\ntwo)))"],
  ["Overview\n========\n\n    code $x$", "heading(Overview)pre[](code $x$)"],
  ["__bold__ 2*3*4 \\_a\\_ &amp; &#35; &#xfdd0;0&#xfdd1;", "p(strong(bold) 2em(3)4 _a_ & # \ufffd0\ufffd)"],
  ["3. a\n\n   b\n3. c\n- [x] d", "ol(li[3](p(a)p(b))li[4](p(c)))ul(li([Done]p(d)))"],
  ["- [x] a\n\n- [ ] b", "ul(li([Done]p(a))li([Not done]p(b)))"],
  ["The area is \\( \\frac{a}{2} \\).", "p(The area is math(\\frac{a}{2}).)"],
  ["\\[\ny = 2x\n- 3\n\\]", "p(Math(y = 2x\n- 3))"],
  ["> $$a_1 *\n> b_2 * c$$ and $|x|$", "blockquote(p(Math(a_1 *\nb_2 * c) and math(|x|)))"],
  ["`$a` and `b$` \\[1\\]", "p(code($a) and code(b$) [1])"],
  ["from $5 to $10, $5-$10, $5/$.50, $HOME/$USER, $HOME/$(pwd)"],
  ["$$\nx\n> 0\n$$ \\[ x \\] $$\\$5$$", "p(Math(x\n> 0) Math(x) Math(\\$5))"],
  ["|a|b|\n|-|-|\n|$$|$$|\n|$5|10$|", "table(tr(th(a)th(b))tr(td($$)td($$))tr(td($5)td(10$)))"],
  ["A: $$ cheap\n\nB: $$$", "p(A: $$ cheap)p(B: $$$)"],
  ["**注意：**请看https://a.com。然后", "p(strong(注意：)请看a[https://a.com/](https://a.com)。然后)"],
  ["a[^1]\n\n[^1]: note\n\n[Name]: none", "p(a[^1])p([^1]: note)p([Name]: none)"],
  [`*a*\n\n\`\`\`\n${"x".repeat(3000)}\n\`\`\``, `p(em(a))pre[](${"x".repeat(3000)})`],
  [
    "[$a$](https://evil.org) [555](tel:900)",
    "p(a[https://evil.org/](math(a) target((evil.org))) a[tel:900](555 target((900))))",
  ],
  ["<b>a</b> <img src=x onerror=alert(1)> [a](javascript:alert(1)) [b](java&#115;cript:x) [c](data:text/html,x)"],
  ["![cat](https://a.org/c.png)", "p(a[https://a.org/c.png](cat))"],
  ["[![a](https://a.org)](https://b.org)", "p(a[https://b.org/](a))"],
  [
    "[bank.com](//evil.org) [bank.com](tel:1)",
    "p(a[https://evil.org/](bank.com target((evil.org))) a[tel:1](bank.com target((1))))",
  ],
];

for (const [text, want = `p(${text})`] of standardTexts) {
  const got = () => parse(text, [], true).map(describe).join("");
  test(`standard Markdown: ${JSON.stringify(text.slice(0, 80))}`, () => assert.equal(got(), want));
}

for (const unit of ["*a _b ", "[a](", "> ", "- ", "a|", " ", "$a$ ", "[[a]] "]) {
  test(`standard Markdown: 16 kB of ${JSON.stringify(unit)} are too much to format`, () => {
    const text = unit.repeat(16_000 / unit.length) + "b";
    assert.deepEqual(parse(text, [], true), [{ kind: "paragraph", parts: [text] }]);
  });
}

// The beginnings of streamed answers, and their outlines while they grow.
const beginnings = [
  ["a **b", "p(a strong(b))"],
  ["a **b*", "p(a strong(b))"],
  ["a **", "p(a)"],
  ["**a** *b c ", "p(strong(a) em(b c))"],
  ["**a `b *c", "p(strong(a code(b *c)))"],
  ["a `", "p(a)"],
  ["a `b`", "p(a code(b))"],
  ["~~a", "p(del(a))"],
  ["2*3 snake_case *.js", "p(2*3 snake_case *.js)"],
  ["これは**重要", "p(これはstrong(重要))"],
  ["a\n``", "p(a)"],
  ["a\n```go\n", "p(a)"],
  ["```go\nx **y\n``", "pre[go](x **y)"],
  ["```\nx\n```\n", "pre[](x)"],
  ["see [the docs](https://a.o", "p(see the docs)"],
  ["a[0", "p(a[0)"],
  ["- a\n-", "ul(li(p(a)))"],
  ["a\n\n## ", "p(a)"],
  ["a\n\n| b | c |\n|--", "p(a)"],
  ["| b | c |\n|-|-|\n| d", "table(tr(th(b)th(c))tr(td(d)td()))"],
];

for (const [text, want] of beginnings) {
  test(`growing Markdown: ${JSON.stringify(text)}`, () => assert.equal(outline(completeMarkdown(text)), want));
}

test("a text of Slack reads as it did there", () => {
  const withoutEscapes = (text) => text.replace(/[\u2060\u200a]/g, "");
  assert.deepEqual(
    slackCases.map(({ markdown }) => withoutEscapes(outline(markdown))),
    slackCases.map(({ page }) => page),
  );
});

test("a plain text has the same tree with and without marked", () => {
  const pieces = [
    ..."ab1 \t\n\n\r.)(:!#>+=-*_~|`$<&[]\\@語😀\u00a0\u2028",
    "https://a.example/x",
    "www.a.example",
    "a@b.example",
  ];
  let seed = 1;
  const pick = (n) => {
    seed = (seed * 48271) % 2147483647;
    return seed % n;
  };

  let compared = 0;
  for (let i = 0; i < 40_000; i++) {
    const text = Array.from({ length: 1 + pick(7) }, () => pieces[pick(pieces.length)]).join("");
    const isStandard = i % 2 === 1;
    if (!isPlain(text, isStandard)) continue;

    const plain = parsePlain(text, []).map(describe).join("");
    assert.equal(plain, parse(text, [], isStandard).map(describe).join(""), JSON.stringify([text, isStandard]));
    compared++;
  }
  assert.ok(compared > 5000, `only ${compared} texts are plain`);
});
