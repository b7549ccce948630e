/**
 * Finds the records of a history that make up the final value of each changed key: from its last whole value, or its creation, to its
 * last change. The history is replayed with record numbers in place of values, so a key takes memory only while it exists.
 */

import { SHARD_COMMANDS } from "../../../execution/commands/command-table.ts";
import type { HashModulo } from "../../../foundation/sharding/shard-map.ts";
import { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { ChangeRecord } from "../../../storage/shard/changes/change-record.ts";
import { NO_RUNNER } from "../../../storage/shard/scripts/script-runner.ts";
import type { SnapshotRecord } from "../../../storage/shard/snapshot/snapshot-record.ts";
import { Mirror } from "../../changes/stream/mirror.ts";
import type { StreamEvent } from "../../changes/stream/stream-batch.ts";
import type { RestorePoint } from "./restore-point.ts";

/** The marks of the first and the last record of a final value. One record can have both. */
export const FIRST = 1;
export const LAST = 2;

export type KeyRecord = Extract<ChangeRecord, { key: string }>;

const PAGE_RECORDS = 4_096;
const SLICE_BYTES = 64 * 1024;

/** Two bits for each record, by its number from 1. Only pages with a mark are allocated. */
export class RecordMarks {
  readonly #pages = new Map<number, Uint8Array>();

  of(number: number): number {
    const at = number % PAGE_RECORDS;
    return ((this.#pages.get(number - at)?.[at >> 2] ?? 0) >> (2 * (at & 3))) & (FIRST | LAST);
  }

  add(number: number, mark: number): void {
    const at = number % PAGE_RECORDS;
    const page = this.#pages.get(number - at) ?? new Uint8Array(PAGE_RECORDS / 4);
    this.#pages.set(number - at, page);
    page[at >> 2] = (page[at >> 2] as number) | (mark << (2 * (at & 3)));
  }
}

export class FinalRecords {
  readonly #point: RestorePoint;
  /** An index of the changed keys. A key's value is the number of its first record, and its version that of its last. */
  readonly #index: Mirror;
  #number = 0;

  constructor(point: RestorePoint, hashModulo: HashModulo) {
    this.#point = point;
    this.#index = new Mirror(() => scratchShard(hashModulo));
  }

  take(event: StreamEvent): void {
    if (event.type === "snapshot-begin") this.#index.applyEvent(event);
    for (const record of "records" in event ? event.records : []) {
      const version = ++this.#number;
      if (record.type === "libraries") continue;
      if (!("key" in record) || record.type === "delete") this.#index.applyRecord(record);
      else if (event.type === "commit" || this.#point.changed.mayHave(record.key)) {
        const { shard, sequence, key } = record;
        this.#index.applyRecord(
          record.type !== "set" && hasKeyOf(this.#index, record)
            ? { type: "expire", shard, sequence, key, version, expiresAtMs: 0 }
            : { type: "set", shard, sequence, key, version, expiresAtMs: 0, value: String(version) },
        );
      }
    }
  }

  /** Marks the first and last record of each final value. Call after the last event. Yields after each short step. */
  *mark(marks: RecordMarks): Generator<void, void> {
    for (const shard of this.#index.shards)
      for (const records of slicesOf(shard)) {
        for (const record of records) {
          if (record.type !== "entry") continue;
          marks.add(Number(record.value), FIRST);
          marks.add(record.version, LAST);
        }
        yield;
      }
  }
}

/** An empty shard for replaying records. It has no watchers, so it keeps the shortest history. */
export function scratchShard(hashModulo: HashModulo): CacheMachine {
  return new CacheMachine({ changeHistoryMax: 1 }, null, { ...NO_RUNNER, hashModulo }, SHARD_COMMANDS);
}

export function hasKeyOf(mirror: Mirror, { shard, key }: KeyRecord): boolean {
  return (mirror.shard(shard).query({ type: "versions", keys: [key] }, null) as number[])[0] !== 0;
}

/** The contents of `machine`, with large collections in pieces. */
export function* slicesOf(machine: CacheMachine): Generator<readonly SnapshotRecord[], void> {
  const snapshot = machine.beginSnapshot("plain");
  for (let chunk = snapshot.next(SLICE_BYTES); chunk !== null; chunk = snapshot.next(SLICE_BYTES))
    yield chunk.records;
}
