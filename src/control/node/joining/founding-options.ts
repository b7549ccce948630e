/** Options that apply when a cluster is founded have no effect on a node that joins it. */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { NODE_OPTIONS } from "../../../foundation/config/option-table.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";

/** A warning for each such option that differs both from its default and from the cluster. */
export function ignoredFoundingOptions(options: NodeOptions, map: ClusterMap): readonly string[] {
  const founded = {
    shards:
      options.shards === "auto" || options.shards === map.foundingShards || map.halvings !== undefined
        ? options.shards
        : map.shardCount,
    replicationFactor: map.replicationFactor,
    keyHash: map.keyHash ?? "xxhash64",
  };
  return (["shards", "replicationFactor", "keyHash"] as const)
    .filter((name) => options[name] !== NODE_OPTIONS[name].default && options[name] !== founded[name])
    .map((name) => {
      const reason =
        name !== "keyHash"
          ? `has ${founded[name]}, which 'crema reshard' changes`
          : `was founded with ${founded[name]}`;
      return `--${NODE_OPTIONS[name].flag} ${options[name]} has no effect: the cluster ${reason}`;
    });
}
