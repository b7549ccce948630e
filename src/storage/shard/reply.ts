/**
 * What a command or query answers. Strings are binary strings, as everywhere in the pure rooms.
 */
// @public

import type { LateResult } from "../../foundation/base/late-result.ts";
import type { PagedString } from "../store/collections/paged-string.ts";

export type ErrorReplyCode =
  | "not-an-integer"
  | "not-a-float"
  | "increment-overflow"
  | "increment-nan"
  | "value-too-large"
  | "no-such-key"
  | "wrong-type"
  | "shard-full"
  | "session-expired"
  | "session-overrun"
  | "already-acknowledged"
  | "refused"
  | "transaction-ended"
  | "queue-full"
  | "denied"
  | "long-string";

/** All fault codes. Only extended at the end, because a code's position is its encoding. */
export const ERROR_REPLY_CODES: readonly ErrorReplyCode[] = Object.freeze([
  "not-an-integer",
  "not-a-float",
  "increment-overflow",
  "increment-nan",
  "value-too-large",
  "no-such-key",
  "wrong-type",
  "shard-full",
  "session-expired",
  "session-overrun",
  "already-acknowledged",
  "refused",
  "transaction-ended",
  "queue-full",
  "denied",
  "long-string",
] as const);

/**
 * A command that was decided and refused, equally on all replicas: an answer, not an exception.
 *
 * `session-expired`: the session is unknown or was forgotten. `session-overrun`: the sequence is too far
 * above what the sender has acknowledged. `already-acknowledged`: the sender said that it has this answer. In
 * all three cases this attempt applied nothing. `refused`: see {@link ErrorReply.text}. `transaction-ended`: the transaction was given up
 * before it was decided, and has changed nothing on any shard. `queue-full`: too much waits behind transactions already.
 * `denied` never comes from a shard: the node refused the request of a user before the log.
 * `long-string` stands for a value that the router has yet to fetch, and reaches no caller. @see long-strings/references.ts
 */
export class ErrorReply {
  readonly code: ErrorReplyCode;
  /** Only of `refused` and `denied`: why. For `refused`, in the words that a Redis client is told. */
  readonly text: string;

  constructor(code: ErrorReplyCode, text = "") {
    this.code = code;
    this.text = text;
  }
}

/** The refusal of a call, as Redis words it. */
export function refusal(text: string): ErrorReply {
  return new ErrorReply("refused", text);
}

/** The shard does not own a key of the request. It has the code `refused`, and its text is stored in the replies of sessions. @see placement/key-fence.ts */
export const MISPLACED = refusal(
  "TRYAGAIN a placement rule assigns this key to another shard, or is being changed: nothing was changed. Rules need clients of release 0.3.0",
);

export function isMisplaced(reply: unknown): boolean {
  return reply instanceof ErrorReply && reply.text === MISPLACED.text;
}

/** As {@link MISPLACED}, to a repeated command of a client that cannot follow splits. A node may have relayed its first attempt. */
export const MISPLACED_BEFORE = refusal("TRYAGAIN the shard has refused this command before");

/** The request was routed by fewer shards than there are, and is never applied. @see split/split-routing.ts */
export const SHARD_SPLIT = refusal("TRYAGAIN the shard was split: nothing was changed");

export function isShardSplit(reply: unknown): boolean {
  return reply instanceof ErrorReply && reply.text === SHARD_SPLIT.text;
}

/** The reply of a script or transaction that needs another shard. It has changed nothing. */
export const NEEDS_OTHER_SHARDS = refusal(
  "CROSSSLOT Script attempted to access a key on another shard: nothing was changed",
);

export function needsOtherShards(reply: Reply): boolean {
  return reply instanceof ErrorReply && reply.text === NEEDS_OTHER_SHARDS.text;
}

/** The script has not run, because its predecessor in a pipeline may have to run again. No client sees this. */
export const OUT_OF_TURN = refusal("TRYAGAIN an earlier script has not run yet: nothing was changed");

export function isOutOfTurn(reply: Reply): boolean {
  return reply instanceof ErrorReply && reply.text === OUT_OF_TURN.text;
}

/**
 * A list of strings as a small collection stores them: in one string, each behind a byte with its length. Stored pages never change, so such
 * a reply costs no copy, and a connection writes it without a string for each member. Only a caller that asks for this form gets it.
 */
export class PackedReply {
  readonly page: string;
  readonly count: number;

  constructor(page: string, count: number) {
    this.page = page;
    this.count = count;
  }

  unpack(): string[] {
    const { page } = this;
    const texts: string[] = [];
    for (let at = 0; at < page.length;) {
      const start = at + 1;
      at = start + page.charCodeAt(at);
      texts.push(page.slice(start, at));
    }
    return texts;
  }
}

/** A `PagedString` is a string of more than 16 MiB. Like a `PackedReply`, it exists only on the node that has made the request. */
export type Reply =
  null | number | bigint | string | PagedString | PackedReply | ErrorReply | readonly Reply[];

/** Of a command that waits in the state machine: a later entry brings its reply. */
export type LateReply = LateResult<Reply>;

/** One shared instance per code: a refusal allocates nothing. */
export const FAULTS: Readonly<Record<ErrorReplyCode, ErrorReply>> = Object.freeze({
  "not-an-integer": new ErrorReply("not-an-integer"),
  "not-a-float": new ErrorReply("not-a-float"),
  "increment-overflow": new ErrorReply("increment-overflow"),
  "increment-nan": new ErrorReply("increment-nan"),
  "value-too-large": new ErrorReply("value-too-large"),
  "no-such-key": new ErrorReply("no-such-key"),
  "wrong-type": new ErrorReply("wrong-type"),
  "shard-full": new ErrorReply("shard-full"),
  "session-expired": new ErrorReply("session-expired"),
  "session-overrun": new ErrorReply("session-overrun"),
  "already-acknowledged": new ErrorReply("already-acknowledged"),
  refused: new ErrorReply("refused", "ERR refused"),
  "transaction-ended": new ErrorReply("transaction-ended"),
  "queue-full": new ErrorReply("queue-full"),
  denied: new ErrorReply("denied", "permission denied"),
  "long-string": new ErrorReply("long-string"),
});

/** Bytes of the texts in `reply`, roughly: what it takes to send it. */
export function replyBytes(reply: Reply): number {
  if (typeof reply === "string") return reply.length;
  if (!Array.isArray(reply))
    return reply instanceof ErrorReply && reply.code === "long-string" ? reply.text.length : 8;
  let bytes = 0;
  for (const each of reply as readonly Reply[])
    bytes += typeof each === "string" ? each.length : replyBytes(each);
  return bytes;
}

/** A reference to a value, and the header of a string or array. */
const ELEMENT_BYTES = 32;

/** Memory that `reply` keeps alive, at most. */
export function replyMemoryBytes(reply: Reply): number {
  if (typeof reply === "string") return ELEMENT_BYTES + reply.length;
  if (!Array.isArray(reply)) return ELEMENT_BYTES;
  let bytes = ELEMENT_BYTES;
  for (const each of reply as readonly Reply[]) {
    if (Array.isArray(each)) bytes += replyMemoryBytes(each);
    else bytes += ELEMENT_BYTES + (typeof each === "string" ? each.length : 0);
  }
  return bytes;
}
