/** Events in terms of machines. */

import { nodeId as toNodeId } from "../src/base/ids.ts";
import type { RecordedEvent } from "../src/contracts/recorded-event.ts";
import type { ClusterStatus } from "../src/index.ts";
import { fleetIn } from "./remembered.ts";

/** The workers of one machine start or end within this time. */
const TOGETHER_MS = 30_000;

/** Replaces the events of all workers of a machine that joined, died or left by one event of the machine. */
export function mergeWorkerEvents(
  records: readonly RecordedEvent[],
  status: ClusterStatus,
): readonly RecordedEvent[] {
  const { byMember } = fleetIn(status);
  return records.flatMap((record) => {
    const { event, wallMs } = record;
    if (!event.type.startsWith("member-") || !("nodeId" in event)) return record;
    const workers = byMember.get(event.nodeId)?.workers ?? [];
    const [first] = workers;
    if (first?.worker === undefined) return record;
    const concerned = records.flatMap(({ event: other, wallMs: otherMs }) =>
      other.type === event.type && "nodeId" in other && Math.abs(otherMs - wallMs) < TOGETHER_MS
        ? other.nodeId
        : [],
    );
    if (!workers.every(({ nodeId }) => concerned.includes(nodeId))) return record;
    return event.nodeId === first.nodeId
      ? { ...record, event: { ...event, nodeId: toNodeId(first.worker.machine) } }
      : [];
  });
}

/** Omits the address of a member that is named by it. */
export function withoutRepeatedAddress(text: string): string {
  return text.replace(/^(member (\S+)(?: joined)?) at \2(?= |$)/, "$1");
}
