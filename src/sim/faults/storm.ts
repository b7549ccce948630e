/**
 * Lets faults happen, one after the other, as the seed says: which kinds are switched on at all, how often something
 * happens, and what comes next. Faults that take a replica away for good wait until the fleet is whole again; so that
 * this ever comes, the storm pauses now and then and lets everything heal.
 */
import type { Address } from "../../foundation/base/address.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { losable } from "../calm.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { Fleet } from "../fleet.ts";
import type { FleetLife, Machine } from "../machine.ts";
import { DEFAULT_NETWORK_CONDITIONS } from "../virtual-network.ts";
import type { Fault, FaultTools } from "./fault.ts";

/** The mean pause between two faults, by run. */
const PAUSE_MS = { min: 150, max: 2_500 };
/** Between two lulls. */
const LULL_EVERY_MS = { min: 4_000, max: 15_000 };
/** Longest lull: it ends as soon as what waited for it has happened. */
const LULL_MS = 8_000;
const LOOK_MS = 100;
/** After the end somebody looks after the processes for a while. */
const SUPERVISED_MS = 10_000;
const SUPERVISE_MS = 500;
/** How often somebody looks for nodes that answer nobody, and how many times on average until one is noticed. */
const TEND_MS = 500;
const TENDED_AFTER = 8;

export interface StormParts {
  readonly fleet: Fleet;
  readonly random: Random;
  readonly faults: readonly Fault[];
  readonly nodes: number;
  readonly replicationFactor: number;
  readonly durable: boolean;
  readonly seedsFor: (machine: Machine) => readonly Address[];
}

export class Storm {
  readonly injected: Partial<Record<FaultKind, number>> = {};
  readonly #parts: StormParts;
  readonly #tools: FaultTools;
  readonly #ordinary: readonly Fault[];
  readonly #final: readonly Fault[];
  readonly #pauseMs: number;
  #over = true;
  #supervision: Timer | null = null;
  #lull = false;
  #waiting: Fault | null = null;
  /** While a final fault happens: whom it may hit. */
  #losable: readonly FleetLife[] | null = null;

