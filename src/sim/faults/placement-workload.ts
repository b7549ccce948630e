/**
 * Members add and remove placement rules, while programs with maps of any age write, read and delete keys that the rules match. The keys
 * are short-lived, so that some changes succeed and others race with a write.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";

const PREFIXES = 6;

export class PlacementWorkload implements CheckedWorkload {
  readonly options = {
    kind: "placement-rules",
    does: "change placement rules and use their keys",
    tasksMax: 6,
    stepsMax: 20,
    thinkMs: 80,
  } as const;
  readonly promise = "a written key is found under any placement rules";
  /** Keys that were written and not deleted. */
  readonly #present = new Set<string>();
  readonly #evicted = new Set<string>();
  readonly #missed: string[] = [];
  /** Keys whose write or deletion has failed. They are deleted later, since they prevent changes. */
  readonly #leftOver: string[] = [];
  #calls = 0;

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  draw(random: Random): ProgramStep {
    const prefix = `placed-${random.nextBelow(PREFIXES)}`;
    const changesRule = random.nextBelow(3) === 0;
    const isTransaction = random.nextBelow(3) === 0;
    const holdMs = random.nextBelow(300);
    return async (program) => {
      const { source } = program;
      if (!changesRule || !("placement" in source)) return this.#use(program, prefix, isTransaction, holdMs);
      const pattern = `${prefix}:*:`;
      const action = source.placement.list().includes(pattern) ? "remove" : "add";
      await source.placement.change(action, pattern, "by the simulator").catch((error: unknown) => {
        // Another member may have removed the rule.
        if (!(error instanceof CremaError || error instanceof RangeError)) throw error;
      });
    };
  }

  async #use(program: Program, prefix: string, isTransaction: boolean, holdMs: number): Promise<void> {
    const { cache, process } = program;
    const group = `${prefix}:${++this.#calls}`;
    const keys = isTransaction ? [`${group}:a`, `${group}:b`] : [`${group}:a`];
    const written = await outcomeOf<unknown>(
      isTransaction
        ? cache.transaction(keys.map((key) => ({ type: "put", key, value: "1" })))
        : cache.put(`${group}:a`, "1"),
    );
    if (!(written instanceof CremaError)) {
      for (const key of keys) this.#present.add(key);
      await sleep(process, holdMs);
      for (const key of keys) await outcomeOf(this.#expect(program, key));
    }
    for (const key of [...keys, ...this.#leftOver.splice(0, 2)]) {
      this.#present.delete(key);
      if ((await outcomeOf(cache.delete(key))) instanceof CremaError) this.#leftOver.push(key);
    }
  }

  async #expect({ cache }: Program, key: string): Promise<void> {
    if ((await cache.consistentGet(key)) !== "1" && this.#present.has(key)) this.#missed.push(key);
  }

  async check(program: Program): Promise<string | null> {
    await Promise.all([...this.#present].map((key) => this.#expect(program, key)));
    const missed = this.#missed.find((key) => !this.#evicted.has(key));
    return missed === undefined ? null : `${missed} was written, and then read as absent`;
  }
}
