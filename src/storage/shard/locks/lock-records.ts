/** The contents of a lock table as data, for snapshots and digests. */

import {
  choiceAt,
  type FieldReader,
  type FieldWriter,
  readKey,
  readList,
  writeKey,
} from "../../../foundation/base/field-codec.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";

/** The `permits` of a read lock: any number of readers, and no writer. */
export const SHARED = 0;

/**
 * `waiting`: in the queue. `offered`: reserved briefly, until its owner claims it by a renewal. `granted`: held, but its owner has not
 * renewed it yet and may not know. `held`: its owner knows.
 */
export type TicketState = "waiting" | "offered" | "granted" | "held";

const STATES: readonly TicketState[] = ["waiting", "offered", "granted", "held"];

/** One request for a lock, from its arrival until its release. */
export interface TicketRecord {
  /** The requesting process; null for the ticket that stands in for key-based clients. */
  readonly owner: BootNonce | null;
  /** The ticket's id, unique per owner and shard. */
  readonly id: number;
  /** The ticket is granted while the lock has fewer holders than this, or is {@link SHARED}. */
  readonly permits: number;
  readonly ttlMs: number;
  /** The position in the queue. Lower positions are served first. */
  readonly place: number;
  readonly state: TicketState;
  /** The fencing token; 0 while waiting. */
  readonly token: number;
  /** In machine time, the arrival of a waiting ticket, or else the end of its lease. */
  readonly atMs: number;
}

export interface LockRecord {
  readonly type: "lock";
  readonly name: string;
  /** Holders by token, then waiters by place. */
  readonly tickets: readonly TicketRecord[];
}

export interface TokensRecord {
  readonly type: "tokens";
  readonly era: number;
  readonly lastToken: number;
}

export type LockTableRecord = LockRecord | TokensRecord;

/** Encoded size of a ticket, at least and roughly at most. */
const TICKET_BYTES_MIN = 15;
export const TICKET_RECORD_BYTES = 48;

export function writeLockRecord(writer: FieldWriter, { name, tickets }: LockRecord): void {
  writeKey(writer, name);
  writer.varint(tickets.length);
  for (const { owner, id, permits, ttlMs, place, state, token, atMs } of tickets) {
    writer.bool(owner !== null);
    if (owner !== null) writer.hex64(owner);
    for (const number of [id, permits, ttlMs, place]) writer.varint(number);
    writer.u8(STATES.indexOf(state));
    writer.varint(token);
    writer.f64(atMs);
  }
}

export function readLockRecord(reader: FieldReader): LockRecord {
  return { type: "lock", name: readKey(reader), tickets: readList(reader, TICKET_BYTES_MIN, readTicket) };
}

function readTicket(reader: FieldReader): TicketRecord {
  const ticket = {
    owner: reader.bool() ? reader.bootNonce() : null,
    id: reader.varint(),
    permits: reader.varint(),
    ttlMs: reader.varint(),
    place: reader.varint(),
    state: choiceAt(reader, STATES, reader.u8()),
    token: reader.varint(),
    atMs: reader.f64(),
  };
  return Number.isFinite(ticket.atMs) ? ticket : reader.fail("invalid lock timestamp");
}
