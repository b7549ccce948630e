/** Clients of release 0.2.0 reserve no timestamps, and repeat a write to an eventual keyspace on another member when it times out. */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { StallWatch } from "../../../keyspaces/eventual/stall-watch.ts";

/** Throws CREMA_BUSY for a write that may have been repeated. Applied now, it would get a later stamp than the writes that followed it. */
export function refuseStalledWrite(stalls: StallWatch, timeoutMs: number, isWrite: boolean): void {
  if (stalls.hasStalled(timeoutMs) && isWrite)
    throw new CremaError("CREMA_BUSY", "this node was paused for longer than the call's timeout", {
      retryable: true,
    });
}
