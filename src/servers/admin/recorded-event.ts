/** The event history of a cluster, as `GET /events/recent` returns it. */
// @public
import type { NodeEvent } from "../../fleet/member/node-events.ts";

export interface RecordedEvent {
  /** The time of the event, by the wall clock of the node that emitted it. */
  readonly wallMs: number;
  /** The node that emitted the event. If many nodes emitted it, this is one of them. */
  readonly nodeId: string;
  /** The machine id of the emitting node, if that node is a worker. */
  readonly machine?: string;
  readonly event: NodeEvent;
  /** The names of the emitting node and of the nodes in the event at that time, by node id. */
  readonly names: Readonly<Record<string, string>>;
}

export interface RecentEvents {
  /** The events, newest first. */
  readonly events: readonly RecordedEvent[];
  /** Live members whose events are missing, because they did not respond. */
  readonly silent: readonly string[];
}
