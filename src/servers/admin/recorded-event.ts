/** The event history of a cluster, as `GET /events/recent` returns it. */
import type { NodeEvent } from "../../fleet/member/node-events.ts";

export interface RecordedEvent {
  /** By the wall clock of the node that emitted it. */
  readonly wallMs: number;
  /** The node that emitted it. Of an event that many nodes emit, one of them. */
  readonly nodeId: string;
  /** Only if that node is a worker: the id of its machine. */
  readonly machine?: string;
  readonly event: NodeEvent;
  /** By id: the names that this node and those in the event had then. */
  readonly names: Readonly<Record<string, string>>;
}

export interface RecentEvents {
  /** The newest first. */
  readonly events: readonly RecordedEvent[];
  /** Living members whose events are missing: they did not respond, or run a release before 0.3.0. */
  readonly silent: readonly string[];
}
