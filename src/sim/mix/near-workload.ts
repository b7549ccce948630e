/** Programs read counters through near caches and increment them. A program sees its own writes at once, and all others in the end. */

import type { Random } from "../../foundation/base/random.ts";
import type { Namespace } from "../../library/api/namespace.ts";
import { type CheckedWorkload, eventually, outcomeOf } from "../faults/checked-workload.ts";
import type { ProgramStep } from "../faults/program-faults.ts";
import { pick } from "../pick.ts";
import type { Program } from "../program.ts";

const NAMESPACE = "near";
const KEYS = ["a", "b", "c"];

export class NearWorkload implements CheckedWorkload {
  readonly options = {
    kind: "near-caches",
    does: "read through a near cache",
    tasksMax: 2,
    stepsMax: 12,
    thinkMs: 60,
  } as const;
  readonly promise = "a near cache drops every value that has changed";
  readonly #onUse: () => void;
  readonly #programs = new Set<Program>();
  #violation: string | null = null;
  #wasEvicted = false;

  constructor(onUse: () => void) {
    this.#onUse = onUse;
  }

  evicted(key: string): void {
    this.#wasEvicted ||= key.includes(NAMESPACE);
  }

  draw(random: Random): ProgramStep {
    const key = pick(random, KEYS);
    const writes = random.nextBelow(2) === 0;
    return async (program) => {
      this.#programs.add(program);
      const written = writes ? await outcomeOf(program.cache.increment(nearOf(program).keyOf(key), 1)) : 0;
      if (typeof written !== "number") return;
      const wrong = await this.#findStale(program, key, written);
      this.#violation ??= wrong;
    };
  }

  check(reader: Program): Promise<string | null> {
    return eventually(reader, async () => {
      let wrong = this.#violation;
      for (const key of KEYS) {
        const count = (await nearOf(reader).consistentGet(key)) ?? 0;
        for (const program of this.#programs)
          if (program.process.running) wrong ??= await this.#findStale(program, key, count);
      }
      return wrong;
    });
  }

  async #findStale(program: Program, key: string, least: number): Promise<string | null> {
    const count = (await outcomeOf(nearOf(program).get(key))) ?? 0;
    if (typeof count !== "number") return null;
    this.#onUse();
    return count >= least || this.#wasEvicted
      ? null
      : `${program.name} read ${count} from ${key}, which had reached ${least}`;
  }
}

function nearOf({ cache }: Program): Namespace<number> {
  return cache.namespace(NAMESPACE, { codec: "json", near: {} });
}
