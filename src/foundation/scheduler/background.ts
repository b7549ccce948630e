/**
 * Schedules the work of a node that no request waits for: snapshots that are sent or received, checkpoints and backups. The work is done in
 * small steps, and rests after each turn of the event loop for a multiple of the time that this turn took. A turn includes the socket writes
 * that its steps caused, the requests that ran in it, and any time for which other processes had the processor. So the busier a node or its
 * machine is, the longer its background work rests.
 *
 * The work never stops entirely: longer turns may hold more steps, and a rest is bounded.
 *
 * Urgent steps, which restore missing copies, rest only after turns that were long enough to delay requests. They take all the time of a node
 * that responds quickly, and about a tenth of a saturated one. Pressing steps never rest, and take up to half of a saturated node,
 * because they race its writes.
 * @see docs/decisions/0022-background-throttling.md
 */
import type { Clock } from "../ports/clock.ts";
import { NO_TURN_NOTES, type TurnNotes } from "./turn-watch.ts";

/** So many turns pass without a step after one that had any. */
const REST_TURNS = 3;
const REST_MS_MAX = 25;
/** What steps may take of a turn, as a share of the one before. The first step of a turn is always done. */
const SHARE_OF_TURN = 0.1;
/** A timer is not worth less: shorter rests are saved up. */
const REST_MS_MIN = 1;
/** Steps also end for a turn at this number per millisecond of their budget, because the simulator's clock stands still while they run. */
const STEPS_PER_MS = 16;

/** How fast the steps of one queue run. */
interface Pace {
  /** A turn earns a rest only for the time by which it exceeds this. */
  readonly freeTurnMs: number;
  /** Returns how long steps may run at least, after a turn of `turnMs`. */
  readonly budgetMsMin: (turnMs: number) => number;
  /** What steps may take in addition, as a share of the rest before them. */
  readonly shareOfRest: number;
}

const ORDINARY: Pace = Object.freeze({ freeTurnMs: 0, budgetMsMin: () => 0, shareOfRest: 0 });
const URGENT: Pace = Object.freeze({ freeTurnMs: 1, budgetMsMin: () => 0.25, shareOfRest: SHARE_OF_TURN });
const PRESSING: Pace = Object.freeze({
  freeTurnMs: Number.POSITIVE_INFINITY,
  budgetMsMin: (turnMs: number) => Math.min(25, Math.max(4, turnMs / 2)),
  shareOfRest: 0,
});

/** How much of a node's time a step may claim, in ascending order. */
export type Urgency = "ordinary" | "urgent" | "pressing";

export class Background {
  readonly #ordinary: StepQueue;
  readonly #urgent: StepQueue;
  readonly #pressing: StepQueue;

  constructor(clock: Clock, turns: TurnNotes = NO_TURN_NOTES) {
    this.#ordinary = new StepQueue(ORDINARY, clock, turns);
    this.#urgent = new StepQueue(URGENT, clock, turns);
    this.#pressing = new StepQueue(PRESSING, clock, turns);
  }

  /** From now on there are no rests: this node has little time left, and what it holds must be elsewhere by then. */
  hurry(): void {
    this.#ordinary.mayRest = false;
    this.#urgent.mayRest = false;
  }

  /**
   * Calls `step` of `job` once, in its turn, never from within this call. A step takes a fraction of a millisecond, and queues the one
   * that follows it; it must not throw.
   */
  queue(job: string, step: () => void): void {
    this.#ordinary.add(job, step);
  }

  /** As {@link queue}, but with fewer rests. Urgent steps keep their order, and may overtake the others. */
  queueUrgent(job: string, step: () => void): void {
    this.#urgent.add(job, step);
  }

  /** Queues a step of work whose urgency changes. Only steps of equal urgency keep their order. */
  queueAs(urgency: Urgency, job: string, step: () => void): void {
    if (urgency === "pressing") this.#pressing.add(job, step);
    else if (urgency === "urgent") this.queueUrgent(job, step);
    else this.queue(job, step);
  }
}

class StepQueue {
  mayRest = true;
  readonly #pace: Pace;
  readonly #clock: Clock;
  readonly #turns: TurnNotes;
  /** Steps in their order, with the name of their job. */
  readonly #steps = new Map<() => void, string>();
  /** A turn or the end of a rest is awaited. */
  #underWay = false;
  /** When the steps of the last turn that had any began; null: they are accounted for. */
  #beganAtMs: number | null = null;
  /** How long that turn took. */
  #turnMs = 0;
  #restDueMs = 0;

  constructor(pace: Pace, clock: Clock, turns: TurnNotes) {
    this.#pace = pace;
    this.#clock = clock;
    this.#turns = turns;
  }

  add(job: string, step: () => void): void {
    this.#steps.set(step, job);
    this.#awaitTurn();
  }

  #awaitTurn(): void {
    if (this.#underWay) return;
    this.#underWay = true;
    this.#clock.defer(() => this.#turn());
  }

  /** The turn of the last steps is over: how long it took tells how long to rest. */
  #turn(): void {
    this.#underWay = false;
    if (this.#beganAtMs !== null) {
      this.#turnMs = this.#clock.nowMs() - this.#beganAtMs;
      this.#beganAtMs = null;
      const excessMs = Math.max(0, this.#turnMs - this.#pace.freeTurnMs);
      this.#restDueMs = Math.min(REST_MS_MAX, this.#restDueMs + excessMs * REST_TURNS);
    }
    if (this.#restDueMs >= REST_MS_MIN && this.mayRest) this.#rest();
    else this.#work(0);
  }

  #rest(): void {
    this.#underWay = true;
    const beganAtMs = this.#clock.nowMs();
    this.#clock.setTimer(this.#restDueMs, () => {
      this.#underWay = false;
      this.#restDueMs = 0;
      this.#work(this.#clock.nowMs() - beganAtMs);
    });
  }

  #work(restedMs: number): void {
    if (this.#steps.size === 0) return;
    const { budgetMsMin, shareOfRest } = this.#pace;
    const budgetMs = Math.max(
      budgetMsMin(this.#turnMs),
      this.#turnMs * SHARE_OF_TURN + restedMs * shareOfRest,
    );
    const beganAtMs = this.#clock.nowMs();
    this.#beganAtMs = beganAtMs;
    let steps = 0;
    for (const [step, job] of this.#steps) {
      this.#steps.delete(step);
      this.#turns.begins("background", job);
      step();
      if (++steps >= budgetMs * STEPS_PER_MS || this.#clock.nowMs() >= beganAtMs + budgetMs) break;
    }
    this.#awaitTurn();
  }
}
