/** The number of shards and the options of automatic splits, which are part of `NODE_OPTIONS`. */
import { SHARDS_MAX } from "../base/ids.ts";
import { bytes, duration, integer, integerOrAuto } from "./option-kinds.ts";

/** The number of shards that a cluster is founded with by default, and with `--shards auto`. */
export const DEFAULT_SHARDS = 16;

const MIB = 1024 * 1024;

export const SHARD_OPTIONS = Object.freeze({
  /**
   * Number of shards when the cluster is founded; `reshard` adds more later. With `"auto"` the cluster begins with 16, and
   * splits them as members or data grow. That belongs to the cluster, so nodes that join need no value.
   */
  shards: integerOrAuto(DEFAULT_SHARDS, [1, SHARDS_MAX], {
    flag: "shards",
    group: "cluster",
    meaning: "shards at founding; auto: 16, then split as the cluster grows",
  }),
  /** With `shards: "auto"`, the number of shards that automatic splits do not exceed. */
  shardsMax: integer(1_024, [1, SHARDS_MAX], {
    flag: "shards-max",
    group: "cluster",
    meaning: "with --shards auto: do not split beyond this many shards",
  }),
  /** With `shards: "auto"`, the accounted size of the median shard above which the shards split. */
  splitSizeBytes: bytes(1024 * MIB, [MIB, 1024 * 1024 * MIB], {
    flag: "split-size",
    group: "cluster",
    meaning: "with --shards auto: split when most shards are larger",
  }),
  /** With `shards: "auto"`, how long new members and data must stay before they cause a split, which cannot be undone. */
  splitAfterMs: duration(600_000, [1_000, 7 * 86_400_000], {
    flag: "split-after",
    group: "cluster",
    meaning: "with --shards auto: how long growth must last before a split",
  }),
});
