/**
 * The commands of the lock table; every export is one. They name no keys, so they do not wait for transactions,
 * cannot be part of one, and are accepted at the memory limit: the table has a limit of its own.
 */

import {
  type FieldWriter,
  readKey,
  readKeys,
  readList,
  writeKey,
  writeKeys,
} from "../../../foundation/base/field-codec.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";
import { ELECTION_VALUE_BYTES_MAX, LOCK_PERMITS_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { copySteps, STEPS_PER_LOOKUP } from "../metering/prices.ts";
import type { ShardState } from "../shard-state.ts";
import { readTicketName, type TicketName, writeTicketName } from "./lock-records.ts";
import { type LockRequest, SWEEP_ITEMS_MAX } from "./lock-table.ts";

/** @see LockTable.acquire */
export interface AcquireLockOp extends LockRequest {
  readonly type: "acquire-lock";
}

/** @see LockTable.renew */
export interface RenewLockOp extends TicketName {
  readonly type: "renew-lock";
}

/** Reply: 1 if the ticket was a holder, else 0. */
export interface ReleaseLockOp extends TicketName {
  readonly type: "release-lock";
}

/** Proposed only by the leader. Its work is bounded by the size of the table. @see LockTable.sweep */
export interface SweepLocksOp {
  readonly type: "sweep-locks";
  readonly names: readonly string[];
  readonly absent: readonly BootNonce[];
}

/** Proposed only by the leader, ahead of the first command that may draw a token, and first after a forced recovery. Eras above 1 follow one. @see FencingTokens.beginEra */
export interface BeginTokenEraOp {
  readonly type: "begin-token-era";
  readonly era: number;
  readonly wallMs: number;
}

/** Part of a restore: later versions are above `revision`, and later tokens above those drawn until `wallMs`. */
export interface RaiseCountersOp {
  readonly type: "raise-counters";
  readonly revision: number;
  readonly wallMs: number;
}

const ACQUIRE = 80;
const RENEW = 81;
const RELEASE = 82;
const SWEEP = 83;
const BEGIN_ERA = 84;
const RAISE = 85;
const ACQUIRE_WITH_VALUE = 86;
const REFERENCE_BYTES = 8;
const NONCE_BYTES = 8;
/** The cap on a raised revision. It leaves enough safe integers for later revisions. */
const REVISION_MAX = 2 ** 52;
/** Revisions and session ids that are set aside for each era, since a shard that restarts empty knows none of the earlier ones. */
const ERA_SPAN = 2 ** 40;

const KEYLESS = { carry: (): void => {}, growth: neverGrows, ignoresKeyLocks: true } as const;

export const acquireLockOp: LogOpSpec<AcquireLockOp> = {
  ...KEYLESS,
  type: "acquire-lock",
  tags: [ACQUIRE, ACQUIRE_WITH_VALUE],
  applied: "once",
  changes: "no-key",
  write(writer, op) {
    writeTicket(writer, op.value === undefined ? ACQUIRE : ACQUIRE_WITH_VALUE, op);
    writeKey(writer, op.name);
    writer.varint(op.permits);
    writer.varint(op.ttlMs);
    writer.varint(op.place);
    writer.bool(op.waits);
    if (op.value !== undefined) writer.latin1(op.value);
  },
  read(reader, tag) {
    const { owner, id } = readTicketName(reader);
    const name = readKey(reader);
    const permits = reader.varint();
    if (permits > LOCK_PERMITS_MAX) reader.fail(`a semaphore with ${permits} permits`);
    const [ttlMs, place] = [reader.varint(), reader.varint()];
    const op = {
      type: "acquire-lock",
      owner,
      id,
      name,
      permits,
      ttlMs,
      place,
      waits: reader.bool(),
    } as const;
    return tag === ACQUIRE ? op : { ...op, value: reader.latin1(ELECTION_VALUE_BYTES_MAX) };
  },
  price: (shard, { name, permits }) => priceOfServing(shard, name, permits),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, op) => shard.locks.acquire(op),
};

