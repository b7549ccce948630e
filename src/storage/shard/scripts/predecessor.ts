/** The condition on which a pipelined script runs. It follows from the replies that sessions keep, so all replicas agree on it. */
import { LateResult } from "../../../foundation/base/late-result.ts";
import { isMisplaced, isOutOfTurn, isShardSplit, needsOtherShards } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import type { ScriptOrder } from "./script-runner.ts";

/** Whether the script has no predecessor, or one that will not be sent again. False if the session has forgotten its reply. */
export function isInTurn({ sessions }: ShardState, { after }: ScriptOrder): boolean {
  if (after === undefined) return true;
  const session = sessions.find(after.session);
  if (session === undefined || after.sequence < session.lowWater) return false;
  const reply = session.replyTo(after.sequence);
  if (reply === undefined || reply instanceof LateResult) return false;
  return !(needsOtherShards(reply) || isOutOfTurn(reply) || isShardSplit(reply) || isMisplaced(reply));
}
