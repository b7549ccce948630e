/**
 * A cluster stops being full when machines join, although its data is the same. Each member therefore remembers that it was full, so
 * that the cluster regains its copies when the fleet shrinks again. A past peak must not count once its data is gone.
 */
import { addUsage, type MachineCapacity, NO_USAGE, sizeRatio } from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { isFull } from "./fleet-usage.ts";
import type { MemberUsage } from "./member-usage.ts";

/** Data above this share of its former size has not shrunk. The margin allows for shards of unequal sizes. */
const UNCHANGED_SHARE = 0.8;

/** Derives {@link MemberUsage.wasFull} from the successive reports of one member. */
export class FillHistory {
  /** The estimated size of all shards, and the member's limits, when it was last full. */
  #full: { readonly bytes: number; readonly machine: MachineCapacity } | null = null;

  /** Returns `usage` with `wasFull`. */
  observe(usage: MemberUsage, map: ClusterMap | null): MemberUsage {
    const { shards, machine } = usage;
    const sizes = [...shards.values()].filter(({ bytes }) => bytes > 0);
    // While shards split or merge, a replica may hold the keys of another layout than that of the map.
    if (map !== null && map.split === undefined && machine !== undefined) {
      const bytes = (sizes.reduce(addUsage, NO_USAGE).bytes * map.shardCount) / Math.max(1, sizes.length);
      if (isFull(usage)) this.#full = { bytes, machine };
      const full = this.#full;
      if (full !== null && (bytes < UNCHANGED_SHARE * full.bytes || sizeRatio(full.machine, machine) < 1))
        this.#full = null;
    }
    return { ...usage, wasFull: this.#full !== null };
  }
}