export const renewLockOp: LogOpSpec<RenewLockOp> = {
  ...KEYLESS,
  type: "renew-lock",
  tags: [RENEW],
  applied: "once",
  changes: "no-key",
  write: (writer, op) => writeTicket(writer, RENEW, op),
  read: (reader) => ({ type: "renew-lock", ...readTicketName(reader) }),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, op) => shard.locks.renew(op),
};

export const releaseLockOp: LogOpSpec<ReleaseLockOp> = {
  ...KEYLESS,
  type: "release-lock",
  tags: [RELEASE],
  applied: "once",
  changes: "no-key",
  write: (writer, op) => writeTicket(writer, RELEASE, op),
  read: (reader) => ({ type: "release-lock", ...readTicketName(reader) }),
  price(shard, op) {
    const ticket = shard.locks.find(op);
    return ticket === undefined ? 0 : priceOfServing(shard, ticket.lock.name, ticket.permits);
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply: (shard, op) => (shard.locks.release(op) ? 1 : 0),
};

export const sweepLocksOp: LogOpSpec<SweepLocksOp> = {
  ...KEYLESS,
  type: "sweep-locks",
  tags: [SWEEP],
  applied: "idempotent",
  write(writer, { names, absent }) {
    writer.u8(SWEEP);
    writeKeys(writer, names);
    writer.varint(absent.length);
    for (const owner of absent) writer.hex64(owner);
  },
  read(reader) {
    const names = readKeys(reader);
    const absent = readList(reader, NONCE_BYTES, () => reader.bootNonce());
    if (Math.max(names.length, absent.length) > SWEEP_ITEMS_MAX) reader.fail("too many locks in one sweep");
    return { type: "sweep-locks", names, absent };
  },
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { names, absent }) {
    shard.locks.sweep(names, absent);
    return null;
  },
};

export const beginTokenEraOp: LogOpSpec<BeginTokenEraOp> = {
  ...KEYLESS,
  type: "begin-token-era",
  tags: [BEGIN_ERA],
  applied: "idempotent",
  write(writer, { era, wallMs }) {
    writer.u8(BEGIN_ERA);
    writer.varint(era);
    writer.varint(wallMs);
  },
  read: (reader) => ({ type: "begin-token-era", era: reader.varint(), wallMs: reader.varint() }),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { era, wallMs }) {
    const isRecovery = era > Math.max(1, shard.locks.tokens.era);
    shard.locks.tokens.beginEra(era, wallMs);
    if (isRecovery) shard.skipLostHistory(((era - 1) * ERA_SPAN) % REVISION_MAX);
    if (isRecovery && shard.entry.allows(STORED_SINCE.recoveryRepair)) shard.locks.pauseGrants();
    return null;
  },
};

export const raiseCountersOp: LogOpSpec<RaiseCountersOp> = {
  ...KEYLESS,
  type: "raise-counters",
  tags: [RAISE],
  applied: "once",
  write(writer, { revision, wallMs }) {
    writer.u8(RAISE);
    writer.varint(revision);
    writer.varint(wallMs);
  },
  read: (reader) => ({ type: "raise-counters", revision: reader.varint(), wallMs: reader.varint() }),
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { revision, wallMs }) {
    shard.raiseRevision(Math.min(revision, REVISION_MAX));
    shard.locks.tokens.raiseTo(wallMs);
    return null;
  },
};

function writeTicket(writer: FieldWriter, tag: number, name: TicketName): void {
  writer.u8(tag);
  writeTicketName(writer, name);
}

/** The price of finding lease keys and advancing the queue. Each grant was paid for by the request that queued its ticket. */
function priceOfServing(shard: ShardState, name: string, permits: number): number {
  const perKey = STEPS_PER_LOOKUP + copySteps(name.length * REFERENCE_BYTES);
  const { entry, keyspace } = shard;
  const isIndexed = !entry.isApplying || entry.allows(STORED_SINCE.indexedPermitKeys);
  const looksUpOne =
    entry.allows(STORED_SINCE.plainLockKeys) || (isIndexed && !keyspace.computed.hasPermitKeys);
  const keys = looksUpOne ? Math.min(permits, 1) : permits;
  return keys * perKey + copySteps(shard.locks.waitersOf(name) * REFERENCE_BYTES);
}
