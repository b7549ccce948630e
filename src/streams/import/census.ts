/** Counts the contents of a snapshot, including those that Crema cannot store. */
import type { KeyRecord, RdbRecord } from "../../storage/rdb/rdb-records.ts";
import { ENGINE_COSTS, entryBytes } from "../../storage/store/memory-cost.ts";
import { keyLabel } from "./failures.ts";

/** The approximate overhead that Crema accounts for a collection and for a member. */
const COLLECTION_BYTES = 100;
const MEMBER_BYTES = 4;
const SCORE_BYTES = 16;
/** The limit on distinct reasons and modules that are listed, because module names come from the untrusted file. */
const REASONS_MAX = 100;

export class Census {
  /** The server that wrote the input, such as "Redis 7.2.4". */
  writtenBy: string | null = null;
  /** The bytes of input read so far. */
  bytes = 0;
  /** Keys that can be imported. */
  keys = 0;
  /** Keys whose expiry has passed, if these are left out. */
  expired = 0;
  libraries = 0;
  /** The estimated memory for one replica of each key. */
  memoryBytes = 0;
  readonly types: Record<string, number> = {};
  readonly databases: Record<number, number> = {};
  /** The number of unsupported keys and writes, with an example, for each reason. */
  readonly unsupported = new Map<string, { count: number; readonly example: string }>();
  /** Modules with data outside keys, which is not imported. */
  readonly modules = new Set<string>();
  /** The writes of an append-only file, whose effects the other counts do not include; null for other inputs. */
  writes: number | null = null;
  /** Notes about the input for the operator. */
  readonly notes = new Set<string>();
  readonly #expiredByMs: number;

  /** Keys that expire at `expiredByMs` or earlier are left out, except in an append-only file, whose writes may extend their lives. */
  constructor(expiredByMs: number) {
    this.#expiredByMs = expiredByMs;
  }

  get unsupportedKeys(): number {
    return [...this.unsupported.values()].reduce((sum, { count }) => sum + count, 0);
  }

  isExpired({ key }: KeyRecord): boolean {
    return this.writes === null && key.expiresAtMs !== null && key.expiresAtMs <= this.#expiredByMs;
  }

  async *counting(chunks: AsyncIterable<string>): AsyncGenerator<string, void> {
    for await (const chunk of chunks) {
      this.bytes += chunk.length;
      yield chunk;
    }
  }

  add(record: RdbRecord): void {
    if (record.type === "key") this.#addKey(record);
    else if (record.type === "library") this.libraries++;
    else if (record.type === "module-data") {
      if (this.modules.size < REASONS_MAX) this.modules.add(record.module);
    } else if (record.name === "redis-ver" || record.name === "valkey-ver")
      this.writtenBy = `${record.name === "redis-ver" ? "Redis" : "Valkey"} ${record.value.slice(0, 20)}`;
  }

  /** Counts a key, or a write of an append-only file. */
  addUnsupported(reason: string, example: string): void {
    const listed = this.unsupported.size < REASONS_MAX || this.unsupported.has(reason) ? reason : "other";
    const entry = this.unsupported.get(listed) ?? { count: 0, example };
    entry.count++;
    this.unsupported.set(listed, entry);
  }

  #addKey(record: KeyRecord): void {
    const { key, part, isLast } = record;
    if (this.isExpired(record)) {
      if (isLast) this.expired++;
      return;
    }
    if (part.type === "unsupported") {
      this.addUnsupported(part.reason, keyLabel(key.database, key.name));
      return;
    }
    if (part.type === "string") this.memoryBytes += part.value.length;
    else if (part.type === "stream") this.memoryBytes += part.value.bytes;
    else
      for (const { name, value = "", score } of part.members)
        this.memoryBytes +=
          name.length + value.length + MEMBER_BYTES + (score === undefined ? 0 : SCORE_BYTES);
    // Old releases of Redis could save a collection without members.
    if (!isLast || ("members" in part && part.members.length === 0)) return;
    this.keys++;
    this.types[part.type] = (this.types[part.type] ?? 0) + 1;
    this.databases[key.database] = (this.databases[key.database] ?? 0) + 1;
    this.memoryBytes += entryBytes(ENGINE_COSTS, key.name, 0, key.expiresAtMs !== null);
    if ("members" in part) this.memoryBytes += COLLECTION_BYTES;
  }
}
