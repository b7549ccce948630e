/**
 * A snapshot of a shard at one moment, read in slices while the shard continues to change.
 */

import { type ClockMarks, NO_MOMENT } from "../../store/clock-marks.ts";
import type { FrozenEntry, KeyspaceSnapshot } from "../../store/keyspace.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { collectionKindOf, plainBytesOf, portable } from "../../store/value-table.ts";
import type { WaitRecord } from "../blocking/wait-line.ts";
import { leaseRecordBytes } from "../locks/lease-records.ts";
import { lockRecordBytes } from "../locks/lock-records.ts";
import type { LockTableRecord } from "../locks/lock-table.ts";
import { type CopyProgress, type MergeState, NO_MERGES } from "../merge/merge-state.ts";
import type { ShardObserver } from "../observers/shard-observer.ts";
import { type Reply, replyBytes } from "../reply.ts";
import type { Library } from "../scripts/script-runner.ts";
import type { Session } from "../sessions/session.ts";
import type { ShardState } from "../shard-state.ts";
import { NO_SPLITS, type SplitState } from "../split/split-state.ts";
import type { AbsenceRecord } from "../transactions/absence-marks.ts";
import { payloadBytes } from "../transactions/keys-of.ts";
import type {
  SnapshotChunk,
  SnapshotEntry,
  SnapshotHeader,
  SnapshotRecord,
  SnapshotSession,
  TransactionRecord,
} from "./snapshot-record.ts";

/** Bytes of a record besides its text. */
const RECORD_BYTES = 32;
/** A larger collection is told in parts of so many bytes. */
const PART_BYTES = 64 * 1024;

/**
 * How a snapshot carries keys. `blocks`: in bulk where values are small. `entries`: one record each. `plain`: also
 * one record each, with whole members and nothing that only spares a replica work.
 */
export type SnapshotForm = "blocks" | "entries" | "plain";

/** A session as it was, detached from the live one. */
interface FrozenSession {
  readonly record: SnapshotSession;
  readonly replies: readonly (readonly [sequence: number, reply: Reply])[];
}

/**
 * One running snapshot. Close it or read it to its end, because until then it slows every change down a
 * little.
 */
export class ShardSnapshotSource implements ShardObserver {
  readonly #shard: ShardState;
  readonly #entries: KeyspaceSnapshot;
  readonly #header: SnapshotHeader;
  readonly #marks: ClockMarks | null;
  readonly #recordsUntilMs: number;
  readonly #fence: ShardState["fence"];
  readonly #split: SplitState;
  readonly #merge: MergeState;
  readonly #childCopy: { readonly progress: CopyProgress; readonly source: ShardSnapshotSource } | null;
  readonly #transactions: readonly TransactionRecord[];
  readonly #waits: readonly WaitRecord[];
  readonly #locks: readonly LockTableRecord[];
  readonly #absences: readonly AbsenceRecord[];
  readonly #scripts: readonly SnapshotRecord[];
  readonly #libraries: readonly Library[];
  readonly #form: SnapshotForm;
  readonly #partBytes: number;
  readonly #walk: Generator<undefined, void>;
  #slice: SnapshotRecord[] = [];
  /** Bytes that the slice may still take. */
  #room = 0;
  #chunks = 0;
  #open = true;

  /** Sessions that are not handed out yet, by ascending id. */
  readonly #sessionsLeft: Set<Session>;
  readonly #frozen = new Map<Session, FrozenSession>();

