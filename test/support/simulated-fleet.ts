/** A fleet in virtual time whose nodes are supervised: one that gives up its state goes on under a new id. */
import { expect } from "vitest";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { Fleet } from "../../src/sim/fleet.ts";
import { becomesWhole } from "../../src/sim/liveness.ts";

const keyHash = await loadKeyHash();

export class SimulatedFleet extends Fleet {
  readonly events = [];
  readonly log: string[] = [];

  constructor({ durable = false, seed = 1, ...options } = {}) {
    super({ seed: BigInt(seed), keyHash, durable, nodeOptions: { shards: 2, ...options } });
    this.onEvent = (life, event) => this.events.push({ ...event, machine: life.host });
    this.onLog = (message) => this.log.push(message);
  }

  /** Starts `count` new machines, and waits until the fleet is healthy. Without `seeds` they found a cluster. */
  async add(count: number, seeds = null, options = {}) {
    const machines = Array.from({ length: count }, () => this.addMachine());
    for (const machine of machines) this.start(machine, seeds ?? machines, options);
    await this.healthy();
    return machines;
  }

  start(machine, seeds = [], options = {}): void {
    this.boot(
      machine,
      seeds.map(({ name }) => name),
      options,
    );
  }

  powerOff(...machines): void {
    for (const { life } of machines) this.kill(life, "power-lost");
  }

  async healthy(): Promise<void> {
    expect(await becomesWhole(this)).toBeNull();
  }

  async until(condition: () => boolean, limitMs = 60_000): Promise<number> {
    const startMs = this.nowMs;
    expect(await this.clock.runUntil(condition, limitMs), `${condition}`).toBe(true);
    return this.nowMs - startMs;
  }

  /** The result of `work`, while virtual time passes. */
  async result<Result>(work: Promise<Result>, limitMs = 60_000): Promise<Result> {
    expect(await this.settle(work, limitMs)).toBe(true);
    return work;
  }
}

export const isReady = (...machines): boolean =>
  machines.every(({ life }) => life?.node.notReadyReason() === null);
