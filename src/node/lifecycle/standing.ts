/**
 * Whether this node should lead: not while it stops, not while its disk is full, and not while that confirms nothing. What it leads
 * then goes to others, if there are any, and they hand nothing to it. @see Standing
 */

import type { NodeEvent } from "../../contracts/node-events.ts";
import type { Standing } from "../../host/standing.ts";

export class NodeStanding {
  /** Why the disk has too little space, for people; null when it has enough. */
  diskFull: string | null = null;
  /** It can still be written, so what frees space is taken. */
  takesRemovals = false;
  /** Writes wait for the disk for longer than followers wait for a leader. */
  diskStalled = false;
  #stops = false;
  readonly #take: (standing: Standing) => void;
  readonly #emit: (event: NodeEvent) => void;

  constructor(take: (standing: Standing) => void, emit: (event: NodeEvent) => void) {
    this.#take = take;
    this.#emit = emit;
  }

  stops(): void {
    this.#stops = true;
    this.#stand();
  }

  /** The disk has too little space (`reason`, for people), or enough again (null). `takesWrites`: it has some. */
  spaceChanged(reason: string | null, takesWrites: boolean): void {
    if (reason === this.diskFull && takesWrites === this.takesRemovals) return;
    const wasFull = this.diskFull !== null;
    this.diskFull = reason;
    this.takesRemovals = takesWrites;
    this.#stand();
    if (reason === null) this.#emit({ type: "disk-recovered", reason: "the disk has free space again" });
    else if (!wasFull) this.#emit({ type: "disk-full", reason });
  }

  stallChanged(stalled: boolean): void {
    this.diskStalled = stalled;
    this.#stand();
    if (stalled) this.#emit({ type: "disk-stalled", reason: "disk writes are stalled" });
    else this.#emit({ type: "disk-recovered", reason: "disk writes have resumed" });
  }

  #stand(): void {
    if (this.#stops) this.#take("hands-over");
    else if (this.diskFull !== null) this.#take(this.takesRemovals ? "short-of-space" : "read-only");
    else this.#take(this.diskStalled ? "hands-over" : "leads");
  }
}
