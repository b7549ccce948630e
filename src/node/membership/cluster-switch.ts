/**
 * Whether a node may give its cluster up to join another one. Clusters never merge, so what it holds is lost to both: only an empty cluster of
 * one is given up unasked.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import { CremaError } from "../../base/errors.ts";
import { lossText } from "../../cluster/loss.ts";
import { machineCount } from "../../cluster/machine-members.ts";
import type { JoinOptions } from "../../contracts/admin-api.ts";
import type { Member } from "../../contracts/member.ts";
import { shardsOf } from "../../placement/shard-map.ts";
import { ShardMachine } from "../../replica/shard-machine.ts";
import { lossNow } from "../lifecycle/leave-check.ts";
import type { Invitations } from "./invitations.ts";
import type { Neighbours } from "./neighbours.ts";

/** A member that can ask who lives elsewhere. */
export interface MovingMember extends Member {
  readonly neighbours: Neighbours;
  readonly invitations: Invitations;
}

/**
 * Carries out a join order on a node that has a cluster. Resolves with false if the nodes at `addresses` have joined that cluster, and
 * with true if `node` must give it up for theirs. Rejects if neither side can move.
 */
export async function bringInOrGiveUp(
  node: MovingMember,
  addresses: readonly Address[],
  timeoutMs: number,
  options: JoinOptions,
): Promise<boolean> {
  // For a moment after it was founded it is not known to be empty.
  await node.waitFor(() => !wasAlwaysAlone(node) || isWritten(node) !== null, timeoutMs);
  const mayMove = options.force === true || isLoneAndEmpty(node);
  // A node that is about to join another cluster must not draw others into the one that it gives up.
  const isForeign = (address: Address): Promise<boolean> => node.neighbours.isForeign(address);
  if (options.force !== true && !(mayMove && (await Promise.all(addresses.map(isForeign))).includes(true))) {
    const invitees = await Promise.all(addresses.map((address) => node.invitations.invite(address)));
    if (await node.invitations.admitted(invitees, timeoutMs)) return false;
    const late = invitees
      .filter(({ state }) => state === "waiting")
      .map(({ address }) => formatAddress(address));
    if (late.length > 0)
      throw new CremaError(
        "CREMA_TIMEOUT",
        `not all of ${late.join(", ")} have joined yet; they keep trying`,
        { retryable: true },
      );
  }
  await refuseGivingUp(node, addresses, options);
  return true;
}

/** Rejects with CREMA_CLUSTER_MISMATCH when `node` must stay where it is, and before it would go for nothing with CREMA_UNREACHABLE. */
async function refuseGivingUp(
  node: MovingMember,
  members: readonly Address[],
  { force = false }: JoinOptions,
): Promise<void> {
  if (isLoneAndEmpty(node)) return;
  const own = `this node belongs to cluster ${node.control.clusterId}`;
  const listed = node.control.map?.members ?? [];
  if (listed.length > 1 && machineCount(listed) === 1)
    throw refused(
      `${own} and runs several workers, which cannot change clusters: restart it with the other cluster's --seed and without its data`,
    );
  if (listed.length !== 1)
    throw refused(
      `${own}, which has other members, and clusters never merge. Make it leave, then restart it with the other cluster's --seed. ` +
        `To bring ${members.map(formatAddress).join(", ") || "the other node"} into this cluster instead, check that it runs, and run 'crema join' there`,
    );
  const loss = await lossNow(node);
  const lost = loss === null ? "" : ` It holds ${lossText(loss)}: save the data with 'crema backup'.`;
  if (!force)
    throw refused(`${own}, which is not empty, and clusters never merge.${lost} Use force to discard it`);
  const found = await Promise.all(members.map((address) => node.neighbours.isForeign(address)));
  if (!found.includes(true))
    throw new CremaError(
      "CREMA_UNREACHABLE",
      `no member of another cluster responded at ${members.map(formatAddress).join(", ")}; nothing was discarded`,
      { retryable: true },
    );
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
  return map !== null && machineCount(map.members) === 1 && map.removed.length === 0 && isListed;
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