  constructor(parts: StormParts) {
    const { fleet, random, nodes, replicationFactor, durable, seedsFor } = parts;
    this.#parts = parts;
    this.#ordinary = parts.faults.filter(({ final, inject }) => final !== true && inject !== undefined);
    this.#final = parts.faults.filter(({ final, inject }) => final === true && inject !== undefined);
    this.#pauseMs = random.nextBetween(PAUSE_MS.min, PAUSE_MS.max);
    this.#tools = {
      fleet,
      random,
      nodes,
      replicationFactor,
      durable,
      later: (delayMs, callback) => this.later(delayMs, callback),
      seedsFor,
      mayHit: (life) => this.#losable?.includes(life) !== false,
      count: (kind, count = 1) => this.count(kind, count),
    };
  }

  /** What is there from the beginning. Before any process starts. */
  prepare(): void {
    for (const fault of this.#parts.faults) fault.begin?.(this.#tools);
  }

  begin(): void {
    this.#over = false;
    this.#next();
    this.#nextLull();
    this.#tendStrays();
  }

  /** Nothing happens any more, and everything that passes is undone: ways, rates, pauses; what is down starts. */
  end(): void {
    const { fleet } = this.#parts;
    this.#over = true;
    this.#heal();
    for (const life of fleet.lives) fleet.resume(life);
    for (const { disk } of fleet.machines) disk?.recover();
    this.#superviseFor(SUPERVISED_MS);
    const { lost, duplicated, heldBack, tail } = fleet.network.counters;
    this.count("loss", lost);
    this.count("duplication", duplicated);
    this.count("reordering", heldBack);
    this.count("heavy-tail", tail);
  }

  /** Nothing is started again from now on. */
  stopSupervising(): void {
    this.#supervision?.cancel();
  }

  #next(): void {
    const pauseMs = -Math.log(1 - this.#parts.random.nextFloat()) * this.#pauseMs;
    this.later(pauseMs, () => {
      this.#next();
      if (!this.#lull) this.#happen();
    });
  }

  /**
   * Starts what does not run, again what could not write (its disk may tell it of that a little later), and others for those
   * that leave: what was asked of them before the end may reach them after it.
   */
  #superviseFor(durationMs: number): void {
    const { fleet, nodes, seedsFor } = this.#parts;
    while (fleet.staying < nodes) fleet.addMachine();
    for (const life of fleet.lives) {
      const { groups, standing, otherClusters } = life.node;
      if (groups.failedGroups.size > 0 || standing.storeFailure !== null) fleet.kill(life, "killed");
      else if (otherClusters.givesWay) this.#empty(life);
    }
    for (const machine of fleet.machines) {
      if (machine.life === null && !machine.lost) fleet.boot(machine, seedsFor(machine));
    }
    if (durationMs > 0)
      this.#supervision = fleet.clock.setTimer(SUPERVISE_MS, () =>
        this.#superviseFor(durationMs - SUPERVISE_MS),
      );
  }

  #happen(): void {
    const { random } = this.#parts;
    const fault = draw(random, [...this.#ordinary, ...this.#final]);
    if (fault !== null) this.#start(fault);
  }

  /** Injects a fault of `kind` out of turn, if the run has enabled it. */
  trigger(kind: FaultKind): void {
    const fault = this.#parts.faults.find((each) => each.kind === kind);
    if (fault !== undefined) this.#start(fault);
  }

  #start(fault: Fault): void {
    if (fault.final !== true) this.#inject(fault);
    else if (this.#waiting === null) {
      this.#waiting = fault;
      this.#look();
    }
  }

  /** A final fault happens once the fleet is whole. */
  #look(): void {
    const fault = this.#waiting;
    if (fault === null) return;
    this.#losable = losable(this.#parts.fleet);
    if (this.#losable.length === 0) {
      this.#losable = null;
      this.later(LOOK_MS, () => this.#look());
      return;
    }
    this.#waiting = null;
    this.#lull = false;
    this.#inject(fault);
    this.#losable = null;
  }

  #inject(fault: Fault): void {
    const what = fault.inject?.(this.#tools);
    if (what === null || what === undefined) return;
    if (!COUNTED_BY_MESSAGE.has(fault.kind)) this.count(fault.kind, 1);
    this.#say(`${fault.kind}: ${what}`);
  }

  /** A node that gave way to another cluster says in its log what to do. Somebody reads it after a while. */
  #tendStrays(): void {
    this.later(TEND_MS, () => {
      this.#tendStrays();
      const { fleet, random, seedsFor } = this.#parts;
      for (const life of fleet.lives) {
        if (!life.node.otherClusters.givesWay || life.leaving || random.nextBelow(TENDED_AFTER) > 0) continue;
        this.#empty(life);
        fleet.boot(life.host, seedsFor(life.host));
      }
    });
  }

  #empty(life: FleetLife): void {
    const { fleet } = this.#parts;
    fleet.kill(life, "killed");
    fleet.replaceDisk(life.host);
  }

  #nextLull(): void {
    const { random } = this.#parts;
    this.later(random.nextBetween(LULL_EVERY_MS.min, LULL_EVERY_MS.max), () => {
      this.#nextLull();
      if (this.#waiting === null || this.#lull) return;
      this.#lull = true;
      this.#say("a lull: everything heals");
      this.#heal();
      this.later(LULL_MS, () => {
        this.#lull = false;
      });
    });
  }

  #heal(): void {
    const { fleet } = this.#parts;
    const { network } = fleet;
    fleet.resolverFails = false;
    const { lossRate, duplicateRate, reorderRate, tailRate, streamBytesPerMs } = DEFAULT_NETWORK_CONDITIONS;
    network.heal();
    network.setConditions({ lossRate, duplicateRate, reorderRate, tailRate, streamBytesPerMs });
  }

  /** @see FaultTools.later */
  later(delayMs: number, callback: () => void): void {
    this.#parts.fleet.clock.setTimer(delayMs, () => {
      if (!this.#over) callback();
    });
  }

  /** @see FaultTools.count */
  count(kind: FaultKind, count: number): void {
    if (count > 0) this.injected[kind] = (this.injected[kind] ?? 0) + count;
  }

  #say(text: string): void {
    const { fleet } = this.#parts;
    fleet.trace.say(fleet.nowMs, "storm", text);
  }
}

/** Kinds of which every message is counted, not every time they are switched on. */
const COUNTED_BY_MESSAGE: ReadonlySet<FaultKind> = new Set([
  "loss",
  "duplication",
  "reordering",
  "heavy-tail",
]);

function draw<T>(random: Random, items: readonly T[]): T | null {
  return items[random.nextBelow(Math.max(1, items.length))] ?? null;
}
