/**
 * The result of a script on its way from a shard to a client: one flat list, in which each value is told by a letter and what belongs to it.
 * Behind `*`, `~` and `%` stands how many replies, or pairs of them, follow.
 */
import type { Message } from "../../../foundation/base/message.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { type ReplyForm, replyArray } from "./reply-forms.ts";
import type { ReplyWriter } from "./reply-writer.ts";

/**
 * The letters of RESP3, and of what stands in front of the result, in this order: `!` how often each command was used, `?` first words of errors
 * that the script was told, `&` the commands themselves, `@` how many milliseconds the client waits for the answer, `>` a message to be published,
 * `^` the shard on which it should run instead.
 */
export type ReplyLetter =
  "$" | ":" | "_" | "+" | "-" | "*" | "%" | "~" | "," | "(" | "=" | "#" | "!" | "?" | "&" | "@" | ">" | "^";

/** Commands that are told whole, of one script, and their arguments. */
const CALLS_TOLD_MAX = 1_000;
const BYTES_TOLD_MAX = 1024 * 1024;

/** Whether a script tells no more of its commands, when it has told so many with arguments of so many bytes. */
export function hasToldEnough(calls: number, bytes: number): boolean {
  return calls >= CALLS_TOLD_MAX || bytes > BYTES_TOLD_MAX;
}

/** A message that the script publishes. */
export interface ScriptMessage extends Message {
  /** The shard whose log has the message, whose text is then left out here. null: the receiving node has to publish it. */
  readonly loggedOn: number | null;
}

/** How often a script has used a command, and what came of it. */
export interface CommandCount {
  readonly name: string;
  readonly ok: number;
  readonly rejected: number;
  readonly failed: number;
}

/** What the node that was asked has to do besides answering. */
export interface ScriptNews {
  /** As {@link countsOf} reads it; empty: it used none. */
  readonly counts: string;
  /** First words of errors that the script was told, and not its client. */
  readonly errors: readonly string[];
  /** The commands themselves, if somebody watches. */
  readonly calls: readonly (readonly string[])[];
  readonly waitMs: number;
  readonly messages: readonly ScriptMessage[];
  /** It has done nothing, because its first key lies on this shard; null: that is not so. */
  readonly movesTo: number | null;
  /** The error that the result is; null: it is none. */
  readonly error: string | null;
}

export function newsOf(value: Reply): ScriptNews {
  const parts = Array.isArray(value) ? replyArray(value) : [];
  let counts = "";
  let errors: readonly string[] = [];
  let calls: readonly (readonly string[])[] = [];
  let waitMs = 0;
  let movesTo: number | null = null;
  const messages: ScriptMessage[] = [];
  let at = 0;
  for (; at < parts.length; at += 2) {
    const told = parts[at + 1] ?? null;
    if (parts[at] === COUNTS) counts = String(told);
    else if (parts[at] === ERRORS) errors = String(told).split(" ");
    else if (parts[at] === CALLS) calls = replyArray(told).map((args) => replyArray(args).map(String));
    else if (parts[at] === WAIT) waitMs = Number(told);
    else if (parts[at] === MESSAGE) messages.push(readMessage(told));
    else if (parts[at] === MOVE) movesTo = Number(told);
    else break;
  }
  return {
    counts,
    errors,
    calls,
    waitMs,
    messages,
    movesTo,
    error: parts[at] === "-" ? String(parts[at + 1]) : null,
  };
}

/** Whether `value` is a result other than an error, and asks nothing of its node but to count its commands. */
export function isPlainResult(value: Reply): boolean {
  if (!Array.isArray(value)) return false;
  const letter: Reply = value[value[0] === COUNTS ? 2 : 0];
  return typeof letter === "string" && VALUE_LETTERS.includes(letter);
}

/** Returns {@link ScriptNews.counts} of a result. */
export function countsTextOf(value: Reply): string {
  const parts = replyArray(value);
  return parts[0] === COUNTS ? String(parts[1]) : "";
}

/** Reads the text in which `CallCounts` tells them. */
export function countsOf(text: string): readonly CommandCount[] {
  const words = text === "" ? [] : text.split(" ");
  const counts: CommandCount[] = [];
  for (let at = 0; at < words.length; at += 4) {
    const [name = "", ok, rejected, failed] = words.slice(at, at + 4);
    counts.push({ name, ok: Number(ok), rejected: Number(rejected), failed: Number(failed) });
  }
  return counts;
}

function readMessage(message: Reply): ScriptMessage {
  const [command, channel, text, shard] = replyArray(message);
  return {
    kind: command === "publish" ? "channel" : "shard-channel",
    channel: String(channel),
    text: String(text),
    loggedOn: shard === undefined ? null : Number(shard),
  };
}

export const scriptForm: ReplyForm = (writer, value) => {
  const parts = replyArray(value);
  for (let at = 0; at < parts.length; at += 2) writePart(writer, parts[at], parts[at + 1] ?? null);
};

const VALUE_LETTERS = "$:_+*%~,(=#";
const COUNTS: ReplyLetter = "!";
const ERRORS: ReplyLetter = "?";
const CALLS: ReplyLetter = "&";
const WAIT: ReplyLetter = "@";
const MESSAGE: ReplyLetter = ">";
const MOVE: ReplyLetter = "^";

function writePart(writer: ReplyWriter, letter: Reply | undefined, value: Reply): void {
  const text = typeof value === "string" ? value : "";
  switch (letter as ReplyLetter) {
    case "$":
      writer.bulk(text);
      break;
    case ":":
      writer.integer(typeof value === "bigint" ? value : Number(value));
      break;
    case "+":
      writer.simple(text);
      break;
    case "-":
      writer.error(text);
      break;
    case "*":
      writer.array(Number(value));
      break;
    case "%":
      writer.map(Number(value));
      break;
    case "~":
      writer.set(Number(value));
      break;
    case ",":
      writer.double(Number(value));
      break;
    case "(":
      writer.bigNumber(text);
      break;
    case "=":
      writer.verbatim(text.slice(4), text.slice(0, 3));
      break;
    case "#":
      writer.boolean(value === 1);
      break;
    case COUNTS:
    case ERRORS:
    case CALLS:
    case WAIT:
    case MESSAGE:
    case MOVE:
      break;
    default:
      writer.null();
  }
}
