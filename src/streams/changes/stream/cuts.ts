/**
 * Decides when a consumer's state is consistent, and which round of barriers it includes.
 *
 * A snapshot hides the pieces of earlier transactions, so consistency returns in two steps. While `catching-up`, everything is delivered
 * as it comes, up to a round that began after the last snapshot. While `settling`, transactions are held together again. Those that were
 * split before had been decided by then, so they are whole once one more round has been delivered.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { Merger } from "./merger.ts";

/** The maximum number of rounds that are complete and not delivered. */
const PENDING_MAX = 8;

export interface Round {
  readonly id: number;
  /** When the round began, on the consumer's monotonic and wall clocks. */
  readonly nowMs: number;
  readonly wallMs: number;
  /** Each shard's barrier sequence, with holes for the shards that had not split off when their ancestors responded. */
  readonly sequences: number[];
}

export class Cuts {
  /** The newest round that was delivered in a consistent state. */
  reached: Round | null = null;
  readonly #merger: Merger;
  readonly #onPhase: () => void;
  #phase: "loading" | "catching-up" | "settling" | "consistent";
  /** The id of the first round that counts for the current phase. */
  #firstRound = 0;
  #pending: Round[] = [];
  /** The shards below this one have delivered the first pending round. */
  #passed = 0;

  /** `onPhase` is called when a change of phase needs a new round. */
  constructor(merger: Merger, isConsistent: boolean, onPhase: () => void) {
    this.#merger = merger;
    this.#onPhase = onPhase;
    this.#phase = isConsistent ? "consistent" : "loading";
    if (isConsistent) merger.holdTransactions();
  }

  get isConsistent(): boolean {
    return this.#phase === "consistent";
  }

  /** Whether transactions may be waiting for pieces that only a further round can rule out. */
  get isSettling(): boolean {
    return this.#phase === "settling";
  }

  /** Called when a shard has lost its watermark. */
  beginLoading(): void {
    this.#enter("loading");
  }

  /** Enters the phase `catching-up`, and requests the round that ends it. */
  beginCatchingUp(): void {
    this.#enter("catching-up");
    this.#onPhase();
  }

  /** Adds a round to which all shards have responded. */
  add(round: Round): void {
    if (this.#phase === "loading" || round.id < this.#firstRound) return;
    if (this.#pending.length === PENDING_MAX) this.#pending.pop();
    this.#pending.push(round);
  }

  /** Completes the rounds that have been delivered. Call it after each step of the merger. */
  update(): void {
    for (let [round] = this.#pending; round !== undefined; [round] = this.#pending) {
      const { sequences } = round;
      for (; this.#passed < sequences.length; this.#passed++) {
        const sequence = sequences[this.#passed];
        if (sequence !== undefined && !this.#merger.hasDelivered(this.#passed as ShardId, sequence)) return;
      }
      this.#passed = 0;
      this.#pending.shift();
      if (this.#phase === "catching-up") {
        this.#enter("settling");
        this.#onPhase();
      } else {
        this.#phase = "consistent";
        this.reached = round;
      }
    }
  }

  #enter(phase: "loading" | "catching-up" | "settling"): void {
    this.#phase = phase;
    this.#firstRound = this.#merger.round + 1;
    this.#pending = [];
    this.#passed = 0;
    if (phase === "settling") this.#merger.holdTransactions();
    else this.#merger.releaseTransactions();
  }
}
