/**
 * How loudly the daemon says what a node reports.
 */
// @public

import { isWorkerDetail } from "../src/control/status/events/event-subject.ts";
import type { NodeEvent } from "../src/index.ts";

export function eventLevel(event: NodeEvent): "debug" | "info" | "warn" {
  if (isWorkerDetail(event)) return "debug";
  switch (event.type) {
    case "leader-changed":
    case "configuration-changed":
    case "map-changed":
    case "shard-moved":
    case "checkpoint-taken":
    // The node says these two itself, in a line of its own.
    case "seed-unreachable":
    case "seed-reachable":
      return "debug";
    case "member-suspected":
    case "member-died":
      return event.handedOver === undefined ? "warn" : "info";
    case "cold-start":
    case "cluster-conflict":
    case "port-blocked":
    case "capacity-near":
    case "capacity-reached":
    case "outage":
    case "disk-full":
    case "disk-stalled":
    case "node-slow":
    case "replica-differs":
    case "shard-quarantined":
    case "shard-recovered":
    case "store-damaged":
    case "writes-discarded":
      return "warn";
    default:
      return "info";
  }
}
