/**
 * Whether a node may give its cluster up to join another one. Clusters never merge, so what it holds is lost to both: only an empty cluster of
 * one is given up unasked.
 */

import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { lossText } from "../../../fleet/cluster/loss.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { ShardMachine } from "../../../requests/replica/shard-machine.ts";
import { lossNow } from "../lifecycle/leave-check.ts";

/** Whether `node` may give up its cluster on an order. */
export function mayGiveUp(node: Member, force: boolean): boolean {
  return isLoneAndEmpty(node) || (force && node.control.map?.members.length === 1);
}

/** Why `node` must stay in its cluster, and cannot join that of the nodes at `members`. */
export async function refusalToGiveUp(node: Member, members: readonly Address[]): Promise<CremaError> {
  const own = `this node belongs to cluster ${node.control.clusterId}`;
  const listed = node.control.map?.members ?? [];
  if (listed.length > 1 && machineCount(listed) === 1)
    return refused(
      `${own} and runs several workers, which cannot change clusters: restart it with the other cluster's --seed and without its data`,
    );
  if (listed.length !== 1)
    return refused(
      `${own}, which has other members, and clusters never merge. Make it leave, then restart it with the other cluster's --seed. ` +
        `To bring ${members.map(formatAddress).join(", ") || "the other node"} into this cluster instead, check that it runs, and run 'crema join' there`,
    );
  const loss = await lossNow(node);
  const lost = loss === null ? "" : ` It holds ${lossText(loss)}: save the data with 'crema backup'.`;
  return refused(`${own}, which is not empty, and clusters never merge.${lost} Use force to discard it`);
}

function refused(message: string): CremaError {
  return new CremaError("CREMA_CLUSTER_MISMATCH", message);
}

/** Nobody but this node ever belonged to its cluster. */
export function wasAlwaysAlone(node: Member): boolean {
  const { map } = node.control;
  return map !== null && map.members.length === 1 && map.removed.length === 0 && node.control.isListed;
}

/** As {@link wasAlwaysAlone}, but the other workers of its machine do not count. */
export function wasAlwaysOneMachine({ control: { map, isListed } }: Member): boolean {
  return map !== null && machineCount(holdersIn(map)) === 1 && map.removed.length === 0 && isListed;
}

/** This node is the only member its cluster ever had, and nobody has written anything. */
export function isLoneAndEmpty(node: Member): boolean {
  return wasAlwaysAlone(node) && isWritten(node) === false;
}

/**
 * Whether anything was ever written to the shards of a node that is alone; null while that is not known: after a start from a
 * disk a shard is what its log says only once it has a leader.
 */
export function isWritten(node: Member): boolean | null {
  const shards = shardsOf(node.control.map);
  let known = shards.count > 0;
  for (const id of shards.groups) {
    const group = node.groups.get(id);
    if (group?.machine instanceof ShardMachine && group.machine.cache.revision > 0) return true;
    known &&= group?.isReadyLeader === true;
  }
  return known ? false : null;
}
