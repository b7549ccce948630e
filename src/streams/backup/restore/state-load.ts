/**
 * Replaces the keys of fenced shards by those of a backup. It measures the backup, waits until every member can hold its part, writes,
 * and checks that nothing was evicted. Only with an operator's consent it writes just what fits.
 */

import { fleetUsage } from "../../../fleet/cluster/capacity/fleet-usage.ts";
import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { NO_USAGE, type Usage } from "../../../fleet/placement/usage.ts";
import type { KeyedRecord } from "../../../keyspaces/eventual/replica.ts";
import { ENGINE_COSTS } from "../../../storage/store/memory-cost.ts";
import type { ArchivedState } from "../archive/archive-reader.ts";
import { type BackupEntry, backupEntryBytes } from "../format/backup-codec.ts";
import type { Detail } from "../history/restore-point.ts";
import { type StatePiece, StateReader } from "../history/restored-state.ts";
import type { Attempt } from "./attempt.ts";
import {
  BackupSize,
  type CapacityPlan,
  evictionsOf,
  planCapacity,
  presentSizes,
  type Usages,
} from "./capacity-plan.ts";
import type { FencedShards } from "./fenced-shards.ts";
import { hasEvicted } from "./restore-api.ts";
import { hasExpired, type RestoredKeys, writeKeys } from "./restore-writer.ts";

const POLL_MS = 250;
const REPORT_MS = 5_000;
/** Keys expire during the wait, so the backup is measured again after this time, which then doubles. */
const MEASURE_AGAIN_MS = 30_000;
const BLOCK_BYTES = 1024 * 1024;
const BLOCK_ENTRIES = 2_048;

export const PARTIAL_ADVICE =
  "accept the loss of keys with 'crema restore --partial' or --restore-partial-after";

/** The shards are splitting, so the load must begin again on the new ones. */
export class ShardsChanged extends Error {
  override readonly name = "ShardsChanged";
}

/** Begins a split if shards of `sizes` call for one. Resolves with whether it did. */
export type SplitFor = (sizes: readonly Usage[]) => Promise<boolean>;

export class StateLoad {
  /** The libraries of the backup, after {@link run}. */
  readonly libraries: string[] = [];
  readonly #shards: FencedShards;
  readonly #attempt: Attempt;
  readonly #reader: StateReader;
  readonly #splitFor: SplitFor | null;
  #written = 0;
  #omitted = 0;

  /** With `splitFor`, `shards` are all shards of the cluster, and {@link run} may reject with {@link ShardsChanged}. */
  constructor(shards: FencedShards, { history, point }: ArchivedState, splitFor: SplitFor | null = null) {
    this.#splitFor = splitFor;
    this.#shards = shards;
    this.#attempt = shards.attempt;
    this.#reader = new StateReader(history, point, shards.attempt.node.changes.hashModulo);
  }

