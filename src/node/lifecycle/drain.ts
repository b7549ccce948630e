/**
 * How a node leaves for good: it says that it is not ready any more, hands its leaderships and replicas over, is forgotten by the cluster
 * map, lets its clients go, says farewell, and closes. All of this within a budget; a patient node exceeds it rather than take the last
 * copy of something with it.
 */
import { CremaError } from "../../base/errors.ts";
import { findMember } from "../../cluster/cluster-map.ts";
import { lossText } from "../../cluster/loss.ts";
import type { Router } from "../../routing/router.ts";
import { acceptsLoss, lessPatient, type Patience } from "./drain-policy.ts";
import { handOverEventual } from "./eventual-hand-over.ts";
import { lossNow } from "./leave-check.ts";
import type { StoppingMember } from "./stopping.ts";
import { canHandOver, decidesAlone, isSurvivor, isWholeStop, otherMembers } from "./whole-stop.ts";

/** A member that can end, once nobody waits for it. */
export interface LeavingMember extends StoppingMember {
  readonly router: Router;
}

/** How long a farewell may take to spread before the node closes anyway. */
const FAREWELL_MS = 1_500;
/** Who leads the cluster is asked again after so long. */
const TOLD_WITHIN_MS = 5_000;
/** Who is removed is told of nothing any more, so it asks for the map after so long. */
const ASKS_EVERY_MS = 500;
/** A map that does not say within so long that this node leaves is asked again. */
const ARRIVES_WITHIN_MS = 2_000;
/** A patient node that would lose something looks again after so long. */
const LOOKS_AGAIN_MS = 10_000;
/** Where nobody can take over, a node that may go waits so long for somebody who comes back or is new. */
const FORSAKEN_MS_MAX = 5_000;

export interface LeaveManner {
  /** Default `in-budget`. */
  readonly patience?: Patience;
}

export interface DepartureDeps extends Required<LeaveManner> {
  readonly node: LeavingMember;
  readonly closeServers: () => Promise<void>;
  /** Whether gossip has said the farewell often enough. */
  readonly farewellSpread: () => boolean;
}

export class Departure {
  readonly #parts: DepartureDeps;
  readonly #node: LeavingMember;
  readonly #beganMs: number;
  #deadlineMs: number;
  #patience: Patience;

  constructor(parts: DepartureDeps) {
    this.#parts = parts;
    this.#node = parts.node;
    this.#patience = parts.patience;
    this.#beganMs = parts.node.clock.nowMs();
    this.#deadlineMs = this.#beganMs + this.#budgetMs;
  }

  /** No more patient than this from now on. Who accepts a loss only now has the whole budget left. */
  hurry(patience: Patience): void {
    if (acceptsLoss(patience) && !acceptsLoss(this.#patience))
      this.#deadlineMs = this.#node.clock.nowMs() + this.#budgetMs;
    this.#patience = lessPatient(this.#patience, patience);
  }

  async run(): Promise<void> {
    const node = this.#node;
    const { closeServers, farewellSpread } = this.#parts;
    if (this.#budgetMs > 0 || !acceptsLoss(this.#patience)) {
      if (node.control.isListed && otherMembers(node).length > 0) {
        // One early attempt moves the bulk, and leaves the last hand-over little to do.
        const earlyUntilMs = node.clock.nowMs() + this.#leftMs / 2;
        await node.eventual.beforeLeaving({
          keepsDisk: false,
          untilMs: () => earlyUntilMs,
          retries: () => false,
        });
        await this.#drain();
      }
      await sayWhatIsLost(node);
      await closeServers();
      const untilMs = (): number =>
        acceptsLoss(this.#patience) ? this.#deadlineMs : Number.POSITIVE_INFINITY;
      await handOverEventual(node, { keepsDisk: false, untilMs });
      node.gossip.leave();
      await node.waitFor(farewellSpread, Math.max(0, Math.min(FAREWELL_MS, this.#leftMs)));
    }
    node.watches.finish();
    node.messageApi.finish();
    await node.close();
  }

  get #budgetMs(): number {
    return this.#node.options.drainTimeoutMs;
  }

  get #leftMs(): number {
    return this.#deadlineMs - this.#node.clock.nowMs();
  }

  /** Until nothing is counted here any more, or time is up. */
  async #drain(): Promise<void> {
    const node = this.#node;
    // The last one that lives, and empty: nobody misses it.
    if (isSurvivor(node) && (await lossNow(node)) === null) return;
    for (;;) {
      await this.#handOver();
      if (this.#isFree()) return;
      const loss = await lossNow(node);
      if (loss === null || acceptsLoss(this.#patience)) {
        node.log(
          "warn",
          "leaving with replicas that the cluster still needs: no other node took them over in time",
        );
        return;
      }
      const held = lossText(loss);
      node.log("warn", `waiting for other nodes to take over before leaving: the cluster would lose ${held}`);
      this.#deadlineMs = node.clock.nowMs() + LOOKS_AGAIN_MS;
    }
  }

  async #handOver(): Promise<void> {
    const node = this.#node;
    const until = (condition: () => boolean, limitMs = Number.POSITIVE_INFINITY) =>
      node.waitFor(() => condition() || this.#isOver(), limitMs);
    let isSaid = false;
    do {
      try {
        await node.control.drain(node.nodeId, Math.max(1, Math.min(this.#leftMs, TOLD_WITHIN_MS)));
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        if (!isSaid)
          node.log("warn", `failed to notify the cluster that this node is leaving: ${error.message}`);
        isSaid = true;
        await until(() => this.#isFree(), ARRIVES_WITHIN_MS);
        continue;
      }
      // What was committed may take a moment to arrive here, or may be undone before it does.
      await until(() => this.#isFree() || !isCountedOn(node), ARRIVES_WITHIN_MS);
      while (!(await until(() => this.#isFree() || isCountedOn(node), ASKS_EVERY_MS)))
        node.control.askForMap();
    } while (!this.#isFree() && !this.#isOver());
  }

  /** Its time is up, or there is no use in waiting. */
  #isOver(): boolean {
    const node = this.#node;
    if (this.#leftMs <= 0) return true;
    if (!acceptsLoss(this.#patience) || node.clock.nowMs() - this.#beganMs < FORSAKEN_MS_MAX) return false;
    // Where it lacks a majority the others may only be cut off, and hold what is needed when they are back.
    return decidesAlone(node) || (this.#patience === "in-hope" && !canHandOver(node));
  }

  #isFree(): boolean {
    const { router, control } = this.#node;
    if (router.outstanding > 0) return false;
    return !control.isListed || (this.#patience !== "always" && isWholeStop(this.#node));
  }
}

/** What is on a disk stays there. */
async function sayWhatIsLost(node: LeavingMember): Promise<void> {
  const loss = node.durable ? null : await lossNow(node);
  if (loss !== null) node.log("warn", `lost with this node: ${lossText(loss)}`);
}

/** The map counts on this node: it was never told, or it gave the node up for dead meanwhile and took it back. */
function isCountedOn(node: LeavingMember): boolean {
  const { map } = node.control;
  return map !== null && findMember(map, node.nodeId)?.state === "alive";
}
