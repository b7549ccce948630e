/**
 * Tells the errors of Crema's own limits from those that Redis has too. Programs written for Redis do not expect the former, so the script or
 * transaction around such an error is rolled back. Replies are compared by their text, because they may come from another node.
 */
import { VALUE_BYTES_MAX } from "../../base/limits.ts";
import { TOO_MANY_MEMBERS } from "../execution/arguments.ts";
import { ErrorReply, type Reply, refusal } from "../reply.ts";
import { OUT_OF_MEMORY, TOO_MUCH_MEMORY, TOO_MUCH_WORK } from "./entry-meter.ts";

export const TOO_LARGE_TO_DUMP = refusal(
  `ERR the value is too large to be dumped: a collection may take ${VALUE_BYTES_MAX} bytes. Use 'crema backup', or read it in parts`,
);

/** For an offset that Redis accepts. It begins like the error for an invalid one. */
export const BIT_OFFSET_TOO_LARGE = refusal(
  `ERR bit offset is not an integer or out of range: a string has at most ${VALUE_BYTES_MAX} bytes`,
);

const LIMIT_TEXTS: ReadonlySet<string> = new Set(
  [
    BIT_OFFSET_TOO_LARGE,
    OUT_OF_MEMORY,
    TOO_LARGE_TO_DUMP,
    TOO_MANY_MEMBERS,
    TOO_MUCH_MEMORY,
    TOO_MUCH_WORK,
  ].map(({ text }) => text),
);

/** An error that a script raises itself cannot end like this, because its location follows it. */
const ROLLED_BACK = " (rolled back: nothing was changed)";

/** The reply of a script that has exceeded the limit which `text` names. */
export function rolledBack(text: string): ErrorReply {
  return refusal(text + ROLLED_BACK);
}

export function isLimitReply(reply: Reply): boolean {
  if (!(reply instanceof ErrorReply)) return false;
  const { code, text } = reply;
  return (
    code === "value-too-large" || code === "shard-full" || LIMIT_TEXTS.has(text) || text.endsWith(ROLLED_BACK)
  );
}

/** Ends a script or a cross-shard trial at a limit. Lua cannot catch it. */
export class LimitExceeded {
  readonly reply: ErrorReply;

  constructor(reply: ErrorReply) {
    this.reply = reply;
  }
}
