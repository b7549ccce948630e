/** The cluster's own comparison of replicas finds a difference only on a node where the simulator has flipped a bit. */
import { hasBadMemory } from "../flipped-bit.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";

export class NoFalseAlarm implements Checker {
  readonly name = "no-false-alarm";
  readonly #context: CheckerContext;

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  started(life: Life): void {
    life.node.events.add((event) => {
      if (event.type === "replica-differs" && !hasBadMemory(life.node))
        this.#context.report("only a damaged replica is reported as differing", { ...event }, [life]);
    });
  }
}
