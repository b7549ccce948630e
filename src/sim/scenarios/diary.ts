/** A workload whose acknowledged writes can be checked after all machines have lost their power. */
import type { ScenarioWorld } from "./scenario-world.ts";

const KEYS = 12;
const PAUSE_MS = 60;
const ANSWERED_MS = 5_000;

/** Writes 1, 2, 3, ... to each of some keys, and remembers when each was acknowledged. */
export class Diary {
  readonly #world: ScenarioWorld;
  readonly #acknowledged = new Map<string, { readonly value: number; readonly atMs: number }[]>();
  readonly #asked = new Map<string, number>();
  #stopped = false;

  constructor(world: ScenarioWorld) {
    this.#world = world;
  }

  start(): void {
    for (let key = 1; key <= KEYS; key++) void this.#write(`diary:${key}`);
  }

  stop(): void {
    this.#stopped = true;
  }

  /** What was acknowledged by `untilMs` is there, or what was written later. */
  async compare(untilMs: number): Promise<void> {
    const world = this.#world;
    let newest = 0;
    for (const [key, written] of this.#acknowledged) {
      const reading = world.pick(world.fleet.lives).node.cache.consistentGet(key, { timeoutMs: ANSWERED_MS });
      await world.settled(reading, "a key is read", 2 * ANSWERED_MS);
      const found = Number(await reading);
      const least = written.filter(({ atMs }) => atMs <= untilMs).at(-1)?.value ?? 0;
      const details = (): string =>
        `${key} is ${found}; ${least} was acknowledged before ${untilMs.toFixed(0)} ms`;
      world.demand(found >= least, "writes acknowledged before the last sync survive", details);
      world.demand(found <= (this.#asked.get(key) ?? 0), "only written values exist", details);
      newest = Math.max(newest, (written.at(-1)?.value ?? 0) - found);
    }
    world.measure("acknowledged writes lost per key", newest);
  }

  async #write(key: string): Promise<void> {
    const world = this.#world;
    const written: { value: number; atMs: number }[] = [];
    this.#acknowledged.set(key, written);
    for (let value = 1; !this.#stopped; value++) {
      this.#asked.set(key, value);
      const { node } = world.pick(world.fleet.lives);
      try {
        await node.cache.put(key, String(value), { timeoutMs: ANSWERED_MS });
        if (!this.#stopped) written.push({ value, atMs: world.nowMs });
      } catch {
        // Whatever was not acknowledged may be there or not.
      }
      await new Promise<void>((resolve) => world.later(PAUSE_MS, resolve));
    }
  }
}
