// This module contains marked, so it loads only for a text that may need it; see
// plain.ts.
import type { Mentions } from "chat-client";
import { StandardParser } from "./gfm.ts";
import { ChatLexer } from "./lexer.ts";
import type { Part } from "./part.ts";
import { Parser, runParser } from "./syntax.ts";

/** parse returns the tree of a text. isStandard is for the text of a program; see gfm.ts. */
export const parse = (text: string, mentions: Mentions["ranges"], isStandard = false): Part[] =>
  runParser(isStandard ? new StandardParser() : new Parser(new ChatLexer()), text, mentions);
