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
import { ELECTION_VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";

/** Identifies a ticket or a lease. */
export interface TicketName {
  readonly owner: BootNonce;
  /** The ticket's id, above 0. */
  readonly id: number;
}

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
  /** What the candidate of an election tells others about itself. */
  readonly value?: string | undefined;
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

/** Encoded size of a ticket, at least and roughly at most. */
const TICKET_BYTES_MIN = 15;
const TICKET_RECORD_BYTES = 48;
/** Set in the state byte of a ticket that ends with a value. */
const HAS_VALUE = 0x80;

export function writeTicketName(writer: FieldWriter, { owner, id }: TicketName): void {
  writer.hex64(owner);
  writer.varint(id);
}

export function readTicketName(reader: FieldReader): TicketName {
  const owner = reader.bootNonce();
  const id = reader.varint();
  return id === 0 ? reader.fail("a lock ticket with id 0") : { owner, id };
}

export function lockRecordBytes({ name, tickets }: LockRecord): number {
  return tickets.reduce((bytes, { value = "" }) => bytes + TICKET_RECORD_BYTES + value.length, name.length);
}

export function writeLockRecord(writer: FieldWriter, { name, tickets }: LockRecord): void {
  writeKey(writer, name);
  writer.varint(tickets.length);
  for (const { owner, id, permits, ttlMs, place, state, token, atMs, value } of tickets) {
    writer.bool(owner !== null);
    if (owner !== null) writer.hex64(owner);
    for (const number of [id, permits, ttlMs, place]) writer.varint(number);
    writer.u8(STATES.indexOf(state) | (value === undefined ? 0 : HAS_VALUE));
    writer.varint(token);
    writer.f64(atMs);
    if (value !== undefined) writer.latin1(value);
  }
}

export function readLockRecord(reader: FieldReader): LockRecord {
  return { type: "lock", name: readKey(reader), tickets: readList(reader, TICKET_BYTES_MIN, readTicket) };
}

function readTicket(reader: FieldReader): TicketRecord {
  const request = {
    owner: reader.bool() ? reader.bootNonce() : null,
    id: reader.varint(),
    permits: reader.varint(),
    ttlMs: reader.varint(),
    place: reader.varint(),
  };
  const flags = reader.u8();
  const ticket = {
    ...request,
    state: choiceAt(reader, STATES, flags & ~HAS_VALUE),
    token: reader.varint(),
    atMs: reader.f64(),
    value: (flags & HAS_VALUE) === 0 ? undefined : reader.latin1(ELECTION_VALUE_BYTES_MAX),
  };
  return Number.isFinite(ticket.atMs) ? ticket : reader.fail("invalid lock timestamp");
}
