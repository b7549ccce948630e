/**
 * Linearizable reads without writing to the log. A read can be answered at the current commit index, once a
 * quorum has confirmed that there was no newer leader after the read arrived. One heartbeat round confirms
 * all reads that arrived before it. Reads that arrive during a round wait together for the next one.
 * @see Raft §8, Raft dissertation §6.4
 */
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { ReadGrant } from "./ready.ts";

/** The reads of one leader in one term. Rounds are numbered 1, 2, 3, ...; 0 stands for none. */
export class ReadRounds {
  #waiting: number[] = [];
  #underWay: number[] = [];
  #underWayIndex: LogIndex | null = null;
  #underWayRound = 0;
  #lastRound = 0;
  #isRoundWanted = false;

  /** The last round that was started. */
  get lastRound(): number {
    return this.#lastRound;
  }

  /** The round that heartbeats carry until it is confirmed; 0 if there is none. */
  get underWayRound(): number {
    return this.#underWayRound;
  }

  /** Reads are waiting, and no round is running. */
  get startDue(): boolean {
    return (this.#waiting.length > 0 || this.#isRoundWanted) && this.#underWayRound === 0;
  }

  get empty(): boolean {
    return this.#waiting.length === 0 && this.#underWayRound === 0;
  }

  ask(context: number): void {
    this.#waiting.push(context);
  }

  /**
   * Starts a round for all waiting reads. `commit` is taken after they arrived, so it is late enough for
   * each.
   */
  start(commit: LogIndex): number {
    this.#underWay = this.#waiting;
    this.#underWayIndex = commit;
    this.#lastRound++;
    this.#isRoundWanted = false;
    this.#underWayRound = this.#lastRound;
    this.#waiting = [];
    return this.#underWayRound;
  }

  /** A quorum has answered every round up to `round`. Adds the reads it confirms to `granted`. */
  confirm(round: number, granted: ReadGrant[]): void {
    const index = this.#underWayIndex;
    if (index === null || round < this.#underWayRound) return;
    for (const context of this.#underWay) granted.push({ context, index });
    this.#underWay = [];
    this.#underWayIndex = null;
    this.#underWayRound = 0;
  }

  /** Requests a round although no read waits, and returns its number. */
  wantRound(): number {
    this.#isRoundWanted = true;
    return this.#lastRound + 1;
  }

  /** Adds all reads to `granted` in their order, because the leader holds a lease. A running round goes on without them. */
  grantAll(index: LogIndex, granted: ReadGrant[]): void {
    for (const context of this.#underWay.splice(0)) granted.push({ context, index });
    for (const context of this.#waiting.splice(0)) granted.push({ context, index });
  }

  /** The leader stopped leading: adds all reads that were not granted to `lost`. */
  drop(lost: number[]): void {
    for (const context of this.#underWay) lost.push(context);
    for (const context of this.#waiting) lost.push(context);
    this.#underWay = [];
    this.#waiting = [];
    this.#underWayIndex = null;
    this.#underWayRound = 0;
  }
}
