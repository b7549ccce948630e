/**
 * The order of one connection's requests across shards, as other clients see it. Footprints order only requests with a common key, and a
 * lane only those of one shard. The requests that run together, a *wave*, are therefore either all on one shard, or all reads whose
 * replies are checked afterwards. Any other request waits until the wave has ended. With a single shard, none ever waits here.
 * @see docs/decisions/0083-order-across-shards.md
 */
import { knownShard } from "../../../execution/commands/shared/scatter-gather.ts";
import { ANY_SHARD, NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import type { Footprint } from "./footprint.ts";

/** The shard or key family that keeps a request in order with others of the same. `ANY_SHARD` keeps no order. */
export type Sequence = ShardId | string;

/** These reads show an expiry time, whose changes no check can find. */
const SHOWS_EXPIRY = /ttl$|expiretime$|^dump$/;
const checkable = new WeakMap<CommandEntry, boolean>();

export class Wave {
  /** Whether the wave has reads of several shards, which have to be checked. */
  isSpread = false;
  /** The layout by which the requests were routed, or null while the wave is empty. */
  #map: ShardMap | null = null;
  #sequence: Sequence = ANY_SHARD;
  #hasOnlyCheckedReads = false;

  /** Whether a request may join. `isCheckedRead` says that it is a read whose reply can be checked. */
  admits(map: ShardMap, sequence: Sequence, isCheckedRead: boolean): boolean {
    if (this.#map === null) return true;
    if (map !== this.#map) return false;
    return (
      (sequence === this.#sequence && sequence !== ANY_SHARD) || (isCheckedRead && this.#hasOnlyCheckedReads)
    );
  }

  add(map: ShardMap, sequence: Sequence, isCheckedRead: boolean): void {
    if (this.#map === null) {
      this.#map = map;
      this.#sequence = sequence;
      this.#hasOnlyCheckedReads = isCheckedRead;
    }
    if (sequence !== this.#sequence) this.#sequence = ANY_SHARD;
    this.#hasOnlyCheckedReads &&= isCheckedRead;
    this.isSpread = this.#hasOnlyCheckedReads && this.#sequence === ANY_SHARD;
  }

  /** Whether the running requests were routed by `map`. */
  hasLayout(map: ShardMap | null): boolean {
    return map === this.#map;
  }

  /** Admits no further request, unless there is only one shard. */
  close(): void {
    if (this.#map?.count === 1) return;
    this.#sequence = ANY_SHARD;
    this.#hasOnlyCheckedReads = false;
  }

  /** Begins the next wave. No request may be running. */
  clear(): void {
    this.#map = null;
    this.isSpread = false;
  }
}

/** Returns the sequence of a request. It is null if the request needs no order: it has no keys, runs alone, or may read stale data. */
export function sequenceOf(
  client: Client,
  map: ShardMap,
  { path, sequence, keys }: Footprint,
): Sequence | null {
  if (path === "none" || path === "exclusive" || path === "local-read") return null;
  if (map.count === 1) return map.first;
  if (path === "script" || path === "executor") return sequence;
  const shard =
    (path === "log" || path === "read") && keys !== null ? knownShard(client.shardApi, keys) : null;
  // The keys of eventual keyspaces are on no shard.
  return shard === NO_SHARD ? null : (shard ?? ANY_SHARD);
}

/** Whether the reply to a linearizable read with this command follows from the values of its keys alone. */
export function isCheckable(entry: CommandEntry): boolean {
  let known = checkable.get(entry);
  if (known === undefined) {
    known = entry.spec.family === "read" && !SHOWS_EXPIRY.test(entry.name);
    checkable.set(entry, known);
  }
  return known;
}
