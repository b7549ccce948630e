/**
 * Conditions of a node beside its lifecycle state, and whether it should lead: not while it stops, or while its disk is
 * full or stalled. Its leaderships then move to other members. @see Standing
 */

import type { Standing } from "../../../consensus/host/standing.ts";
import type { Slowness } from "../../../fleet/cluster/cluster-map.ts";
import type { StandingView } from "../../../fleet/member/member.ts";
import type { NodeEvent } from "../../../fleet/member/node-events.ts";
import type { Lifecycle } from "./lifecycle.ts";

export class NodeStanding implements StandingView {
  diskFull: string | null = null;
  takesRemovals = false;
  diskStalled = false;
  storeFailure: Error | null = null;
  isRemoved = false;
  slowness: Slowness | undefined;
  #isMovingVotes = false;
  readonly #lifecycle: Lifecycle;
  readonly #take: (standing: Standing) => void;
  readonly #emit: (event: NodeEvent) => void;

  constructor(lifecycle: Lifecycle, take: (standing: Standing) => void, emit: (event: NodeEvent) => void) {
    this.#lifecycle = lifecycle;
    this.#take = take;
    this.#emit = emit;
  }

  /** The disk has too little space (`reason`, for people), or enough again (null). `takesWrites`: it has some. */
  spaceChanged(reason: string | null, takesWrites: boolean): void {
    if (reason === this.diskFull && takesWrites === this.takesRemovals) return;
    const wasFull = this.diskFull !== null;
    this.diskFull = reason;
    this.takesRemovals = takesWrites;
    this.update();
    if (reason === null) this.#emit({ type: "disk-recovered", reason: "the disk has free space again" });
    else if (!wasFull) this.#emit({ type: "disk-full", reason });
  }

  stallChanged(stalled: boolean): void {
    this.diskStalled = stalled;
    this.update();
    if (stalled) this.#emit({ type: "disk-stalled", reason: "disk writes are stalled" });
    else this.#emit({ type: "disk-recovered", reason: "disk writes have resumed" });
  }

  /** Slowness does not change the standing: a slow node still leads where no other voter can. */
  slownessChanged(slowness: Slowness | undefined, reason: string): void {
    const isNews = this.slowness === undefined || slowness?.isRecovering === false;
    this.slowness = slowness;
    if (slowness === undefined) this.#emit({ type: "node-responsive" });
    else if (isNews) this.#emit({ type: "node-slow", cause: slowness.cause, reason });
  }

  /** While a stopping node moves its votes it may lead, because the other voters of a group may all be stopping too. */
  movingVotes(isMoving: boolean): void {
    if (isMoving === this.#isMovingVotes) return;
    this.#isMovingVotes = isMoving;
    this.update();
  }

  /** Applies the standing that follows from the lifecycle state and the disk. */
  update(): void {
    if (this.#lifecycle.hasEntered("stopping") && !this.#isMovingVotes) this.#take("hands-over");
    else if (this.diskFull !== null) this.#take(this.takesRemovals ? "short-of-space" : "read-only");
    else this.#take(this.diskStalled ? "hands-over" : "leads");
  }
}
