/**
 * Runs the recurring work of a node on one timer, which is set only for the next task that is due.
 *
 * A task reads the node's current state, acts on it, and returns when it must run again if nothing changes. Code that changes the
 * state calls {@link Tasks.wake}, and need not know which tasks depend on that change. A task never sleeps for longer than
 * {@link IDLE}, so a missing wake-up delays work but cannot stop it.
 */
// @public
import type { Clock, Timer } from "../ports/clock.ts";
import { NO_TURN_NOTES, type TurnNotes } from "./turn-watch.ts";

/** The delay of a task with work in progress, in milliseconds. Tasks run in steps of this length, so that they share timers. */
export const SOON = 100;
/** The delay of a task that has nothing to do, in milliseconds. Longer delays are shortened to it. */
export const IDLE = 5_000;

interface Task {
  readonly run: () => number;
  readonly isWakeable: boolean;
  dueStep: number;
}

/** The tasks of one node. Those that are due together run in the order in which they were added. */
export class Tasks {
  readonly #clock: Clock;
  readonly #turns: TurnNotes;
  readonly #tasks: Task[] = [];
  #state: "new" | "started" | "closed" = "new";
  #startedAtMs = 0;
  #step = 0;
  #isWoken = false;
  #next: { readonly step: number; readonly timer: Timer } | null = null;

  constructor(clock: Clock, turns: TurnNotes = NO_TURN_NOTES) {
    this.#clock = clock;
    this.#turns = turns;
  }

  /** Adds a task. It runs in the next step, after every wake-up, and after the delay in milliseconds that it last returned. */
  add(run: () => number): void {
    this.#tasks.push({ run, isWakeable: true, dueStep: 0 });
    this.#schedule(0);
  }

  /** Adds a task that runs in the next step and then at a fixed interval. Wake-ups do not affect it. */
  every(intervalMs: number, work: () => void): void {
    const run = (): number => {
      work();
      return intervalMs;
    };
    this.#tasks.push({ run, isWakeable: false, dueStep: 0 });
    this.#schedule(0);
  }

  /** Runs the tasks in the next step, because state has changed. Further calls before that step only test a flag. */
  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#schedule(0);
  }

  /** No task runs before this call. */
  start(): void {
    if (this.#state !== "new") return;
    this.#state = "started";
    this.#startedAtMs = this.#clock.nowMs();
    this.#schedule(0);
  }

  close(): void {
    this.#state = "closed";
    this.#next?.timer.cancel();
  }

  /** Sets the timer for `dueStep`, or for the next step if that one has begun. An earlier timer stays. */
  #schedule(dueStep: number): void {
    if (this.#state !== "started") return;
    const elapsedMs = this.#clock.nowMs() - this.#startedAtMs;
    const step = Math.max(dueStep, this.#step + 1, Math.ceil(elapsedMs / SOON));
    if (this.#next !== null && this.#next.step <= step) return;
    this.#next?.timer.cancel();
    this.#next = { step, timer: this.#clock.setTimer(step * SOON - elapsedMs, () => this.#run(step)) };
  }

  #run(plannedStep: number): void {
    const step = Math.max(plannedStep, Math.floor((this.#clock.nowMs() - this.#startedAtMs) / SOON));
    if (this.#isWoken) for (const task of this.#tasks) if (task.isWakeable) task.dueStep = step;
    this.#step = step;
    this.#next = null;
    this.#isWoken = false;
    this.#turns.begins("periodic", "tasks");
    try {
      for (const task of this.#tasks)
        if (task.dueStep <= step && this.#state === "started")
          task.dueStep = step + Math.ceil(Math.min(IDLE, task.run()) / SOON);
    } finally {
      this.#schedule(this.#tasks.reduce((first, task) => Math.min(first, task.dueStep), step + IDLE / SOON));
    }
  }
}
