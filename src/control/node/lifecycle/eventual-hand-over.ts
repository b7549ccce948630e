/** The last step of an orderly leave or stop for eventual keyspaces: refuse further writes, then copy what would be lost to members that stay. */

import type { Member } from "../../../fleet/member/member.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Eventual } from "../../../keyspaces/eventual/eventual.ts";
import type { FarewellTerms } from "../../../keyspaces/eventual/farewell.ts";
import { otherMembers } from "./whole-stop.ts";

/** The minimum time for the hand-over, even if the drain has used up its timeout. */
const HAND_OVER_MS_MIN = 2_000;

/** Resolves when the records are confirmed, the time is over, or no member is left that could take them. If some are unconfirmed, logs a warning and resolves with false. */
export async function handOverEventual(
  node: Member & { readonly eventual: Pick<Eventual, "beforeLeaving" | "seal"> },
  { keepsDisk, untilMs }: Omit<FarewellTerms, "retries">,
): Promise<boolean> {
  node.eventual.seal();
  const earliestEndMs = node.clock.nowMs() + HAND_OVER_MS_MIN;
  const isConfirmed = await node.eventual.beforeLeaving({
    keepsDisk,
    untilMs: () => Math.max(earliestEndMs, untilMs()),
    retries: (peer) => mayStay(node, peer),
  });
  // A final backup reports its own failure.
  const fate = node.options.backupTo === "" || node.durable ? "will be lost" : "are left to the final backup";
  if (!isConfirmed && otherMembers(node).length > 0)
    node.log(
      "warn",
      `some records of eventual keyspaces were not confirmed by another member; those held only by this node ${fate}`,
    );
  return isConfirmed;
}

/** Returns false for a member that is gone or is ending too, so that a fleet which stops as a whole does not wait for itself. */
function mayStay({ gossip }: Member, peer: NodeId): boolean {
  const heard = gossip.member(peer);
  return (heard?.state === "alive" || heard?.state === "suspect") && !heard.meta.reluctant;
}
