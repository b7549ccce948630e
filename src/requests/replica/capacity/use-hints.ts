/**
 * Keys that were read from replicas here while another node leads their shard: it chooses what to evict and cannot see
 * these reads. Gathered, each key once, and sent about once a second in a batch of bounded size. Hints only: what does
 * not fit or gets lost makes a key look colder than it is, and nothing else.
 */

import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { Payload } from "../../../storage/shard/log-op-spec.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { querySpec } from "../../../storage/shard/query-table.ts";

/** Keys of one of 16 shards in one batch, and their bytes. A larger shard gets several batches. */
export const HINT_KEYS_MAX = 1_024;
const HINT_BYTES_MAX = 64 * 1024;
/** Bytes of keys that wait on this node, over all shards. */
const WAITING_BYTES_MAX = 1024 * 1024;

interface Gathered {
  readonly keys: Set<string>;
  bytes: number;
}

export class UseHints implements Payload {
  readonly #shards = new Map<ShardId, Gathered>();
  readonly #commands: ShardCommands;
  #waitingBytes = 0;
  /** Of the query being noted. */
  #shard: ShardId = shardId(0);
  /** @see limit-scale.ts */
  limitScale = 1;
  readonly counters = { gathered: 0, dropped: 0 };

  constructor(commands: ShardCommands) {
    this.#commands = commands;
  }

  /** `query` was answered by the replica of `shard` on this node. */
  note(shard: ShardId, query: Query): void {
    const spec = querySpec(query);
    if (!spec.uses) return;
    this.#shard = shard;
    spec.carry(query, this, this.#commands);
  }

  /** One key of the query being noted. */
  key(key: string): void {
    this.#add(this.#shard, key);
  }

  value(): void {}

  /** Hands out everything gathered since the last time, by shard. */
  take(): readonly (readonly [shard: ShardId, keys: readonly string[]])[] {
    const batch = [...this.#shards].flatMap(([shard, { keys }]) => {
      const all = [...keys];
      return Array.from(
        { length: Math.ceil(all.length / HINT_KEYS_MAX) },
        (_, at) => [shard, all.slice(at * HINT_KEYS_MAX, (at + 1) * HINT_KEYS_MAX)] as const,
      );
    });
    this.#shards.clear();
    this.#waitingBytes = 0;
    return batch;
  }

  #add(shard: ShardId, key: string): void {
    let gathered = this.#shards.get(shard);
    if (gathered === undefined) {
      gathered = { keys: new Set(), bytes: 0 };
      this.#shards.set(shard, gathered);
    }
    if (gathered.keys.has(key)) return;
    const full =
      gathered.keys.size >= HINT_KEYS_MAX * this.limitScale ||
      gathered.bytes + key.length > HINT_BYTES_MAX * this.limitScale;
    if (full || this.#waitingBytes + key.length > WAITING_BYTES_MAX) {
      this.counters.dropped++;
      return;
    }
    gathered.keys.add(key);
    gathered.bytes += key.length;
    this.#waitingBytes += key.length;
    this.counters.gathered++;
  }
}
