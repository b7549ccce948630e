/**
 * Whether a planned move may begin now. The plan counts the replicas that the map assigns, but a machine also still holds those that
 * are moving away, and each of its workers has only a part of its limit.
 */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { addUsage, fillOf, NO_USAGE, scaleUsage, type Usage } from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { machineOfNode, workersWith } from "../machine-members.ts";
import type { FleetUsage } from "./fleet-usage.ts";

/** The replicas that each member holds or is about to receive. */
export class MoveBudget {
  readonly #map: ClusterMap;
  readonly #usage: FleetUsage;
  readonly #shards: ReadonlyMap<NodeId, Set<number>>;

  constructor(map: ClusterMap, usage: FleetUsage) {
    this.#map = map;
    this.#usage = usage;
    this.#shards = new Map(
      map.members.map(({ nodeId }) => [nodeId, new Set(usage.members.get(nodeId)?.shards.keys())]),
    );
    for (const [shard, { wanted }] of map.shards.entries()) this.take(shard, wanted);
  }

  /** Notes that `shard` is assigned to `nodes`. */
  take(shard: number, nodes: readonly NodeId[]): void {
    for (const node of nodes) this.#shards.get(node)?.add(shard);
  }

  /** Whether all of `nodes` have room for `shard`. A repair needs room only on their machines as a whole. */
  has(shard: number, nodes: readonly NodeId[], isRepair: boolean): boolean {
    return nodes.every((node) => {
      const workers = workersWith(this.#map, node);
      if (workers.some((worker) => this.#shards.get(worker)?.has(shard))) return true;
      const parts = workers.map((worker) => [
        ...(this.#shards.get(worker) ?? []),
        ...(worker === node ? [shard] : []),
      ]);
      const all = [...new Set(parts.flat())];
      const { limit, reserved } = this.#usage.machines.get(machineOfNode(this.#map, node)) ?? {};
      if (fillOf(addUsage(this.#sizeOf(all), reserved), limit) > 1) return false;
      // @see replica/capacity/worker-share.ts
      return isRepair || parts.every((part) => fillOf(this.#sizeOf(part), limit) <= part.length / all.length);
    });
  }

  /** The share of its limit that the machine of `node` uses with the replicas that it is about to receive, and with `copies` of `shard`. */
  fillOf(node: NodeId, shard = 0, copies = 0): number {
    const held = new Set(
      workersWith(this.#map, node).flatMap((worker) => [...(this.#shards.get(worker) ?? [])]),
    );
    const { limit, reserved } = this.#usage.machines.get(machineOfNode(this.#map, node)) ?? {};
    return fillOf(
      addUsage(this.#sizeOf([...held]), reserved),
      limit,
      scaleUsage(this.#usage.shards[shard] ?? NO_USAGE, copies),
    );
  }

  #sizeOf(shards: readonly number[]): Usage {
    return shards.reduce((sum, shard) => addUsage(sum, this.#usage.shards[shard]), NO_USAGE);
  }
}