  /** Loads the state into the shards. Resolves with a summary for the log. */
  async run(onEventual?: (records: readonly KeyedRecord[]) => Promise<void>): Promise<string> {
    const { node } = this.#attempt;
    const { ids } = this.#shards;
    const { size, shares } = await this.#awaitCapacity();
    await this.#attempt.report(null);
    node.log("info", "the restore begins to write keys");
    await this.#shards.clear();
    const before = evictionsOf(await this.#usages(), (shard) => ids.has(shard));
    await this.#write(size.selection(shares), onEventual);

    const usages = await this.#usages();
    const loaded = new Map([...presentSizes(usages)].filter(([shard]) => ids.has(shard)));
    const evicts = hasEvicted(
      before,
      evictionsOf(usages, (shard) => ids.has(shard)),
    );
    const trouble = evicts
      ? "nodes have evicted restored keys"
      : planCapacity(this.#map, usages, loaded).shortage;
    if (trouble !== null && !this.#attempt.mayBePartial && !this.#isFullCache(usages))
      throw new Error(`${trouble}; add capacity, or ${PARTIAL_ADVICE}`);
    const loss =
      this.#omitted > 0 ? `${this.#omitted} of ${this.#written + this.#omitted} keys did not fit` : trouble;
    if (loss === null) return `${this.#written} keys`;
    node.log("warn", `the restore is partial: ${loss}`);
    return `${this.#written} keys, but ${loss}`;
  }

  get #map(): ClusterMap {
    return this.#attempt.node.control.map as ClusterMap;
  }

  get #elapsedMs(): number {
    return Math.max(0, Math.floor(this.#attempt.node.clock.wallMs() - this.#reader.point.asOfMs));
  }

  async #awaitCapacity(): Promise<{ readonly size: BackupSize; readonly shares: CapacityPlan["shares"] }> {
    const { clock, log } = this.#attempt.node;
    let reported = { shortage: "", atMs: Number.NEGATIVE_INFINITY };
    for (let validMs = MEASURE_AGAIN_MS; ; validMs *= 2) {
      const size = await this.#measure();
      for (const untilMs = clock.nowMs() + validMs; !size.hasExpiries || clock.nowMs() < untilMs;) {
        await this.#splitIfNeeded(size);
        const usages = await this.#usages();
        if (this.#isFullCache(usages)) return { size, shares: new Map() };
        const { shortage, shares } = planCapacity(this.#map, usages, size.shards);
        if (shortage === null || this.#attempt.mayBePartial) return { size, shares };
        if (shortage !== reported.shortage && clock.nowMs() - reported.atMs >= REPORT_MS) {
          reported = { shortage, atMs: clock.nowMs() };
          const obstacle = `waiting for capacity: ${shortage}; start more nodes, raise their limits, or ${PARTIAL_ADVICE}`;
          log("warn", `the restore is ${obstacle}`);
          await this.#attempt.report(obstacle);
        }
        await this.#attempt.pause(POLL_MS);
      }
    }
  }

  async #splitIfNeeded({ shards }: BackupSize): Promise<void> {
    if (this.#splitFor === null) return;
    const sizes = [...this.#shards.ids].map((shard) => ({ ...NO_USAGE, ...shards.get(shard) }));
    if ((await this.#splitFor(sizes)) || this.#map.shardCount !== sizes.length) throw new ShardsChanged();
  }

  /** Whether the serving shards are evicting keys. They then take any free memory, so a wait for it would never end. */
  #isFullCache(usages: Usages): boolean {
    const evictions = evictionsOf(usages, (shard) => !this.#shards.ids.has(shard));
    return Object.keys(evictions).length > 0 && fleetUsage(this.#map, usages).isCache === true;
  }

  /** Returns the members' usage. Unless a partial restore is allowed, waits for all members that gossip considers alive. */
  async #usages(): Promise<Usages> {
    const { node } = this.#attempt;
    for (;;) {
      const usages = await node.usages();
      const silent = holdersIn(this.#map).find(
        ({ nodeId }) => !usages.has(nodeId) && node.gossip.member(nodeId)?.state === "alive",
      );
      if (silent === undefined || this.#attempt.mayBePartial) return usages;
      await this.#attempt.report(`node ${silent.nodeId} has not reported its capacity`);
      await this.#attempt.pause(POLL_MS);
    }
  }

  async #measure(): Promise<BackupSize> {
    const size = new BackupSize(ENGINE_COSTS);
    for await (const piece of this.#pieces("outline"))
      if (piece.type === "keys")
        for (const entry of piece.entries) size.add(this.#shards.shardOf(entry.key), entry);
    return size;
  }

  async #write(
    keeps: ReturnType<BackupSize["selection"]>,
    onEventual?: (records: readonly KeyedRecord[]) => Promise<void>,
  ): Promise<void> {
    const block: BackupEntry[] = [];
    let bytes = 0;
    // The next block is read while one is written. Blocks never overlap, since a collection may continue in the next.
    let writing: Promise<RestoredKeys> | null = null;
    const flush = async (): Promise<void> => {
      this.#written += (await writing)?.written ?? 0;
      bytes = 0;
      writing = writeKeys(this.#shards, block.splice(0), this.#elapsedMs);
      // The next flush throws its failure.
      writing.catch(() => {});
    };
    for await (const piece of this.#pieces("whole")) {
      if (piece.type === "eventual") await onEventual?.(piece.records);
      if (piece.type === "libraries") this.libraries.push(...piece.sources);
      for (const entry of piece.type === "keys" ? piece.entries : []) {
        if (keeps(this.#shards.shardOf(entry.key), entry)) {
          block.push(entry);
          bytes += backupEntryBytes(entry);
        } else if (entry.from === undefined) this.#omitted++;
      }
      if (bytes >= BLOCK_BYTES || block.length >= BLOCK_ENTRIES) await flush();
    }
    await flush();
    // The second flush only waits for the last block.
    await flush();
  }

  /** The state, without expired keys and those of other shards. */
  async *#pieces(detail: Detail): AsyncGenerator<StatePiece> {
    const shards = this.#shards;
    for await (const piece of this.#reader.pieces(detail)) {
      await this.#attempt.pause();
      const elapsedMs = this.#elapsedMs;
      const isWanted = (entry: BackupEntry): boolean =>
        !hasExpired(entry, elapsedMs) && shards.ids.has(shards.shardOf(entry.key));
      yield piece.type === "keys" ? { ...piece, entries: piece.entries.filter(isWanted) } : piece;
    }
  }
}
