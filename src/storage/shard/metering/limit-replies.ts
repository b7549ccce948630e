/**
 * Distinguishes the errors of Crema's own limits from those that Redis has too. Programs written for Redis do not expect the former, so the
 * script or transaction around such an error is rolled back. Replies are compared by their text, because they may come from another node.
 */
// @public
import type { VersionGate } from "../../../foundation/base/cluster-version.ts";
import { COMMAND_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { TOO_MANY_MEMBERS } from "../execution/arguments.ts";
import { ErrorReply, FAULTS, type Reply, refusal, replyBytes } from "../reply.ts";
import { OUT_OF_MEMORY, TOO_LONG_TO_READ, TOO_MUCH_MEMORY, TOO_MUCH_WORK } from "./entry-meter.ts";

export const TOO_LARGE_TO_DUMP = refusal(
  `ERR the value is too large to be dumped: a collection may take ${VALUE_BYTES_MAX} bytes. Use 'crema backup', or read it in parts`,
);

/** The error for a bit offset that only Redis accepts. It begins like the error for an invalid offset. */
export const BIT_OFFSET_TOO_LARGE = refusal(
  `ERR bit offset is not an integer or out of range: a string has at most ${VALUE_BYTES_MAX} bytes`,
);

export const TOO_MANY_ENTRIES = refusal(
  `ERR the entries would take more than ${COMMAND_BYTES_MAX} bytes, and none was read: ask for fewer with COUNT`,
);

const LIMIT_TEXTS: ReadonlySet<string> = new Set(
  [
    TOO_MANY_ENTRIES,
    BIT_OFFSET_TOO_LARGE,
    OUT_OF_MEMORY,
    TOO_LARGE_TO_DUMP,
    TOO_LONG_TO_READ,
    TOO_MANY_MEMBERS,
    TOO_MUCH_MEMORY,
    TOO_MUCH_WORK,
  ].map(({ text }) => text),
);

/** The limits that roll back from `STORED_SINCE.completeRollback`, with `#` for each number. */
const FURTHER_LIMIT_TEXTS: ReadonlySet<string> = new Set([
  "ERR the string is too long to be read at once: it has # bytes, and this command or script may read #",
  "ERR a library of # bytes is too large: at most # are allowed",
  "ERR a script of # bytes is too large: at most # are allowed",
  "ERR Error registering functions: ERR FUNCTION LOAD timeout",
  "ERR Error registering functions: their names, descriptions and flags are too large",
  "ERR more than # keys match, use SCAN",
  "ERR MSETEX takes up to # keys",
  "ERR MSETNX takes up to # keys",
  "ERR the key is too long for database #",
  "ERR the keys that match have more than # bytes, use SCAN",
  "ERR the libraries would have # bytes: at most # are allowed",
  "ERR the payload is too large: it may expand to # bytes",
  "ERR the script is too large: it may have # tokens",
  "ERR the values have more than # bytes, ask for fewer keys at a time",
  "ERR value is out of range: one command draws up to # members",
]);

/** The error for a string of `bytes` that is needed whole inside a shard. Before `STORED_SINCE.wholeLongStrings` it must not name the size. */
export function tooLongToRead(bytes: number, namesSize: boolean): ErrorReply {
  if (!namesSize) return TOO_LONG_TO_READ;
  return refusal(
    `ERR the string is too long to be read at once: it has ${bytes} bytes, and this command or script may read ${VALUE_BYTES_MAX}`,
  );
}

/** The suffix of a rollback error. A script's own error cannot end with it, because the script's location follows its text. */
const ROLLED_BACK = " (rolled back: nothing was changed)";

/** The reply of a script that has exceeded the limit which `text` names. */
export function rolledBack(text: string): ErrorReply {
  return refusal(text + ROLLED_BACK);
}

/** Whether `reply` is a limit error. `gate` is the current entry; outside the state machine it is omitted, and every limit counts. */
export function isLimitReply(reply: Reply, gate?: VersionGate): boolean {
  if (!(reply instanceof ErrorReply)) return false;
  const { code, text } = reply;
  if (code === "value-too-large" || code === "shard-full") return true;
  return LIMIT_TEXTS.has(text) || text.endsWith(ROLLED_BACK) || isFurtherLimit(text, gate);
}

/** Whether `text` is the error of a limit that rolls back only from `STORED_SINCE.completeRollback`. */
export function isFurtherLimit(text: string, gate?: VersionGate): boolean {
  return (
    gate?.allows(STORED_SINCE.completeRollback) !== false &&
    FURTHER_LIMIT_TEXTS.has(text.replace(/\d+/g, "#"))
  );
}

/** The error of the first limit that the steps with these `replies` have exceeded, or null. */
export function exceededLimitIn(replies: readonly Reply[]): Reply {
  const exceeded = replies.find((reply) => isLimitReply(reply));
  if (exceeded !== undefined) return exceeded;
  // Larger replies cannot be forwarded, so what the writes have removed would be lost.
  return replyBytes(replies) > COMMAND_BYTES_MAX ? FAULTS["value-too-large"] : null;
}

/** Ends a script or a cross-shard trial at a limit. Lua cannot catch it. */
export class LimitExceeded {
  readonly reply: ErrorReply;

  constructor(reply: ErrorReply) {
    this.reply = reply;
  }
}
