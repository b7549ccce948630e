/**
 * Whether a node may give its cluster up to join another one. Clusters never merge, so what it holds is lost to both: only an empty cluster of
 * one is given up unasked.
 */
import { type Address, formatAddress } from "../../base/address.ts";
import { CremaError } from "../../base/errors.ts";
import { lossText } from "../../cluster/loss.ts";
import type { JoinOptions } from "../../contracts/admin-api.ts";
import { lossNow } from "../lifecycle/leave-check.ts";
import { isLoneAndEmpty, isWritten, wasAlwaysAlone } from "./lone-cluster.ts";
import type { Member } from "../../contracts/member.ts";
import type { Neighbours } from "./neighbours.ts";

/** A member that can ask who lives elsewhere. */
export interface MovingMember extends Member {
  readonly neighbours: Neighbours;
}

/** Rejects with CREMA_CLUSTER_MISMATCH when `node` must stay where it is, and before it would go for nothing with CREMA_UNREACHABLE. */
export async function refuseGivingUp(
  node: MovingMember,
  members: readonly Address[],
  timeoutMs: number,
  { force = false }: JoinOptions,
): Promise<void> {
  // For a moment after it was founded it is not known to be empty.
  await node.waitFor(() => !wasAlwaysAlone(node) || isWritten(node) !== null, timeoutMs);
  if (isLoneAndEmpty(node)) return;
  const own = `this node belongs to cluster ${node.clusterId}`;
  if (node.control.map?.members.length !== 1)
    throw refused(
      `${own}, which has other members: clusters never merge. Let it leave, and start it again with the other cluster's --seed`,
    );
  const loss = await lossNow(node);
  const lost = loss === null ? "" : ` It holds ${lossText(loss)}: save that with 'crema backup'.`;
  if (!force) throw refused(`${own}, which is not empty: clusters never merge.${lost} Force gives it up`);
  const found = await Promise.all(members.map((address) => node.neighbours.isForeign(address)));
  if (!found.includes(true))
    throw new CremaError(
      "CREMA_UNREACHABLE",
      `no member of another cluster answers at ${members.map(formatAddress).join(", ")}: nothing was given up`,
      { retryable: true },
    );
}

function refused(message: string): CremaError {
  return new CremaError("CREMA_CLUSTER_MISMATCH", message);
}
