/**
 * Programs that send bursts of writes and reads on one key without waiting for replies, through any change of leader. The writes that succeed
 * must be applied in the order in which they were sent, and a read must see those that were sent before it.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";

const BURSTS_MAX = 40;
const BURST_CALLS_MAX = 6;

interface Call {
  readonly isWrite: boolean;
  /** The counter after an increment, or as it was read. */
  readonly outcome: Promise<number | CremaError>;
}

export class PipelineWorkload implements CheckedWorkload {
  readonly options = {
    kind: "pipelines",
    does: "pipeline their calls",
    tasksMax: 3,
    stepsMax: 4,
    thinkMs: 100,
  } as const;
  readonly promise = "the calls of one program to one shard are decided in order";
  readonly #violations = new Map<string, string>();
  readonly #evicted = new Set<string>();
  #pipelines = 0;

  evicted(key: string): void {
    this.#evicted.add(key);
  }

  draw(random: Random): ProgramStep {
    const pauseMs = random.nextBetween(1, 30);
    const bursts = Array.from({ length: random.nextBetween(1, BURSTS_MAX) }, () =>
      Array.from({ length: random.nextBetween(1, BURST_CALLS_MAX) }, () => random.nextBelow(3) !== 0),
    );
    return async (program) => {
      const key = `pipeline-${++this.#pipelines}`;
      const calls: Call[] = [];
      for (const burst of bursts) {
        for (const isWrite of burst)
          calls.push({ isWrite, outcome: outcomeOf(perform(program, key, isWrite)) });
        await sleep(program.process, pauseMs);
      }
      const violation = await findDisorder(calls);
      if (violation !== null) this.#violations.set(key, `${key} on ${program.name}: ${violation}`);
      void outcomeOf(program.cache.delete(key));
    };
  }

  async check(): Promise<string | null> {
    for (const [key, violation] of this.#violations) if (!this.#evicted.has(key)) return violation;
    return null;
  }
}

async function perform({ cache }: Program, key: string, isWrite: boolean): Promise<number> {
  return Number(isWrite ? await cache.increment(key, 1) : ((await cache.getVersioned(key))?.value ?? 0));
}

async function findDisorder(calls: readonly Call[]): Promise<string | null> {
  let written = 0;
  for (const [position, { isWrite, outcome }] of calls.entries()) {
    const value = await outcome;
    if (value instanceof CremaError) continue;
    if (value < written + (isWrite ? 1 : 0))
      return `call ${position}, ${isWrite ? "an increment" : "a read"}, returned ${value} after an earlier increment had returned ${written}`;
    if (isWrite) written = value;
  }
  return null;
}