  /** `transactions`: what is to be told of them. */
  constructor(
    shard: ShardState,
    transactions: readonly TransactionRecord[],
    form: SnapshotForm,
    partBytes = PART_BYTES,
  ) {
    this.#shard = shard;
    this.#form = form;
    this.#partBytes = partBytes;
    this.#transactions = transactions;
    this.#waits = shard.waits.records();
    this.#marks = shard.clockMarks;
    this.#recordsUntilMs = shard.recordsUntilMs;
    this.#fence = shard.fence;
    this.#split = shard.split;
    this.#merge = shard.merge;
    // Readers of the plain form want only the keys that the shard serves.
    const copy = form === "plain" ? null : shard.childCopy;
    this.#childCopy = copy && {
      progress: copy.progress,
      source: new ShardSnapshotSource(copy.state, [], form, partBytes),
    };
    this.#locks = shard.locks.records();
    this.#absences = form === "plain" ? [] : shard.absences.records();
    this.#entries = shard.keyspace.snapshot();
    this.#scripts = shard.scripts.records();
    this.#libraries = shard.libraries.all();
    this.#sessionsLeft = new Set(shard.sessions.values());
    this.#header = {
      type: "header",
      appliedIndex: shard.appliedIndex,
      revision: shard.revision,
      machineTimeMs: shard.machineTimeMs,
      lastSessionId: shard.sessions.lastId,
    };
    this.#walk = this.#records();
    shard.observers.add(this);
  }

  /** Index of the last entry whose effects it holds. */
  get appliedIndex(): number {
    return this.#header.appliedIndex;
  }

  /** Pre-images held at the moment. */
  get keptCount(): number {
    return this.#entries.keptCount + this.#frozen.size;
  }

  /** @see KeyspaceSnapshot.copiedBytes */
  get copiedBytes(): number {
    return this.#entries.copiedBytes + (this.#childCopy?.source.copiedBytes ?? 0);
  }

  /** The next slice of about `maxBytes` (one record at least, whatever its size), or null after the last one. */
  next(maxBytes: number): SnapshotChunk | null {
    if (!this.#open) return null;
    const records: SnapshotRecord[] = [];
    this.#slice = records;
    this.#room = maxBytes;
    this.#entries.releaseBlocks();
    if (this.#walk.next().done === true) this.close();
    return records.length === 0 ? null : { sequence: this.#chunks++, records };
  }

  /** Ends the snapshot and lets go of everything it kept. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#shard.observers.remove(this);
    this.#entries.close();
    this.#childCopy?.source.close();
    this.#frozen.clear();
    this.#sessionsLeft.clear();
  }

  beforeSessionChange(session: Session): void {
    if (!this.#sessionsLeft.has(session) || this.#frozen.has(session)) return;
    this.#frozen.set(session, freeze(session));
  }

  /** Yields when a slice is full, not for each record, because resuming costs as much as making a record. */
  *#records(): Generator<undefined, void> {
    if (this.#add(this.#header)) yield;
    if (this.#marks !== null && this.#add({ type: "clock", marks: this.#marks })) yield;
    if (this.#recordsUntilMs !== 0 && this.#add({ type: "recording", untilMs: this.#recordsUntilMs })) yield;
    if (this.#fence !== null && this.#add({ type: "placement", placement: this.#fence.placement })) yield;
    if (this.#split !== NO_SPLITS && this.#add({ type: "splits", state: this.#split })) yield;
    if (this.#merge !== NO_MERGES && this.#add({ type: "merges", state: this.#merge })) yield;
    yield* this.#addChildCopy();
    for (const script of this.#scripts) if (this.#add(script)) yield;
    for (const { source } of this.#libraries) if (this.#add({ type: "library", source })) yield;
    const sessions = this.#sessionsLeft.size;
    for (const session of this.#sessionsLeft) {
      const { record, replies } = this.#frozen.get(session) ?? freeze(session);
      this.#frozen.delete(session);
      this.#sessionsLeft.delete(session);
      if (this.#add(record)) yield;
      for (const [sequence, reply] of replies) if (this.#add({ type: "reply", sequence, reply })) yield;
    }
    for (const record of this.#transactions) if (this.#add(record)) yield;
    for (const record of this.#waits) if (this.#add(record)) yield;
    for (const record of this.#locks) if (this.#add(record)) yield;
    for (const record of this.#absences) if (this.#add(record)) yield;
    let entries = 0;
    for (;;) {
      const block = this.#form === "blocks" ? this.#entries.nextBlock(this.#room) : null;
      if (block !== null) {
        entries += block.keys;
        if (this.#add({ type: "block", ...block })) yield;
        continue;
      }
      const entry = this.#entries.next();
      if (entry === null) break;
      entries++;
      const record = entryRecord(entry);
      if (typeof record.value !== "string") yield* this.#addEntry(record);
      else if (this.#add(record)) yield;
    }
    if (this.#add({ type: "end", sessions, entries })) yield;
  }

  /** Each slice of the copy ends a slice here, because its blocks are valid only until the next one. */
  *#addChildCopy(): Generator<undefined, void> {
    if (this.#childCopy === null) return;
    const { progress, source } = this.#childCopy;
    if (this.#add({ type: "child-copy", progress })) yield;
    for (let chunk = source.next(this.#room); chunk !== null; chunk = source.next(this.#room)) {
      for (const record of chunk.records) this.#slice.push(record);
      yield;
    }
  }

  /** Adds an entry, in parts if it is large. */
  *#addEntry(record: SnapshotEntry): Generator<undefined, void> {
    const { value } = record;
    if (typeof value === "string" || plainBytesOf(value) <= this.#partBytes) {
      if (this.#add(record)) yield;
      return;
    }
    let isFirst = true;
    for (const part of collectionKindOf(value).split(value, this.#partBytes, this.#form === "plain")) {
      if (this.#add(isFirst ? { ...record, value: part } : { type: "more", value: part })) yield;
      isFirst = false;
    }
  }

  /** Returns whether the slice is full now. */
  #add(record: SnapshotRecord): boolean {
    this.#slice.push(record);
    this.#room -= recordBytes(record);
    return this.#room <= 0;
  }
}

function entryRecord({
  key,
  value,
  version,
  createdRevision,
  expiresAtMs,
  momentMs,
}: FrozenEntry): SnapshotEntry {
  const record: { -readonly [Field in keyof SnapshotEntry]: SnapshotEntry[Field] } = {
    type: "entry",
    key,
    value: portable(value),
    version,
    createdRevision,
    expiresAtMs: expiresAtMs === NEVER_MS ? null : expiresAtMs,
  };
  if (momentMs !== NO_MOMENT) record.momentMs = momentMs;
  return record;
}

function freeze(session: Session): FrozenSession {
  const { id, node, boot, lowWater, lastUsedIndex, layoutVersion } = session;
  return {
    record: {
      type: "session",
      id,
      node,
      boot,
      lowWater,
      lastUsedIndex,
      ...(layoutVersion === 0 ? {} : { layoutVersion }),
    },
    replies: [...session.replies()],
  };
}

function recordBytes(record: SnapshotRecord): number {
  if (record.type === "entry") return RECORD_BYTES + record.key.length + plainBytesOf(record.value);
  if (record.type === "block") return record.bytes.length;
  if (record.type === "script" || record.type === "library") return RECORD_BYTES + record.source.length;
  if (record.type === "more") return RECORD_BYTES + plainBytesOf(record.value);
  if (record.type === "reply") return RECORD_BYTES + replyBytes(record.reply);
  if (record.type === "wait") return RECORD_BYTES + replyBytes(record.args) + replyBytes(record.answer);
  if (record.type === "lock") return lockRecordBytes(record);
  if (record.type === "lease") return leaseRecordBytes(record);
  if (record.type === "absence") return RECORD_BYTES + record.key.length;
  if (record.type === "claim" || record.type === "staged") return RECORD_BYTES + payloadBytes(record.command);
  return RECORD_BYTES;
}
