/**
 * A hash: fields with values, some of which may expire. It knows no clock, so it still contains fields whose time has passed; `hash-view.ts`
 * hides them. Without expiries it is stored and accounted exactly as a plain table.
 */

import type { ValueReader, ValueWriter } from "../../../foundation/base/field-codec.ts";
import type { PartVisitor } from "../memory-parts.ts";
import type { TextHash } from "../text-hash.ts";
import { PIECE_MEMBERS, type Work } from "../work.ts";
import { FieldExpiries } from "./field-expiries.ts";
import { type TableShape, TextTable } from "./text-table.ts";

const HASH: TableShape = { width: 2, smallMembersMax: 128, smallBytesMax: 64 };
/** The marker that is stored in front of a hash with expiries, where any other has its seed. */
const WITH_EXPIRIES = 2 ** 32;

/** The latest time at which a field can expire, in milliseconds since 1970, as in Redis. */
export const FIELD_MOMENT_MS_MAX = 2 ** 46 - 1;

/** In stored data, times and their differences are below this, so that sums of them are exact. */
const STORED_MS_MAX = 2 ** 50;

export class Hash extends TextTable {
  #expiries: FieldExpiries | null = null;

  constructor(seed: number) {
    super(HASH, seed);
  }

  override get bytes(): number {
    return this.#expiries === null ? super.bytes : super.bytes + this.#expiries.bytes;
  }

  override visitParts(visit: PartVisitor): void {
    super.visitParts(visit);
    this.#expiries?.visitParts(visit);
  }

  get hasExpiries(): boolean {
    return this.#expiries !== null;
  }

  /** The number of expired fields that a view leaves out. */
  get hiddenCount(): number {
    return 0;
  }

  /** The machine time at which the first field expires; infinite if none does. */
  get nextExpiryMs(): number {
    return this.#expiries === null ? Number.POSITIVE_INFINITY : this.#expiries.nextMs;
  }

