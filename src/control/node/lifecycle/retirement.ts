/**
 * The first and long part of a surplus worker's leave. The worker stays in the state `serving` while its replicas move, so there is
 * no time limit, and a stop of the machine meanwhile is an ordinary stop that keeps its disk.
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";

/** A removed node is not notified, so it polls for the map. */
const MAP_POLL_MS = 250;

/** Resolves with true when the cluster map no longer lists `node`, and with false if the node is ending first. */
export async function handOverReplicas(node: Member): Promise<boolean> {
  const { control, lifecycle, nodeId } = node;
  let isMarked = false;
  while (control.isListed && !lifecycle.isEnding) {
    try {
      // The mark is lost if the node is declared dead and comes back.
      if (!isMarked || (control.map !== null && findMember(control.map, nodeId)?.state === "alive"))
        await control.drain(nodeId, node.options.requestTimeoutMs);
      isMarked = true;
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      isMarked = false;
      node.log("warn", `failed to begin the hand-over, retrying: ${error.message}`);
    }
    if (!(await node.waitFor(() => !control.isListed, MAP_POLL_MS)) && !lifecycle.isEnding)
      control.askForMap();
  }
  return !lifecycle.isEnding;
}
