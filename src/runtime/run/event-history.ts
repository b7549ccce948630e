/**
 * The recent events of the whole cluster, on every node. A node records its own events, and copies the history of a few members when it joins,
 * so the history outlives the machines that saw it. Beyond that, members exchange events only on request.
 */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { EventLog } from "../../control/status/events/event-log.ts";
import { isWorkerDetail } from "../../control/status/events/event-subject.ts";
import type { NodeEvent } from "../../fleet/member/node-events.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { isHex64, type NodeId, nodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { RecentEvents, RecordedEvent } from "../../servers/admin/recorded-event.ts";

/** Returns records as JSON: the whole history for null, or the member's own events since the given time. */
const EVENTS = defineQuery("node.events", {
  request: wire.nullable(wire.number),
  response: wire.string,
  timeoutMs: 1_000,
});
const CALLS_AT_ONCE = 16;
/** The number of members whose whole history a node copies. */
const SOURCES_MAX = 3;
/** For this long after a node has joined, gossip reports existing members to it as new. */
const INTRODUCTIONS_MS = 2_000;
const NOT_RECORDED: readonly NodeEvent["type"][] = [
  "map-changed",
  "configuration-changed",
  "checkpoint-taken",
];

type HistoryNode = Pick<
  ClusterNode,
  "nodeId" | "clock" | "calls" | "control" | "gossip" | "view" | "log" | "worker"
>;

export class EventHistory {
  readonly #node: HistoryNode;
  readonly #log = new EventLog();
  /** The time of the newest event that each member has sent about itself. */
  readonly #fetchedUntilMs = new Map<NodeId, number>();
  #copying: Promise<void> | null = null;
  #isCopied = false;
  #gathering: Promise<RecentEvents> | null = null;

  constructor(node: HistoryNode) {
    this.#node = node;
    node.calls.handle(EVENTS, (sinceMs) => {
      const isWanted = (each: RecordedEvent): boolean =>
        sinceMs === null || (each.nodeId === node.nodeId && each.wallMs >= sinceMs);
      return JSON.stringify(this.#log.all.filter(isWanted));
    });
  }

  /** Records an event of this node. */
  record(event: NodeEvent): void {
    const { nodeId: self, clock, control, log, worker } = this.#node;
    // The map arrives before the node is ready, and also while shards have no leader.
    if (event.type === "map-changed" || event.type === "ready")
      this.#copy().catch((error: unknown) =>
        log("error", `failed to copy the event history: ${String(error)}`),
      );
    if (
      NOT_RECORDED.includes(event.type) ||
      isWorkerDetail(event) ||
      (event.type === "leader-changed" && event.leader === null)
    )
      return;
    if (
      event.type === "member-joined" &&
      (control.clusterId === null || clock.nowMs() - control.enteredAtMs < INTRODUCTIONS_MS)
    )
      return;
    const ids = [self, worker?.machine ?? self, ...(JSON.stringify(event).match(/\b[0-9a-f]{16}\b/g) ?? [])];
    const names = Object.fromEntries(ids.flatMap((id) => this.#nameOf(nodeId(id)).map((name) => [id, name])));
    this.#log.add({
      wallMs: Math.round(clock.wallMs()),
      nodeId: self,
      ...(worker && { machine: worker.machine }),
      event,
      names,
    });
  }

  /** Returns the recent events of all members. Concurrent calls share one round of requests. */
  recent(): Promise<RecentEvents> {
    this.#gathering ??= this.#gather().finally(() => {
      this.#gathering = null;
    });
    return this.#gathering;
  }

  async #gather(): Promise<RecentEvents> {
    const waiting = this.#others();
    for (const member of this.#fetchedUntilMs.keys())
      if (!waiting.includes(member)) this.#fetchedUntilMs.delete(member);
    const silent: NodeId[] = [];
    const work = async (): Promise<void> => {
      for (let member = waiting.pop(); member !== undefined; member = waiting.pop()) {
        const records = await this.#fetch(member, this.#fetchedUntilMs.get(member) ?? 0);
        if (records === null) silent.push(member);
        else if (records[0] !== undefined) this.#fetchedUntilMs.set(member, records[0].wallMs);
      }
    };
    await Promise.all([this.#copy(), ...Array.from({ length: CALLS_AT_ONCE }, work)]);
    return { events: this.#log.all, silent };
  }

  /** Copies the history of a few members. Does nothing once a member has sent its history. */
  #copy(): Promise<void> {
    if (this.#isCopied) return Promise.resolve();
    this.#copying ??= this.#copyFrom(this.#others()).finally(() => {
      this.#copying = null;
    });
    return this.#copying;
  }

  async #copyFrom(members: readonly NodeId[]): Promise<void> {
    let copied = 0;
    for (const member of members) {
      if ((await this.#fetch(member, null)) === null) continue;
      this.#isCopied = true;
      if (++copied === SOURCES_MAX) return;
    }
  }

  /** Adds the events of `member` to the log, and returns them, the newest first. Returns null if the call fails. */
  async #fetch(member: NodeId, sinceMs: number | null): Promise<readonly RecordedEvent[] | null> {
    try {
      const sent: unknown = JSON.parse(await this.#node.calls.call(member, EVENTS, sinceMs));
      const records = Array.isArray(sent) ? sent.filter(isRecord) : [];
      for (const record of records.toReversed()) this.#log.add(record);
      return records;
    } catch (error) {
      if (error instanceof CremaError || error instanceof SyntaxError) return null;
      throw error;
    }
  }

  #others(): NodeId[] {
    return this.#node.view
      .members()
      .flatMap(({ nodeId, self, state }) =>
        !self && (state === "alive" || state === "draining") ? [nodeId] : [],
      );
  }

  #nameOf(id: NodeId): readonly string[] {
    const { gossip, control } = this.#node;
    const name =
      gossip.member(id)?.meta.name ??
      control.map?.members.find(
        ({ nodeId, worker }) => nodeId === id || (worker?.machine === id && worker.number === 1),
      )?.name;
    return name ? [name] : [];
  }
}

/** Whether `value` has the shape of a record. Any event type is accepted, because a newer release may have more. */
function isRecord(value: Partial<Record<keyof RecordedEvent, unknown>> | null): value is RecordedEvent {
  const { wallMs, nodeId: id, event, names } = value ?? {};
  const hasType = typeof (event as { type?: unknown } | null | undefined)?.type === "string";
  return (
    Number.isFinite(wallMs) && typeof id === "string" && isHex64(id) && hasType && names instanceof Object
  );
}
