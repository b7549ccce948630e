/**
 * Emits the events about members, and says for each worker what its event means for its machine. Programs get every event. Logs and
 * the dashboard omit the details, and so show one line when a machine joins, dies or leaves.
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { machineAddress } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { EventMachine, NodeEvent } from "../../../fleet/member/node-events.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";

/** Gossip finds a node before the map names its machine. Where workers run, its event waits this long for the map. */
const MAP_WAIT_MS = 3_000;

type MemberEvent = Extract<NodeEvent, { readonly type: `member-${string}` }>;
type EventsNode = Pick<Member, "nodeId" | "clock" | "tasks" | "control" | "gossip" | "events" | "worker">;

/** The source of a node's `member-*` events. */
export class MemberEvents {
  readonly #node: EventsNode;
  /** The machine of each worker. The map includes removed workers, whose last events follow their removal. */
  readonly #workers = new Map<NodeId, Omit<EventMachine, "scope">>();
  readonly #waiting = new Map<NodeId, { readonly event: MemberEvent; readonly untilMs: number }>();
  /** The members whose last event was `member-joined`. */
  readonly #present = new Set<NodeId>();
  /** The last event of each whole machine, by its id, and the numbers of the workers that have died alone since. */
  readonly #reported = new Map<string, { type: MemberEvent["type"] | null; readonly dead: Set<number> }>();

  constructor(node: EventsNode) {
    this.#node = node;
    node.tasks.add(() => {
      this.releaseDue();
      return this.#waiting.size > 0 ? SOON : IDLE;
    });
  }

  /** Emits `event`, now or when the map lists its member. The events of one member keep their order. */
  report(event: MemberEvent): void {
    const { clock, worker } = this.#node;
    this.#release(event.nodeId);
    this.#node.tasks.wake();
    const mayBeWorker = worker !== undefined || this.#workers.size > 0;
    if (event.type === "member-joined" && mayBeWorker && !this.#isListed(event.nodeId))
      this.#waiting.set(event.nodeId, { event, untilMs: clock.nowMs() + MAP_WAIT_MS });
    else this.#emit(event);
  }

  /** Learns the machines of the current map. */
  mapChanged(): void {
    const { control, gossip } = this.#node;
    const { map } = control;
    if (map === null) return;
    for (const id of this.#workers.keys()) if (!control.isRemoved(id)) this.#workers.delete(id);
    for (const member of map.members) {
      if (member.worker === undefined) continue;
      const { machine: id, number: worker } = member.worker;
      this.#workers.set(member.nodeId, { id, address: machineAddress(map, member), worker });
    }
    const machines = new Set([...this.#workers.values()].map(({ id }) => id));
    for (const id of this.#reported.keys()) if (!machines.has(id)) this.#reported.delete(id);
    for (const id of this.#present) if (gossip.member(id) === undefined) this.#present.delete(id);
    this.releaseDue();
  }

  /** Emits the events that have waited for the map long enough. */
  releaseDue(): void {
    for (const [id, { untilMs }] of this.#waiting)
      if (this.#isListed(id) || this.#node.clock.nowMs() >= untilMs) this.#release(id);
  }

  #isListed(id: NodeId): boolean {
    const { map } = this.#node.control;
    return map !== null && findMember(map, id) !== null;
  }

  #release(id: NodeId): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (waiting !== undefined) this.#emit(waiting.event);
  }

  #emit(event: MemberEvent): void {
    const place = this.#workers.get(event.nodeId);
    if (event.type === "member-joined") this.#present.add(event.nodeId);
    else this.#present.delete(event.nodeId);
    this.#node.events.emit(
      place === undefined ? event : { ...event, machine: { ...place, scope: this.#scopeOf(event, place) } },
    );
  }

  #scopeOf(
    { type, nodeId }: MemberEvent,
    { id, worker }: Omit<EventMachine, "scope">,
  ): EventMachine["scope"] {
    const { control, nodeId: self } = this.#node;
    const reported = this.#reported.get(id) ?? { type: null, dead: new Set<number>() };
    this.#reported.set(id, reported);
    const hasOtherWorker = control.map?.members.some(
      (other) =>
        other.worker?.machine === id &&
        other.nodeId !== nodeId &&
        (other.nodeId === self || this.#present.has(other.nodeId)),
    );
    if (!hasOtherWorker) {
      if (reported.type === type) return "detail";
      reported.type = type;
      reported.dead.clear();
      return "machine";
    }
    if (type === "member-joined") return reported.dead.delete(worker) ? "worker" : "detail";
    if (type !== "member-died") return "detail";
    reported.dead.add(worker);
    return "worker";
  }
}
