/** Checks that a slow member is no worse than a dead one, by the requests that the healthy majority gets meanwhile. */
import type { ScenarioWorld } from "../scenario-world.ts";

/** A read of a key that nobody writes may wait for a heartbeat and a few sweeps of its lane. */
const READ_MS_MAX = 400;
const LIMIT_MS = 10_000;

export class HealthyMajority {
  readonly #world: ScenarioWorld;
  readonly #requests: Promise<unknown>[] = [];
  readonly #failures: string[] = [];
  #slowestReadMs = 0;

  constructor(world: ScenarioWorld) {
    this.#world = world;
  }

  write(request: Promise<unknown>): void {
    this.#requests.push(request.catch((error: unknown) => this.#failures.push(String(error))));
  }

  read(request: Promise<unknown>): void {
    const sentMs = this.#world.nowMs;
    this.write(
      request.then(() => {
        this.#slowestReadMs = Math.max(this.#slowestReadMs, this.#world.nowMs - sentMs);
      }),
    );
  }

  /** Waits for all requests, and ends the run if one has failed or a read was late. Returns the time of the slowest read. */
  async judge(): Promise<number> {
    const world: ScenarioWorld = this.#world;
    await world.settled(Promise.all(this.#requests), "every request is answered", LIMIT_MS);
    const failed = (): string => `${this.#failures.length} failed, such as ${this.#failures[0]}`;
    world.demand(this.#failures.length === 0, "no request to a healthy majority fails", failed);
    const slowest = (): string => `one took ${Math.round(this.#slowestReadMs)} ms`;
    world.demand(this.#slowestReadMs <= READ_MS_MAX, "reads of other keys pass delayed writes", slowest);
    return this.#slowestReadMs;
  }
}
