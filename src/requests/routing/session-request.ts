import type { ShardId } from "../../foundation/base/ids.ts";
import type { LaneDeps } from "./lane-deps.ts";
import { PendingRequest, type RequestOwner } from "./pending-request.ts";

const NO_SINK = Object.freeze({ reply: () => {}, fail: () => {} });

/** The request that opens the session of `lane`, which takes the reply itself. */
export function sessionRequest(
  lane: RequestOwner & { readonly shard: ShardId; readonly routedBy: number },
  { self, boot }: Pick<LaneDeps, "self" | "boot">,
): PendingRequest {
  const routing = lane.routedBy === 0 ? {} : { layoutVersion: lane.routedBy };
  const command = { type: "open-session", node: self, boot, ...routing } as const;
  return new PendingRequest(lane, "write", lane.shard, command, null, Number.POSITIVE_INFINITY, NO_SINK);
}
