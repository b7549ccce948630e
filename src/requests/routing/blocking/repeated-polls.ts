/**
 * Gathers the calls that idle clients repeat after they have timed out together. These arrive over a few milliseconds, and would otherwise
 * take a log entry for every few of them. Calls leave in order of arrival, and any other call ends the gathering at once.
 */
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { WAITS_AT_ONCE_MAX } from "../../../storage/shard/ops/blocking.ts";
import type { BlockedClient } from "./blocked-client.ts";
import { RETURN_MS } from "./timeouts.ts";

/** A call is held for at most this long. */
const GATHER_MS = 20;

export class RepeatedPolls {
  readonly #clock: Clock;
  readonly #send: (equal: readonly BlockedClient[]) => void;
  /**
   * The number of timed-out calls that have not been repeated yet, by their joined arguments. A collision of two argument lists
   * would only delay a call.
   */
  readonly #expected = new Map<string, { count: number; untilMs: number }>();
  /** Runs of calls with equal arguments. */
  readonly #held: BlockedClient[][] = [];
  #timer: Timer | null = null;
  #latest: { readonly args: readonly string[]; readonly name: string } = { args: [], name: "" };

  constructor(clock: Clock, send: (equal: readonly BlockedClient[]) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Records that `clients` have timed out, and will probably repeat their calls. */
  expect(clients: readonly BlockedClient[]): void {
    const nowMs = this.#clock.nowMs();
    for (const [name, { untilMs }] of this.#expected) if (untilMs < nowMs) this.#expected.delete(name);
    for (const { call } of clients) {
      const name = this.#nameOf(call.args);
      this.#expected.set(name, {
        count: (this.#expected.get(name)?.count ?? 0) + 1,
        untilMs: nowMs + RETURN_MS,
      });
    }
  }

  /** Returns whether the call was taken. Otherwise all earlier calls have been sent, and the caller has to send this one. */
  take(client: BlockedClient): boolean {
    const { args } = client.call;
    if (!client.mayBeHeld || !this.#takeExpected(args)) {
      this.flush();
      return false;
    }
    const run = this.#held.at(-1);
    if (run !== undefined && run.length < WAITS_AT_ONCE_MAX && areEqual(run[0]?.call.args ?? [], args))
      run.push(client);
    else this.#held.push([client]);
    if (this.#expected.size === 0) this.flush();
    else this.#timer ??= this.#clock.setTimer(GATHER_MS, () => this.flush());
    return true;
  }

  flush(): void {
    if (this.#held.length > 0) for (const run of this.takeHeld()) this.#send(run);
  }

  /** Removes and returns the calls that have not been sent. */
  takeHeld(): readonly (readonly BlockedClient[])[] {
    this.#timer?.cancel();
    this.#timer = null;
    return this.#held.splice(0);
  }

  #takeExpected(args: readonly string[]): boolean {
    if (this.#expected.size === 0) return false;
    const name = this.#nameOf(args);
    const expected = this.#expected.get(name);
    if (expected === undefined) return false;
    const isOverdue = expected.untilMs < this.#clock.nowMs();
    if (--expected.count === 0 || isOverdue) this.#expected.delete(name);
    return !isOverdue;
  }

  #nameOf(args: readonly string[]): string {
    if (!areEqual(args, this.#latest.args)) this.#latest = { args, name: args.join(" ") };
    return this.#latest.name;
  }
}

function areEqual(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((arg, at) => arg === other[at]);
}
