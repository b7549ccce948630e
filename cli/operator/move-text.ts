/**
 * How far a shard is on its way, in words.
 */
// @public

import type { NodeLabels } from "../../src/control/status/node-labels.ts";
import type { GroupMove } from "../../src/index.ts";

export function stateText({ state, phase, to, learning }: GroupMove, labels: Pick<NodeLabels, "of">): string {
  switch (state) {
    case "stuck":
      return "no majority";
    case "waiting":
      return "queued";
    case "paused":
      return "paused";
    case "moving":
      break;
  }
  switch (phase) {
    case "catching-up":
      return learning
        .map(({ nodeId, entriesBehind, snapshot }) =>
          snapshot
            ? `${labels.of(nodeId)} is receiving a snapshot`
            : `${labels.of(nodeId)} is ${entriesBehind} entries behind`,
        )
        .join(", ");
    case "starting":
      return "begins";
    case "joint":
      return "joint configuration";
    case "removing":
      return "removing old replicas";
    case "leader-transfer":
      return to[0] === undefined
        ? "transferring leadership"
        : `transferring leadership to ${labels.of(to[0])}`;
    default:
      return "no report";
  }
}
