/**
 * Checks that a node that has only ever run with weight 0 opens no replica, and no cluster map and no group's configuration names
 * it. The checker takes weights from the command lines, and does not trust the map for them.
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Ready } from "../../consensus/raft/ready.ts";
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";

const PROMISE = "a member of weight 0 has no replica and no vote";

export class NoData implements Checker {
  readonly name = "no-data";
  readonly #context: CheckerContext;
  readonly #weightless = new Set<NodeId>();
  readonly #checkedMaps = new WeakSet<ClusterMap>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  started({ node: { nodeId, options, isBack } }: Life): void {
    if (options.weight > 0) this.#weightless.delete(nodeId);
    else if (!isBack) this.#weightless.add(nodeId);
  }

  after(life: Life): void {
    const { map } = life.node.control;
    if (this.#weightless.size === 0 || map === null || this.#checkedMaps.has(map)) return;
    this.#checkedMaps.add(map);
    this.#check(
      life,
      { version: map.version },
      [map.systemVoters, ...map.shards.map(({ wanted }) => wanted)].flat(),
    );
  }

  ready(life: Life, { id: group }: RaftGroup<unknown>, { configuration }: Ready): void {
    if (this.#weightless.size === 0) return;
    const { voters = [], votersOutgoing = [], learners = [] } = configuration ?? {};
    this.#check(life, { group }, [life.node.nodeId, ...voters, ...votersOutgoing, ...learners]);
  }

  #check(life: Life, where: Readonly<Record<string, unknown>>, nodes: readonly NodeId[]): void {
    const node = nodes.find((each) => this.#weightless.has(each));
    if (node !== undefined) this.#context.report(PROMISE, { ...where, node }, [life]);
  }
}
