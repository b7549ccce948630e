/**
 * Who ordered what: one line for each order that changes the cluster or ends a node. Whoever finds a node gone, or a pause in force, can look up
 * where that came from.
 */
// @public

import type { LogLevel } from "../../fleet/member/node-events.ts";
import type { Address } from "../../foundation/base/address.ts";
import { formatAddress } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { SkipOrder } from "../../requests/contracts/quarantine.ts";
import type { ReshardTarget } from "../../servers/admin/reshard-api.ts";
import { reshardText } from "../../servers/admin/reshard-progress.ts";

/** Orders, in the words of the log. */
export const ORDERS = Object.freeze({
  join: (seeds: readonly Address[], force: boolean) =>
    `join the cluster of ${seeds.map(formatAddress).join(", ")}${accepting(force)}`,
  leave: (node: NodeId, force: boolean) => `remove node ${node} from the cluster${accepting(force)}`,
  recover: (lost: readonly NodeId[]) => `recover without the nodes ${lost.join(", ")}`,
  acknowledge: () => "acknowledge discarded writes",
  skip: ({ shard, index, step }: SkipOrder) => `skip step ${step} of log entry ${index} of shard ${shard}`,
  checkReplicas: () => "compare the replicas of all shards",
  upgrade: () => "finalize the cluster upgrade",
  reshard: (target: ReshardTarget) => reshardText(target),
  split: (paused: boolean) => `${paused ? "pause" : "resume"} the split or merge`,
  rebalancing: (paused: boolean) => `${paused ? "pause" : "resume"} rebalancing`,
});

export class OrderLog {
  readonly #log: (level: LogLevel, message: string) => void;

  constructor(log: (level: LogLevel, message: string) => void) {
    this.#log = log;
  }

  /** Says that `order` was given, `by` whom, and why it could not be carried out. */
  async follow<Result>(by: string, order: string, carryOut: () => Promise<Result>): Promise<Result> {
    this.#log("info", `admin command ${by}: ${order}`);
    try {
      return await carryOut();
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#log("info", `admin command failed or is incomplete: ${order}: ${reason}`);
      throw error;
    }
  }

  /** The cluster map says that this node leaves, and nobody has told it so here. */
  leavesOnOrderOfOthers(): void {
    this.#log(
      "info",
      "admin command through another member: remove this node from the cluster; that member's log names the client",
    );
  }
}

function accepting(force: boolean): string {
  return force ? ", accepting data loss" : "";
}
