/** Programs watch a prefix and increment counters under it. A watch must report every count once and in order, or end with an error. */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Watch } from "../../streams/changes/watch-reader.ts";
import { type CheckedWorkload, eventually, outcomeOf } from "../faults/checked-workload.ts";
import type { ProgramStep } from "../faults/program-faults.ts";
import type { Program } from "../program.ts";

const KEYS = 4;
const WRITES_MAX = 12;
const PAUSE_MS_MAX = 120;

export class WatchWorkload implements CheckedWorkload {
  readonly options = { kind: "watches", does: "watch keys", tasksMax: 1, stepsMax: 1, thinkMs: 5 } as const;
  readonly promise = "a watch reports every change once and in order, or fails";
  readonly #onUse: () => void;
  /** By prefix, the programs that wait for acknowledged changes. */
  readonly #waiting = new Map<string, Program>();
  #violation: string | null = null;
  #watches = 0;

  constructor(onUse: () => void) {
    this.#onUse = onUse;
  }

  /** A watch reports evictions itself. */
  evicted(): void {}

  draw(random: Random): ProgramStep {
    const prefix = `watched-${++this.#watches}:`;
    const keys = Array.from(
      { length: random.nextBetween(2, WRITES_MAX) },
      () => prefix + random.nextBelow(KEYS),
    );
    const pauseMs = random.nextBelow(PAUSE_MS_MAX);
    return async (program) => void (await outcomeOf(this.#watch(program, prefix, keys, pauseMs)));
  }

  check(program: Program): Promise<string | null> {
    return eventually(program, async () => {
      for (const [prefix, { name, process }] of this.#waiting)
        if (process.running)
          return `the watch of ${prefix} on ${name} has not reported an acknowledged write`;
      return this.#violation;
    });
  }

  async #watch(program: Program, prefix: string, keys: readonly string[], pauseMs: number): Promise<void> {
    const { cache, process } = program;
    let watch = cache.watch(prefix);
    await watch.started;
    const acknowledged = new Set<string>();
    for (const key of keys) {
      const count = await outcomeOf(cache.increment(key, 1));
      if (count instanceof CremaError) break;
      acknowledged.add(`${key} ${count}`);
      this.#onUse();
      await sleep(process, pauseMs);
    }
    this.#waiting.set(prefix, program);
    const counts = new Map<string, number>();
    // Every other watch is resumed at its position after half of the changes.
    const left = keys.length % 2 === 0 ? Math.floor(acknowledged.size / 2) : 0;
    const outcome = await outcomeOf(this.#read(watch, counts, acknowledged, left));
    const from = watch.position;
    if (left > 0 && from !== undefined && !(outcome instanceof CremaError)) {
      watch = cache.watch(prefix, { from });
      await outcomeOf(this.#read(watch, counts, acknowledged, 0));
    }
    this.#waiting.delete(prefix);
    await watch.return?.();
  }

  /** Reads until only `left` of the `awaited` changes remain. */
  async #read(watch: Watch, counts: Map<string, number>, awaited: Set<string>, left: number): Promise<void> {
    if (awaited.size === left) return;
    for await (const { type, key, value } of watch) {
      const before = counts.get(key) ?? 0;
      if (type !== "evict" && Number(value) !== before + 1)
        this.#violation ??= `a watch reported ${type} ${key} ${value} after the count ${before}`;
      counts.set(key, Number(value));
      awaited.delete(`${key} ${value}`);
      if (awaited.size === left) return;
    }
  }
}