  /** Sets a field and removes its expiry. */
  override set(field: string, value = ""): boolean {
    if (this.#expiries !== null) this.persist(field);
    return super.set(field, value);
  }

  override get plainPage(): string | null {
    return this.hasExpiries ? null : super.plainPage;
  }

  /** Sets a field and keeps its expiry. */
  update(field: string, value: string): boolean {
    return super.set(field, value);
  }

  override delete(field: string): boolean {
    if (this.#expiries !== null) this.persist(field);
    return super.delete(field);
  }

  /**
   * Lets an existing field expire at `momentMs` since 1970, which may have passed. `shardEpochMs` is the epoch of the shard which holds the
   * hash. Leave it out for a hash that is not stored yet.
   */
  expireAt(field: string, momentMs: number, shardEpochMs?: number): void {
    const epochMs = shardEpochMs ?? this.#expiries?.epochMs ?? 0;
    const limitedMs = Math.max(1, Math.min(momentMs, FIELD_MOMENT_MS_MAX));
    this.#expiries ??= new FieldExpiries(this.seed, epochMs);
    this.#expiries.set(field, limitedMs - epochMs, limitedMs);
    // A client uses the hash, so a restore that was interrupted must not suspend its expiries any longer.
    if (shardEpochMs !== undefined) this.#expiries.isPartial = false;
  }

  /** Removes the expiry of a field. Returns whether it had one. */
  persist(field: string): boolean {
    if (this.#expiries?.delete(field) !== true) return false;
    this.#dropUnusedExpiries();
    return true;
  }

  /** Returns the field's expiry in milliseconds since 1970, or undefined if it has none or does not exist. */
  momentOf(field: string): number | undefined {
    return this.#expiries?.momentOf(field);
  }

  /** Returns the field's expiry in machine time, or undefined if it has none or does not exist. */
  deadlineOf(field: string): number | undefined {
    return this.#expiries?.deadlineOf(field);
  }

  /** Whether the field has expired at machine time `nowMs`. */
  isDue(field: string, nowMs: number): boolean {
    return this.nextExpiryMs <= nowMs && (this.deadlineOf(field) ?? Number.POSITIVE_INFINITY) <= nowMs;
  }

  countDue(nowMs: number): number {
    return this.#expiries?.countDue(nowMs) ?? 0;
  }

  /** Returns up to `max` fields that have expired at `nowMs`, in the same order on every replica. */
  dueFields(nowMs: number, max: number): string[] {
    const fields: string[] = [];
    this.#expiries?.visitFirst(Math.min(max, this.countDue(nowMs)), (field) => void fields.push(field));
    return fields;
  }

  /** Recomputes the deadlines of a hash that comes from elsewhere, for a shard whose epoch is `epochMs`. */
  rebase(epochMs: number): void {
    this.#expiries?.rebase(epochMs);
  }

  /** Moves the deadlines of all fields by `ms`, for another scale of machine time. The reported times stay. */
  shiftDeadlines(ms: number): void {
    if (this.#expiries !== null) this.#expiries.epochMs -= ms;
  }

  override copy(): Hash {
    const copy = super.copy() as Hash;
    copy.#expiries = this.#expiries?.copy() ?? null;
    return copy;
  }

  /** Splits the hash into parts with their own fields' expiries. When they are joined, no field expires before the last part. */
  override *split(bytesMax: number): Generator<Hash, void> {
    const expiries = this.#expiries;
    const parts = super.split(Math.floor((bytesMax * super.bytes) / this.bytes)) as Generator<Hash, void>;
    if (expiries === null) {
      yield* parts;
      return;
    }
    for (let next = parts.next(); next.done !== true;) {
      const part = next.value;
      next = parts.next();
      part.#expiries = new FieldExpiries(this.seed, expiries.epochMs);
      part.#expiries.isPartial = next.done !== true || expiries.isPartial;
      copyExpiries(part.#fields(), expiries, part.#expiries);
      yield part;
    }
  }

  override join(next: Hash): void {
    super.join(next);
    const added = next.#expiries;
    if (added === null) return;
    this.#expiries ??= new FieldExpiries(this.seed, added.epochMs);
    this.#expiries.isPartial = added.isPartial;
    copyExpiries(next.#fields(), added, this.#expiries);
    this.#dropUnusedExpiries();
  }

  /** Adds the fields of `other`, which keep their expiry times since 1970. */
  override *merge(other: Hash): Work<void> {
    yield* super.merge(other);
    if (!other.hasExpiries) return;
    this.#expiries ??= new FieldExpiries(this.seed, 0);
    this.#expiries.isPartial = other.#expiries?.isPartial === true;
    for (const [at, field] of (yield* other.collecting("names")).entries()) {
      const momentMs = other.momentOf(field);
      if (momentMs !== undefined) this.expireAt(field, momentMs);
      if (at % (PIECE_MEMBERS / 4) === 0) yield;
    }
    this.#dropUnusedExpiries();
  }

  override digest(hash: TextHash): void {
    super.digest(hash);
    this.#expiries?.digest(hash);
  }

  /** Encodes the hash. With expiries it writes the marker, the table, the epoch, and each field's time since 1970 and skew, or 0. */
  override write(writer: ValueWriter): void {
    const expiries = this.#expiries;
    if (expiries !== null) writer.varint(WITH_EXPIRIES);
    super.write(writer);
    if (expiries === null) return;
    writer.bool(expiries.isPartial);
    writeSigned(writer, expiries.epochMs);
    for (const field of this.#fields()) {
      const momentMs = expiries.momentOf(field);
      writer.varint(momentMs ?? 0);
      if (momentMs !== undefined)
        writeSigned(writer, momentMs - expiries.epochMs - (expiries.deadlineOf(field) as number));
    }
  }

  /** Reads a hash, or a part of one, that {@link Hash.write} wrote. */
  static override read(reader: ValueReader): Hash {
    const first = reader.varint();
    const hash = new Hash(first === WITH_EXPIRIES ? reader.varint() : first);
    hash.readMembers(reader);
    if (first !== WITH_EXPIRIES) return hash;
    const isPartial = reader.bool();
    const expiries = new FieldExpiries(hash.seed, readSigned(reader));
    expiries.isPartial = isPartial;
    for (const field of hash.#fields()) {
      const momentMs = reader.varint();
      if (momentMs > FIELD_MOMENT_MS_MAX) reader.fail("invalid expiry time of a hash field");
      if (momentMs !== 0) expiries.set(field, momentMs - expiries.epochMs - readSigned(reader), momentMs);
    }
    hash.#expiries = expiries;
    return hash;
  }

  protected override blank(): Hash {
    return new Hash(this.seed);
  }

  #fields(): string[] {
    const fields: string[] = [];
    this.collect(fields, "names");
    return fields;
  }

  #dropUnusedExpiries(): void {
    if (this.#expiries?.size === 0 && !this.#expiries.isPartial) this.#expiries = null;
  }
}

/** Whether `value` is a hash whose fields expire. Storing one needs `STORED_SINCE.fieldExpiry`. */
export function isExpiringHash(value: unknown): value is Hash & { readonly hasExpiries: true } {
  return value instanceof Hash && value.hasExpiries;
}

/** Copies the expiries of `fields`. Their ends and skews stay the same, even if the epochs differ. */
function copyExpiries(fields: readonly string[], from: FieldExpiries, to: FieldExpiries): void {
  for (const field of fields) {
    const deadlineMs = from.deadlineOf(field);
    if (deadlineMs !== undefined)
      to.set(field, deadlineMs + from.epochMs - to.epochMs, from.momentOf(field) as number);
  }
}

function writeSigned(writer: ValueWriter, value: number): void {
  writer.varint(value < 0 ? -2 * value - 1 : 2 * value);
}

function readSigned(reader: ValueReader): number {
  const stored = reader.varint();
  if (stored > 2 * STORED_MS_MAX) reader.fail("invalid expiry time of a hash field");
  return stored % 2 === 0 ? stored / 2 : -(stored + 1) / 2;
}
