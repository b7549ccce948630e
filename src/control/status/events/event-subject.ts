/** Identifies duplicate events, which arise when several workers observe the same thing or are affected by it together. */
// @public
import type { NodeEvent } from "../../../fleet/member/node-events.ts";

/** Whether `event` is only a step of a worker, which an event of its machine covers. */
export function isWorkerDetail(event: NodeEvent): boolean {
  return "machine" in event && event.machine?.scope === "detail";
}

/** Returns a key that is equal for events of one type in which a machine's workers report the same thing with different numbers. */
export function eventSubject(event: NodeEvent): string {
  switch (event.type) {
    case "member-joined":
    case "member-suspected":
    case "member-died":
    case "member-left":
      return event.machine?.scope === "machine" ? event.machine.id : event.nodeId;
    case "outage":
    case "outage-over":
      return `${event.system} ${event.shards}`;
    case "port-blocked":
    case "port-open":
      return event.protocol;
    case "cluster-conflict":
      return event.clusterId;
    case "address-changed":
    case "capacity-near":
    case "capacity-reached":
    case "capacity-left":
    case "disk-full":
    case "node-slow":
    case "not-ready":
      return "";
    default:
      return JSON.stringify(event);
  }
}
