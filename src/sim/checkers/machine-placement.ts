/**
 * No shard depends on one machine more than it would with one process on each. The checker knows the true machine of every node, and
 * does not trust the map for it.
 *   - The cluster map assigns no group to two workers of one machine.
 *   - Two workers of one machine vote together only in a group that has no voter elsewhere.
 *   - While a standby on another machine keeps up, the deciding machine has one replica, which cannot stand in for that standby.
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Ready } from "../../consensus/raft/ready.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";

export class MachinePlacement implements Checker {
  readonly name = "machine-placement";
  readonly #context: CheckerContext;
  /** The machine of every worker that has ever run. */
  readonly #machines = new Map<NodeId, NodeId>();
  readonly #checkedMaps = new WeakSet<ClusterMap>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  started({ node: { nodeId, worker } }: Life): void {
    if (worker !== undefined) this.#machines.set(nodeId, worker.machine);
  }

  after(life: Life): void {
    const { map } = life.node.control;
    if (this.#machines.size === 0 || map === null || this.#checkedMaps.has(map)) return;
    this.#checkedMaps.add(map);
    for (const nodes of [map.systemVoters, ...map.shards.map(({ wanted }) => wanted)])
      if (this.#machineCount(nodes) < nodes.length)
        this.#context.report("a group is assigned one replica per machine", { version: map.version, nodes }, [
          life,
        ]);
  }

  ready(life: Life, { id: group, raft }: RaftGroup<unknown>, { configuration }: Ready): void {
    if (this.#machines.size === 0 || configuration === null || raft.role !== "leader") return;
    const { voters, votersOutgoing, learners } = configuration;
    const found = { group, configuration };
    const machines = this.#machineCount(voters);
    if (machines > 1 && machines < voters.length)
      this.#context.report("a machine has one vote in a group that spans machines", found, [life]);
    if (machines > 1 || votersOutgoing.length > 0) return;
    const elsewhere = learners.filter((node) => this.#machineCount([...voters, node]) > 1);
    const { progress } = raft.status();
    const hasStandby = elsewhere.some((node) => progress.get(node)?.inStep === true);
    if (hasStandby && voters.length + learners.length - elsewhere.length > 1)
      this.#context.report("a standby is not replaced by a worker of the deciding machine", found, [life]);
  }

  #machineCount(nodes: readonly NodeId[]): number {
    return new Set(nodes.map((node) => this.#machines.get(node) ?? node)).size;
  }
}
