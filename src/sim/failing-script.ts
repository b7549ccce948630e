/** Simulates an unknown bug: a script that writes a key, and then makes the replica that runs it fail. */

import type { ClusterNode } from "../control/node/cluster-node.ts";
import type { ShardId } from "../foundation/base/ids.ts";
import type { ShardLayout } from "../foundation/sharding/shard-map.ts";
import type { LogOp } from "../storage/shard/log-op.ts";

/** The value that the script writes before it fails. No replica may ever show it. */
export const HALF_WRITTEN = "half-written";
/** The script's key. */
export const FAILING_KEY = "failing";
const NAME = "f".repeat(40);

/** Returns the command that runs the failing script. `key` must belong to `shard`. */
export function failingCommand(shard: ShardId, layout: ShardLayout, key = FAILING_KEY): LogOp {
  return {
    type: "run-script",
    source: "return redis.call('SET', KEYS[1], ARGV[1])",
    order: {
      name: NAME,
      keys: [key],
      args: [HALF_WRITTEN],
      database: 0,
      isReadOnly: false,
      seed: 1,
      atMs: 0,
      shard,
      ...layout,
      rights: "",
    },
  };
}

export function isFailing(command: LogOp): boolean {
  return command.type === "run-script" && command.order.name === NAME;
}

/** From now on `node` calls `fail` after the script's write. If that returns, the script succeeds. */
export function plantFailure({ scripts }: ClusterNode, fail: () => void): void {
  const run = scripts.run.bind(scripts);
  scripts.run = (shard, order, ...rest) => {
    const reply = run(shard, order, ...rest);
    if (order.name === NAME) fail();
    return reply;
  };
}
