/**
 * Typed lists as work queues, with takes that are aborted or time out. Every element is pushed once, so it must reach one caller or still be
 * in its list. Only a program that ended before it could put an element back explains a loss.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { Router } from "../../requests/routing/router.ts";
import type { Program } from "../program.ts";
import { type CheckedWorkload, drawCallOptions, outcomeOf } from "./checked-workload.ts";
import type { ProgramStep } from "./program-faults.ts";

const QUEUES = ["queue-1", "queue-2"];
const WAIT_MS_MAX = 1_500;
/** Longer than any outage of a storm. */
const PUT_BACK_LIMIT_MS = 120_000;

class QueueRecord {
  readonly pushed = new Map<number, "acknowledged" | "ambiguous" | "refused">();
  readonly taken: number[] = [];
  /** Takes that may have removed an element which no caller has received. */
  unsettledTakes = 0;
  wasEvicted = false;
}

export class QueueWorkload implements CheckedWorkload {
  readonly options = { kind: "queues", does: "use queues", tasksMax: 6, stepsMax: 30, thinkMs: 20 } as const;
  readonly promise = "an element of a queue reaches one caller or stays in the queue";
  readonly #queues = new Map(QUEUES.map((key) => [key, new QueueRecord()]));
  #lastElement = 0;

  evicted(key: string): void {
    const queue = this.#queues.get(key);
    if (queue !== undefined) queue.wasEvicted = true;
  }

  draw(random: Random): ProgramStep {
    const [key, queue] = [...this.#queues][random.nextBelow(QUEUES.length)] as [string, QueueRecord];
    if (random.nextBelow(5) < 2) return (program) => this.#push(program, key, queue);
    const end = random.nextBelow(4) === 0 ? "pop" : "shift";
    const waitMs = random.nextBelow(3) === 0 ? 0 : random.nextBetween(1, WAIT_MS_MAX);
    const optionsFor = drawCallOptions(random);
    return async (program) => {
      queue.unsettledTakes++;
      const taken = await outcomeOf(program.cache.list<number>(key)[end]({ waitMs, ...optionsFor(program) }));
      if (typeof taken === "number") queue.taken.push(taken);
      if (!(taken instanceof CremaError && taken.ambiguous) || (await hasPutBack(program, key)))
        queue.unsettledTakes--;
    };
  }

  async check({ cache }: Program): Promise<string | null> {
    for (const [key, { pushed, taken, unsettledTakes, wasEvicted }] of this.#queues) {
      const found = new Set<number>();
      for (const element of [...(await cache.list<number>(key).slice()), ...taken]) {
        if (found.has(element)) return `element ${element} of ${key} exists twice`;
        if (pushed.get(element) === "refused")
          return `element ${element} of ${key} exists, but its push was refused`;
        found.add(element);
      }
      const lost = [...pushed].filter(([element, push]) => push === "acknowledged" && !found.has(element));
      if (!wasEvicted && lost.length > unsettledTakes)
        return `${key} lost ${lost.map(([element]) => element).join(", ")}, and only ${unsettledTakes} takes are unsettled`;
    }
    return null;
  }

  async #push({ cache }: Program, key: string, { pushed }: QueueRecord): Promise<void> {
    const element = ++this.#lastElement;
    pushed.set(element, "ambiguous");
    const length = await outcomeOf(cache.list<number>(key).push(element));
    if (!(length instanceof CremaError)) pushed.set(element, "acknowledged");
    else if (!length.ambiguous) pushed.set(element, "refused");
  }
}

/** Whether `program` has finished its put-backs and is still open. */
async function hasPutBack({ source, process, cache }: Program, key: string): Promise<boolean> {
  if (!(source.router instanceof Router)) return false;
  const deadlineMs = process.nowMs() + PUT_BACK_LIMIT_MS;
  await source.router.finishPutBacks(PUT_BACK_LIMIT_MS);
  return process.nowMs() < deadlineMs && typeof (await outcomeOf(cache.list(key).length())) === "number";
}
