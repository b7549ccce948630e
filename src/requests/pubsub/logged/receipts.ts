/**
 * Tracks the publishers that wait until one node has delivered their messages. Logged and direct messages travel on different
 * paths, so a publisher's next message could otherwise overtake its last one.
 */
import type { Clock } from "../../../foundation/ports/clock.ts";
import { DELIVERY_MS } from "./follower.ts";

export class Receipts {
  readonly #clock: Clock;
  /** The awaited receipts by id, oldest first. */
  readonly #pending = new Map<number, { readonly untilMs: number; readonly done: () => void }>();
  #lastId = 0;
  /** Whether the node has missed a deadline. No publisher waits for it until it meets one again. */
  #isLate = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Asks for a receipt by calling `request` with its id, and calls `done` when it has arrived or is overdue. */
  expect(request: (id: number) => void, done: () => void): void {
    const isLate = this.#isLate;
    if (!isLate || this.#pending.size === 0) {
      const untilMs = this.#clock.nowMs() + DELIVERY_MS;
      this.#pending.set(++this.#lastId, { untilMs, done: isLate ? () => {} : done });
      request(this.#lastId);
    }
    if (isLate) done();
  }

  received(id: number): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    this.#isLate = false;
    pending.done();
  }

  /** Gives up if a receipt is overdue. Returns whether receipts are still awaited. */
  sweep(): boolean {
    const [oldest] = this.#pending.values();
    if (oldest !== undefined && oldest.untilMs <= this.#clock.nowMs()) this.giveUp();
    return this.#pending.size > 0;
  }

  giveUp(): void {
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    this.#isLate = true;
    for (const { done } of pending) done();
  }
}
