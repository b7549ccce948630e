/**
 * Checks that a restore always contains every write that the reported age of the backup promises. This checker restores a copy of
 * the bucket, which is asynchronous, so its scenario calls it rather than the judge.
 */

import type { HashModulo } from "../../foundation/sharding/shard-map.ts";
import { findArchivedState } from "../../streams/backup/archive/archive-reader.ts";
import { HistoryDamage } from "../../streams/backup/history/restore-point.ts";
import { restoredState } from "../../streams/backup/history/restored-state.ts";
import type { FleetLife } from "../machine.ts";
import type { VirtualBucket } from "../virtual-bucket.ts";

export class BackupAge {
  readonly name = "backup-age";
  readonly #bucket: VirtualBucket;
  readonly #hashModulo: HashModulo;
  /** The virtual time at which each key's write was acknowledged. */
  readonly #acknowledgedAtMs = new Map<string, number>();

  constructor(bucket: VirtualBucket, hashModulo: HashModulo) {
    this.#bucket = bucket;
    this.#hashModulo = hashModulo;
  }

  /** Records an acknowledged write. `key` must never be deleted. */
  acknowledged(key: string, atMs: number): void {
    this.#acknowledgedAtMs.set(key, atMs);
  }

  /** Checks the lowest backup age that any of `lives` reports. Returns the violation, or null. */
  violation(lives: readonly FleetLife[], nowMs: number): Promise<string | null> {
    const ages = lives.flatMap(({ node }) => node.automaticBackups.lastStatus?.ageMs ?? []);
    return this.lacking(nowMs - Math.min(...ages));
  }

  /** Describes a write acknowledged before `beforeMs` that a restore lacks. `wallMs`: the moment to restore, if not the latest. */
  async lacking(beforeMs: number, wallMs?: number): Promise<string | null> {
    const promised = new Map([...this.#acknowledgedAtMs].filter(([, atMs]) => atMs < beforeMs));
    if (promised.size === 0) return null;
    try {
      const state = await findArchivedState(this.#bucket.snapshot(), wallMs);
      if (state === null) return "the bucket holds no backup";
      for await (const piece of restoredState(state.history, state.point, this.#hashModulo)) {
        if (piece.type === "keys") for (const { key } of piece.entries) promised.delete(key);
      }
    } catch (error) {
      if (error instanceof HistoryDamage || error instanceof RangeError) return error.message;
      throw error;
    }
    const [first] = promised;
    return first === undefined
      ? null
      : `${promised.size} writes before ${beforeMs.toFixed(0)} ms are missing, such as ${first[0]} of ${first[1].toFixed(0)} ms`;
  }
}
