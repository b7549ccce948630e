/** The calls that wait for a response, by the id that the response repeats. No id is reused, so a late response finds no call. */
// @public
import type { Timer } from "../ports/clock.ts";

export class PendingCalls<Call> {
  readonly #entries = new Map<number, { readonly call: Call; readonly timeout: Timer | undefined }>();
  #lastId = 0;

  get size(): number {
    return this.#entries.size;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  add(id: number, call: Call, timeout?: Timer): void {
    this.#entries.set(id, { call, timeout });
  }

  get(id: number): Call | undefined {
    return this.#entries.get(id)?.call;
  }

  /** Removes a call and cancels its timeout. Returns undefined if the call has ended before. */
  take(id: number): Call | undefined {
    const entry = this.#entries.get(id);
    this.#entries.delete(id);
    entry?.timeout?.cancel();
    return entry?.call;
  }

  /** Returns a copy of the table, oldest call first. */
  entries(): readonly (readonly [id: number, call: Call])[] {
    return Array.from(this.#entries, ([id, { call }]) => [id, call]);
  }
}
