/** The text of a recorded event, with the names of machines in place of ids. */

import { describeEvent } from "../src/control/status/events/event-text.ts";
import type { ClusterStatus } from "../src/index.ts";
import type { RecordedEvent } from "../src/servers/admin/recorded-event.ts";
import { namesIn, withoutRepeatedAddress } from "./remembered.ts";

/** Event types whose text is the same whichever node has emitted them. */
const OF_CLUSTER = /^(member-|leader-changed$|shard-moved$)/;

export function recordText(
  { nodeId, machine = nodeId, event, names }: RecordedEvent,
  status: ClusterStatus,
): string {
  const text = `${OF_CLUSTER.test(event.type) ? "" : `${machine}: `}${describeEvent(event)}`;
  return withoutRepeatedAddress(namesIn(status).within(text, names));
}
