/**
 * The replicas and disks of a fleet's eventual keyspaces, and the two rules that are checked at every change of a record:
 * `eventual-copies`: a copy is dropped only while another member has it, on disk if the keyspace is. `eventual-once`: a write has one timestamp.
 */

import { randomBootNonce } from "../../foundation/base/ids.ts";
import { isNewer, type LwwRecord } from "../../keyspaces/crdt/lww-map.ts";
import { compareStamps, type Stamp } from "../../keyspaces/crdt/stamp.ts";
import { type Collection, KINDS } from "../../keyspaces/eventual/collection.ts";
import { Keeping } from "../../keyspaces/eventual/keeping.ts";
import { Replica } from "../../keyspaces/eventual/replica.ts";
import type { Machine } from "../machine.ts";
import type { ScenarioWorld } from "../scenarios/scenario-world.ts";
import { ENTRY } from "../virtual-process.ts";
import { VirtualEventualDisk } from "./virtual-eventual-disk.ts";

/** How the copies of a keyspace are checked. */
export type Durability = "disk" | "memory" | "unchecked";

export class FleetReplicas {
  /** The number of records that moved to their owners. */
  released = 0;
  readonly #world: ScenarioWorld;
  readonly #durabilityOf: (keyspace: string) => Durability;
  readonly #disks = new Map<Machine, VirtualEventualDisk>();
  readonly #current = new Map<Machine, Replica>();
  /** All replicas, including those of ended processes, because a member may die right after its confirmation. */
  readonly #all: Replica[] = [];
  /** The timestamp of each value. The workload writes each value once. */
  readonly #stamps = new Map<string, Stamp>();

  constructor(world: ScenarioWorld, durabilityOf: (keyspace: string) => Durability) {
    this.#world = world;
    this.#durabilityOf = durabilityOf;
    world.fleet.replicaFor = (machine, isSuccessor) =>
      (isSuccessor ? this.#current.get(machine) : undefined) ?? this.#open(machine);
  }

  diskOf(machine: Machine): VirtualEventualDisk {
    const { fleet, random } = this.#world;
    const disk = this.#disks.get(machine) ?? new VirtualEventualDisk(fleet.clock, random.fork());
    this.#disks.set(machine, disk);
    return disk;
  }

  /** Whether any replica has ever held `value`. */
  hasSeen(value: string): boolean {
    return this.#stamps.has(value);
  }

  #open(machine: Machine): Replica {
    const { fleet, random } = this.#world;
    const replica = new Replica(randomBootNonce(random));
    const disk = this.diskOf(machine);
    const storage = disk.open((complete) => machine.life?.process.enter(ENTRY.disk, 0, complete));
    const say = (error: unknown): void => fleet.trace.say(fleet.nowMs, `m${machine.number}`, String(error));
    Keeping.restore(replica, disk.values, storage, fleet.clock, say);
    replica.listen((collection, key, now, before) => {
      if (now !== undefined) this.#written(collection, key, now);
      else if (before !== undefined && before.value !== null)
        this.#dropped(machine, replica, collection, key, before);
    });
    this.#current.set(machine, replica);
    this.#all.push(replica);
    return replica;
  }

  #written({ id }: Collection, key: string, { value, stamp }: LwwRecord): void {
    if (value === null || !id.startsWith(KINDS.values)) return;
    const first = this.#stamps.get(value) ?? stamp;
    this.#stamps.set(value, first);
    if (compareStamps(first, stamp) === 0) return;
    const details = `${key} = ${value} has ${JSON.stringify(first)} and ${JSON.stringify(stamp)}`;
    this.#fail("eventual-once", "a write keeps its timestamp", details);
  }

  #dropped(
    machine: Machine,
    replica: Replica,
    { id, name }: Collection,
    key: string,
    record: LwwRecord,
  ): void {
    const durability = this.#durabilityOf(name);
    if (durability === "unchecked") return;
    this.released++;
    const covers = (other: LwwRecord | undefined): boolean => other !== undefined && !isNewer(record, other);
    const isHeld =
      durability === "disk"
        ? [...this.#disks].some(([other, disk]) => other !== machine && covers(disk.get(id, key)?.record))
        : this.#all.some((other) => other !== replica && covers(other.get(id, key)));
    if (isHeld) return;
    const details = `m${machine.number} dropped ${JSON.stringify(key)} of ${id}, and no other member has it in ${durability}`;
    this.#fail("eventual-copies", "a copy is dropped only after an owner has confirmed it", details);
  }

  #fail(checker: string, message: string, details: string): void {
    const { judge } = this.#world;
    judge.fail(checker, message, details, judge.everybody());
  }
}
