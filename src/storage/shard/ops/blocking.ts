/** Log operations that add and remove blocked clients, such as those of BLPOP. */

import type { BootNonce } from "../../../foundation/base/ids.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { readArguments, writeArguments } from "../execution/command-codec.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { callOp } from "./call.ts";

/**
 * Runs a blocking command. The reply is that of the command, or null if it blocks. It then waits under its ticket, and a `wait-news` query
 * reports when it has its answer.
 */
export interface WaitOp extends CommandInvocation {
  readonly type: "wait";
  /** The boot nonce of the requesting node's instance. */
  readonly owner: BootNonce;
  /** A number that the owner has never used on this shard, above 0. */
  readonly ticket: number;
  /**
   * The operation stands for this many equal calls, at least two, with consecutive tickets. Its reply is then null, and each answer is kept as
   * if its call had waited.
   */
  readonly count?: number;
}

export const WAITS_AT_ONCE_MAX = 256;

const WAIT = 50;
const WAIT_MANY = 53;

export const waitOp: LogOpSpec<WaitOp> = {
  type: "wait",
  tags: [WAIT, WAIT_MANY],
  applied: "once",
  write(writer, op) {
    writer.u8(op.count === undefined ? WAIT : WAIT_MANY);
    writer.hex64(op.owner);
    writer.varint(op.ticket);
    writeArguments(writer, op);
    if (op.count !== undefined) writer.varint(op.count);
  },
  read(reader, tag) {
    const op = {
      type: "wait",
      owner: reader.bootNonce(),
      ticket: reader.varint(),
      ...readArguments(reader),
    } as const;
    if (tag === WAIT) return op;
    const count = reader.varint();
    const isValid = count >= 2 && count <= WAITS_AT_ONCE_MAX && Number.isSafeInteger(op.ticket + count);
    return isValid ? { ...op, count } : reader.fail(`invalid number of blocked calls ${count}`);
  },
  carry: (op, payload, commands) => callOp.carry({ ...op, type: "call" }, payload, commands),
  growth: (shard, op) => callOp.growth(shard, { ...op, type: "call" }),
  mayGrow: (op, commands) => callOp.mayGrow?.({ ...op, type: "call" }, commands) ?? true,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, { owner, ticket, args, atMs = 0, count }) =>
    shard.waits.begin({ owner, ticket, args, atMs }, count),
};

/**
 * Ends blocked calls and forgets their answers. The reply for each is null if it had no answer, 0 if the shard does not know it, or an array of
 * just its answer. With `STORED_SINCE.resumedStreamReads`, `[null, args]` means an unknown call that continues with these arguments.
 */
export interface EndWaitsOp {
  readonly type: "end-waits";
  readonly owner: BootNonce;
  /** The tickets of the calls to end. An empty list ends all calls of the owner. */
  readonly tickets: readonly number[];
  /** Whether the elements that were popped for the calls are put back, because no client will get the answers. */
  readonly givesBack: boolean;
}

const END_WAITS = 51;

export const endWaitsOp: LogOpSpec<EndWaitsOp> = {
  type: "end-waits",
  tags: [END_WAITS],
  applied: "once",
  write(writer, { owner, tickets, givesBack }) {
    writer.u8(END_WAITS);
    writer.hex64(owner);
    writer.varint(tickets.length);
    for (const ticket of tickets) writer.varint(ticket);
    writer.bool(givesBack);
  },
  read(reader) {
    const owner = reader.bootNonce();
    const tickets: number[] = [];
    for (let left = reader.count(1); left > 0; left--) tickets.push(reader.varint());
    return { type: "end-waits", owner, tickets, givesBack: reader.bool() };
  },
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, { owner, tickets, givesBack }) => shard.waits.end(owner, tickets, givesBack),
};

/**
 * Ends the blocked calls of a node that no longer polls, and puts back what was popped for them. Only the leader proposes it. The reply is the
 * number of calls, or null if nothing was done because a transaction locks their keys.
 */
export interface DropWaitsOp {
  readonly type: "drop-waits";
  readonly owner: BootNonce;
  /** Whether the node may still be alive. If so, only the calls that it can transparently restart are ended. */
  readonly mayLive: boolean;
}

const DROP_WAITS = 52;

export const dropWaitsOp: LogOpSpec<DropWaitsOp> = {
  type: "drop-waits",
  tags: [DROP_WAITS],
  applied: "idempotent",
  write(writer, { owner, mayLive }) {
    writer.u8(DROP_WAITS);
    writer.hex64(owner);
    writer.bool(mayLive);
  },
  read: (reader) => ({ type: "drop-waits", owner: reader.bootNonce(), mayLive: reader.bool() }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { owner, mayLive }) {
    const isLocked = shard.entry.allows(STORED_SINCE.narrowKeyLocks)
      ? shard.waits.keysOf(owner, []).some((key) => shard.isClaimed(key))
      : shard.claimed.count > 0;
    return isLocked ? null : shard.waits.drop(owner, mayLive);
  },
};
