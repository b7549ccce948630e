/** Log operations that add and remove blocked clients, such as those of BLPOP. */

import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { readArguments, writeArguments } from "../execution/command-codec.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { callOp } from "./call.ts";

/**
 * A call that waits if it finds nothing. Reply: that of the call, or null: then it waits under its ticket, and `wait-news` tells when it has its
 * answer. Needs `SINCE.blocking`.
 */
export interface WaitOp extends CommandInvocation {
  readonly type: "wait";
  /** The life of the node that asks. */
  readonly owner: BootNonce;
  /** A number that the owner has never used on this shard, above 0. */
  readonly ticket: number;
  /**
   * The operation stands for this many equal calls, at least two, with consecutive tickets. Its reply is then null, and each answer is kept as
   * if its call had waited. Needs `SINCE.groupedWaits`.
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
 * Ends calls that wait, and forgets their answers. Reply for each: null if it had none, 0 if the shard does not know it, else its answer as the only
 * member of an array. With `SINCE.resumedStreamReads` also `[null, args]`: as 0, and the call continues with these arguments. Needs `SINCE.blocking`.
 */
export interface EndWaitsOp {
  readonly type: "end-waits";
  readonly owner: BootNonce;
  /** Empty: all of the owner. */
  readonly tickets: readonly number[];
  /** Nobody will get the answers: what was taken for them is put back. */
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
 * Proposed only by the leader: ends what waits for a node that asks for no news any more, and puts back what was taken for it. Reply: how many calls
 * it were, or null: nothing was done, because a transaction locks their keys. Needs `SINCE.blocking`.
 */
export interface DropWaitsOp {
  readonly type: "drop-waits";
  readonly owner: BootNonce;
  /** It is not certain that the node is dead: only those are ended that it can begin anew, as if nothing had happened. */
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
    const isLocked = shard.entry.allows(SINCE.narrowKeyLocks)
      ? shard.waits.keysOf(owner, []).some((key) => shard.isClaimed(key))
      : shard.claimed.count > 0;
    return isLocked ? null : shard.waits.drop(owner, mayLive);
  },
};
