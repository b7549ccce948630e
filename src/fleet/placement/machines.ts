/**
 * The level of placement between process and zone. Replicas and voters are planned over machines, as if each machine were one
 * member, and then each machine's part is divided among its workers. So a shard never has two replicas on one machine, and a change
 * in the number of workers copies nothing over the network. @see docs/decisions/0063-workers.md
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { type PlacementMember, sortedMembers } from "./placement-member.ts";

/** A member that may be one of several workers. */
export interface MachineMember extends PlacementMember {
  /** The id of the member's machine in a plan. A member without workers uses its own id. */
  readonly machine: NodeId;
}

type Row = readonly NodeId[];

/** A machine has the best state among its workers. */
const STATES = ["alive", "draining", "dead"] as const;

export class Machines {
  /** One placement member for each machine. */
  readonly members: readonly PlacementMember[];
  readonly #machineOf: ReadonlyMap<NodeId, NodeId>;
  /** The workers that have their machine's state, by ascending id. */
  readonly #workers = new Map<NodeId, Row>();

  constructor(members: readonly MachineMember[]) {
    this.#machineOf = new Map(members.map(({ id, machine }) => [id, machine]));
    const byMachine = new Map<NodeId, PlacementMember[]>();
    for (const member of sortedMembers(members)) {
      const machine = this.#machineOf.get(member.id) ?? member.id;
      byMachine.set(machine, [...(byMachine.get(machine) ?? []), member]);
    }
    this.members = [...byMachine].flatMap(([id, all]) => {
      const best = STATES.find((state) => all.some((worker) => worker.state === state));
      const workers = all.filter(({ state }) => state === best);
      this.#workers.set(
        id,
        workers.map((worker) => worker.id),
      );
      return workers.slice(0, 1).map(({ zone, host, weight, state, isReluctant }) => ({
        id,
        zone,
        host,
        weight,
        state,
        isReluctant,
      }));
    });
  }

  /** Returns the machines of `nodes`, each once. */
  of(nodes: Row): Row {
    return [...new Set(nodes.map((node) => this.#machineOf.get(node) ?? node))];
  }

  /**
   * Turns `planned`, which names machines with the preferred leader first, into workers. The workers of a machine differ by at most
   * one in their leaderships, and in their replicas. Within that, replicas stay on the workers that `current` names.
   */
  assign(planned: readonly Row[], current: readonly Row[]): NodeId[][] {
    const parts = new Map<NodeId, { readonly led: Slot[]; readonly followed: Slot[] }>();
    const rows = planned.map((machines, row) =>
      machines.map((machine, at) => {
        const slot = { holder: current[row]?.find((node) => this.#machineOf.get(node) === machine) };
        const part = parts.get(machine) ?? { led: [], followed: [] };
        parts.set(machine, part);
        (at === 0 ? part.led : part.followed).push(slot);
        return slot;
      }),
    );
    for (const [machine, { led, followed }] of parts) {
      const workers = this.#workers.get(machine) ?? [];
      const isAlive = this.members.some(({ id, state }) => id === machine && state === "alive");
      if (isAlive) divide(workers, led, followed);
      // Nothing moves between the workers of a machine that is dead or leaving.
      else for (const slot of [...led, ...followed]) slot.holder ??= workers[0];
    }
    return rows.map((slots) => slots.flatMap(({ holder }) => holder ?? []));
  }
}

/** One replica on a machine, and the worker that holds it. */
interface Slot {
  holder: NodeId | undefined;
}

/** Divides a machine's replicas among its workers. Leaderships come first, because they cost the most processor time. */
function divide(workers: Row, led: readonly Slot[], followed: readonly Slot[]): void {
  const counts = new Map(workers.map((worker) => [worker, 0]));
  for (const slots of [led, followed]) {
    const total = [...counts.values()].reduce((sum, count) => sum + count, slots.length);
    const low = Math.floor(total / workers.length);
    // A worker that has more than `low` from the first round has one of the extra places.
    let extras = (total % workers.length) - [...counts.values()].filter((count) => count > low).length;
    const takes = (worker: NodeId | undefined, mayExceed: boolean): boolean => {
      const count = worker === undefined ? undefined : counts.get(worker);
      if (worker === undefined || count === undefined) return false;
      if (count >= low && !(mayExceed && count === low && extras > 0)) return false;
      if (count === low) extras--;
      counts.set(worker, count + 1);
      return true;
    };
    for (const slot of slots.filter(({ holder }) => !takes(holder, true)))
      slot.holder =
        workers.find((worker) => takes(worker, false)) ?? workers.find((worker) => takes(worker, true));
  }
}
