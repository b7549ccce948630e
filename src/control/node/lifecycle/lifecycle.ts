/**
 * The state machine of a node, and the only source of whether it is leaving or closed.
 *
 *     starting -> joining -> serving -> draining or stopping -> closed
 *
 * `startup.ts` and `shutdown.ts` hold the steps between the states. Each node instance has a lifecycle. A running
 * node, which replaces its instance when the cluster removes it, has one of its own (`shutdown-requests.ts`).
 */

import type { LifecycleView } from "../../../fleet/member/member.ts";
import type { CloseStack } from "../../../foundation/base/close-stack.ts";

/**
 * - `starting`: restores stored state and checks that no other process has the node id.
 * - `joining`: founds a cluster, joins one, or returns to its own.
 * - `serving`: the cluster map has listed the node. Whether it is ready also depends on leaders and its disk.
 * - `draining`: leaves for good, and hands its replicas to other members.
 * - `stopping`: hands over its leaderships, and stays a member.
 * - `closed`: takes no more work. Its resources are closed, or are closing.
 */
export type LifecycleState = "starting" | "joining" | "serving" | "draining" | "stopping" | "closed";

/** The states that may follow each state. */
const TRANSITIONS: Readonly<Record<LifecycleState, readonly LifecycleState[]>> = {
  starting: ["joining", "draining", "stopping", "closed"],
  joining: ["serving", "draining", "stopping", "closed"],
  serving: ["draining", "stopping", "closed"],
  // Back to `serving`: a request to leave was refused, before anything was handed over.
  draining: ["serving", "closed"],
  // On to `draining`: an operator removes a node while it stops.
  stopping: ["draining", "closed"],
  closed: [],
};

export class Lifecycle implements LifecycleView {
  readonly #resources: CloseStack;
  #state: LifecycleState = "starting";
  readonly #entered = new Set<LifecycleState>(["starting"]);

  /** `resources` are closed on entering `closed`. */
  constructor(resources: CloseStack) {
    this.#resources = resources;
  }

  get state(): LifecycleState {
    return this.#state;
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  get isEnding(): boolean {
    return this.#state === "draining" || this.#state === "stopping" || this.#state === "closed";
  }

  get leavesForGood(): boolean {
    return this.hasEntered("draining");
  }

  /** Whether `state` is the current state or an earlier one. A drain that was refused does not count. */
  hasEntered(state: LifecycleState): boolean {
    return this.#entered.has(state);
  }

  /** Enters `next` if the table allows it. Returns false otherwise: requests race, and the earlier one stands. */
  enter(next: Exclude<LifecycleState, "closed">): boolean {
    return this.#enter(next);
  }

  /** Enters `serving` from `joining`. In any other state, being listed in the cluster map changes nothing. */
  joined(): void {
    if (this.#state === "joining") this.#enter("serving");
  }

  /** Enters `closed` at once, from any state, and closes the resources. Idempotent. @see CloseStack.close */
  close(): Promise<void> {
    this.#enter("closed");
    return this.#resources.close();
  }

  #enter(next: LifecycleState): boolean {
    if (!TRANSITIONS[this.#state].includes(next)) return false;
    if (next === "serving") this.#entered.delete("draining");
    this.#state = next;
    this.#entered.add(next);
    return true;
  }
}
