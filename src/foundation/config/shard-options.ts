/** The number of shards and the options of automatic splits and merges, which are part of `NODE_OPTIONS`. */
// @public
import { SHARDS_MAX } from "../../foundation/base/ids.ts";
import { bytes, duration, integer, integerOrAuto } from "./option-kinds.ts";

const MIB = 1024 * 1024;

export const SHARD_OPTIONS = Object.freeze({
  /**
   * Number of shards when the cluster is founded; `reshard` changes it later. With `"auto"` the cluster begins with `shardsMin`,
   * splits when its data or load need more machines, and merges when they no longer do. That belongs to the cluster, so nodes that join need no value.
   */
  shards: integerOrAuto([1, SHARDS_MAX], {
    flag: "shards",
    group: "cluster",
    scope: "founding",
    meaning: "shards at founding; auto: as few as the data and load need",
    defaultText: "auto",
  }),
  /** With `shards: "auto"`, the fewest shards. A cluster is founded with them. */
  shardsMin: integer(1, [1, SHARDS_MAX], {
    flag: "shards-min",
    group: "cluster",
    scope: "machine",
    meaning: "with --shards auto: have at least this many shards",
  }),
  /** With `shards: "auto"`, the number of shards that automatic splits do not exceed. */
  shardsMax: integer(1_024, [1, SHARDS_MAX], {
    flag: "shards-max",
    group: "cluster",
    scope: "machine",
    meaning: "with --shards auto: do not split beyond this many shards",
  }),
  /** With `shards: "auto"`, the accounted size of the median shard above which the shards split. */
  splitSizeBytes: bytes(4 * 1024 * MIB, [MIB, 1024 * 1024 * MIB], {
    flag: "split-size",
    group: "cluster",
    scope: "machine",
    meaning: "with --shards auto: split when most shards are larger",
  }),
  /** With `shards: "auto"`, how long load or size must last before they cause a split. A lack of memory does not wait. */
  splitAfterMs: duration(600_000, [1_000, 7 * 86_400_000], {
    flag: "split-after",
    group: "cluster",
    scope: "machine",
    meaning: "with --shards auto: how long load or size must last before a split",
  }),
  /** With `shards: "auto"`, how long load and size must stay low before shards merge that a daily cycle may need again. Others wait `splitAfterMs`. */
  mergeAfterMs: duration(86_400_000, [1_000, 30 * 86_400_000], {
    flag: "merge-after",
    group: "cluster",
    scope: "machine",
    meaning: "with --shards auto: how long load must stay low before a merge",
  }),
});
