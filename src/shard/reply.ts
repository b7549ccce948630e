/**
 * What a command or query answers. Strings are binary strings, as everywhere in the pure rooms.
 */
import type { LateResult } from "../base/late-result.ts";

export type FaultCode =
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
  | "queue-full";

/** All fault codes. Only extended at the end, because a code's position is its encoding. */
export const FAULT_CODES: readonly FaultCode[] = Object.freeze([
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
] as const);

/**
 * A command that was decided and refused, equally on all replicas: an answer, not an exception.
 *
 * `session-expired`: the session is unknown or was forgotten. `session-overrun`: the sequence is too far
 * above what the sender has acknowledged. `already-acknowledged`: the sender said that it has this answer. In
 * all three cases this attempt applied nothing. `refused`: see {@link Fault.text}. `transaction-ended`: the transaction was given up
 * before it was decided, and has changed nothing on any shard. `queue-full`: too much waits behind transactions already.
 */
export class Fault {
  readonly code: FaultCode;
  /** Only of `refused`: why, in the words that a Redis client is told. */
  readonly text: string;

  constructor(code: FaultCode, text = "") {
    this.code = code;
    this.text = text;
  }
}

/** The refusal of a call, as Redis words it. */
export function refusal(text: string): Fault {
  return new Fault("refused", text);
}

export type Reply = null | number | bigint | string | Fault | readonly Reply[];

/** Of a command that waits in the state machine: a later entry brings its reply. */
export type LateReply = LateResult<Reply>;

/** One shared instance per code: a refusal allocates nothing. */
export const FAULTS: Readonly<Record<FaultCode, Fault>> = Object.freeze({
  "not-an-integer": new Fault("not-an-integer"),
  "not-a-float": new Fault("not-a-float"),
  "increment-overflow": new Fault("increment-overflow"),
  "increment-nan": new Fault("increment-nan"),
  "value-too-large": new Fault("value-too-large"),
  "no-such-key": new Fault("no-such-key"),
  "wrong-type": new Fault("wrong-type"),
  "shard-full": new Fault("shard-full"),
  "session-expired": new Fault("session-expired"),
  "session-overrun": new Fault("session-overrun"),
  "already-acknowledged": new Fault("already-acknowledged"),
  refused: new Fault("refused", "ERR refused"),
  "transaction-ended": new Fault("transaction-ended"),
  "queue-full": new Fault("queue-full"),
});

/** Bytes of the texts in `reply`, roughly: what it takes to send it. */
export function replyBytes(reply: Reply): number {
  if (typeof reply === "string") return reply.length;
  if (!Array.isArray(reply)) return 8;
  let bytes = 0;
  for (const each of reply as readonly Reply[]) bytes += replyBytes(each);
  return bytes;
}

/** A reference to a value, and the header of a string or array. */
const ELEMENT_BYTES = 32;

/** Memory that `reply` keeps alive, at most. */
export function replyMemoryBytes(reply: Reply): number {
  if (typeof reply === "string") return ELEMENT_BYTES + reply.length;
  if (!Array.isArray(reply)) return ELEMENT_BYTES;
  let bytes = ELEMENT_BYTES;
  for (const each of reply as readonly Reply[]) bytes += replyMemoryBytes(each);
  return bytes;
}
