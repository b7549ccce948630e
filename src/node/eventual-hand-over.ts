/** The last step of an orderly leave or stop for eventual keyspaces: refuse further writes, then copy what would be lost to members that stay. */
import type { Eventual } from "../eventual/eventual.ts";
import type { FarewellTerms } from "../eventual/farewell.ts";
import type { Member } from "./member.ts";
import { otherMembers } from "./whole-stop.ts";

/** Time for the hand-over even if the drain has used up the budget. */
const HAND_OVER_MS_MIN = 2_000;

/** Resolves when the records are confirmed, the time is over, or no member is left that could take them. Logs a warning if some are unconfirmed. */
export async function handOverEventual(
  node: Member & { readonly eventual: Pick<Eventual, "beforeLeaving" | "seal"> },
  { keepsDisk, untilMs }: Omit<FarewellTerms, "retries">,
): Promise<void> {
  node.eventual.seal();
  const earliestEndMs = node.clock.nowMs() + HAND_OVER_MS_MIN;
  const isConfirmed = await node.eventual.beforeLeaving({
    keepsDisk,
    untilMs: () => Math.max(earliestEndMs, untilMs()),
    retries: (peer) => ["alive", "suspect"].includes(node.gossip.member(peer)?.state ?? "dead"),
  });
  if (!isConfirmed && otherMembers(node).length > 0)
    node.log(
      "warn",
      "no other member confirmed some records of eventual keyspaces; copies that only this node holds end with it",
    );
}
