/** Finds nodes whose derived memory limits do not fit together, because each has counted on the same machine or container. */

import type { NodeId } from "../../../foundation/base/ids.ts";
import type { MemoryClaim } from "../../../foundation/ports/machine.ts";
import type { MemberStatus } from "../../../servers/admin/status.ts";
import { machinesIn } from "../machine-status.ts";

/** Returns the groups of nodes that claim more than all of one pool. The workers of a node share its limit, and count once. */
export function overcommittedNodes(
  members: readonly MemberStatus[],
  claimOf: (member: NodeId) => MemoryClaim | undefined,
): readonly (readonly string[])[] {
  const pools = new Map<string, { readonly share: number; readonly nodes: readonly string[] }>();
  for (const { id, workers } of machinesIn(members)) {
    const [claim] = workers.flatMap(({ nodeId }) => claimOf(nodeId) ?? []);
    if (claim === undefined) continue;
    const { share = 0, nodes = [] } = pools.get(claim.pool) ?? {};
    pools.set(claim.pool, { share: share + claim.share, nodes: [...nodes, id] });
  }
  return [...pools.values()].filter(({ share }) => share > 1).map(({ nodes }) => nodes);
}
