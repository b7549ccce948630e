/**
 * Polls seed providers and keeps the last good answer of each. Every pause is jittered, so that a fleet that starts together does not call
 * its platform in step, and grows while a provider fails. A provider has at most one call in progress, which ends in bounded time.
 */

import {
  type Address,
  formatAddress,
  isWildcardHost,
  parseAddress,
} from "../../../foundation/base/address.ts";
import { backoffMs } from "../../../foundation/base/backoff.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { SeedProvider } from "../../../foundation/config/seed-provider.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import { ListingHistory } from "./listing-history.ts";

export const LIST_TIMEOUT_MS = 10_000;
/** A longer list is cut to its first addresses in sorted order, which are the same on all machines. */
export const LISTED_MAX = 1_000;
const INTERVAL_MS = Object.freeze({ fast: 2_000, slow: 30_000 });
const BACKOFF_INTERVALS_MAX = 8;
/** Every pause varies by this fraction, either way. */
const JITTER = 0.25;

/** The polling rate: `fast` while a cluster is being sought, `slow` for members, and `off` for connected clients. */
export type PollingPace = "fast" | "slow" | "off";

export interface SeedPollerDeps {
  readonly providers: readonly SeedProvider[];
  /** The default port for addresses without one. */
  readonly port: number;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when `addresses` or `isComplete` has changed. */
  readonly onChange: () => void;
  readonly log: (level: "info" | "warn", message: string) => void;
}

interface Polled {
  readonly provider: SeedProvider;
  /** The last good answer, keyed and sorted by address string. It is null before the first one. */
  answer: ReadonlyMap<string, Address> | null;
  readonly history: ListingHistory;
  failure: string | null;
  /** The number of consecutive failures. */
  failures: number;
  endedAtMs: number;
  /** The deadline of the call in progress, or else the pause. */
  timer: Timer | null;
  call: AbortController | null;
  /** Resolves when the latest call has ended. */
  ended: Promise<void>;
}

export class SeedPoller {
  readonly #deps: SeedPollerDeps;
  readonly #polled: readonly Polled[];
  #pace: PollingPace = "off";
  #fastUntilMs = Number.NEGATIVE_INFINITY;
  #pendingCall: Pick<Polled, "call" | "timer"> = { call: null, timer: null };
  #isClosed = false;

  /** Nothing is polled before {@link setPace}. */
  constructor(deps: SeedPollerDeps) {
    this.#deps = deps;
    this.#polled = deps.providers.map((provider) => ({
      provider,
      answer: null,
      history: new ListingHistory((provider.intervalMs ?? INTERVAL_MS.fast) * (1 + JITTER)),
      failure: null,
      failures: 0,
      endedAtMs: Number.NEGATIVE_INFINITY,
      timer: null,
      call: null,
      ended: Promise.resolve(),
    }));
  }

  /** The union of the last good answers. */
  get addresses(): readonly Address[] {
    return [...new Map(this.#polled.flatMap(({ answer }) => [...(answer ?? [])])).values()];
  }

  /** Whether every provider has answered at least once. */
  get isComplete(): boolean {
    return this.#polled.every(({ answer }) => answer !== null);
  }

  /** Whether some provider has not answered its latest call, or has had none. */
  get isFailing(): boolean {
    return this.#polled.some(({ answer, failure }) => answer === null || failure !== null);
  }

  /** The providers that fail, or have no address to offer, described for people. */
  get problems(): readonly string[] {
    return this.#polled.flatMap(({ provider: { name }, answer, failure }) => {
      if (failure !== null) return `seed provider ${name} failed: ${failure}`;
      if (answer === null) return `seed provider ${name} has not answered yet`;
      return answer.size === 0 ? `seed provider ${name} lists no address` : [];
    });
  }

  /** @see SeedProvider.advice */
  get advice(): readonly string[] {
    return this.#polled.flatMap(({ provider }) => provider.advice?.() ?? []);
  }

  /** Returns the addresses listed in the last `periodMs`, or null unless all providers answered throughout. Needs the fast pace. */
  listedWithin(periodMs: number): readonly Address[] | null {
    const lists = this.#polled.map(({ history }) => history.listedWithin(periodMs, this.#deps.clock.nowMs()));
    return lists.every((list) => list !== null) ? lists.flat() : null;
  }

  /** Polls at the fast pace for the next `durationMs`. */
  accelerate(durationMs: number): void {
    const nowMs = this.#deps.clock.nowMs();
    const wasFast = nowMs < this.#fastUntilMs;
    this.#fastUntilMs = nowMs + durationMs;
    if (!wasFast) for (const each of this.#polled) if (each.call === null) this.#schedule(each);
  }

  /** Polls now each provider that has no call in progress, and resolves when all calls have ended. */
  async refresh(): Promise<void> {
    if (this.#isClosed) return;
    for (const each of this.#polled) if (each.call === null) this.#begin(each);
    await Promise.all(this.#polled.map(({ ended }) => ended));
  }

  /** Whether a provider reports pending nodes. One that fails is logged, and counts as reporting none. */
  async hasPending(): Promise<boolean> {
    const { clock, log, port } = this.#deps;
    const call = new AbortController();
    const timer = clock.setTimer(LIST_TIMEOUT_MS, () => call.abort());
    this.#pendingCall = { call, timer };
    const answers = await Promise.all(
      this.#polled.map(async ({ provider }) => {
        try {
          return await provider.hasPending?.({ port, signal: call.signal });
        } catch (error) {
          if (!this.#isClosed)
            log("warn", `seed provider ${provider.name} failed to report pending nodes: ${messageOf(error)}`);
          return false;
        }
      }),
    );
    timer.cancel();
    return answers.includes(true);
  }

  setPace(pace: PollingPace): void {
    if (pace === this.#pace) return;
    this.#pace = pace;
    for (const each of this.#polled) if (each.call === null) this.#schedule(each);
  }

  /** Announces this node's address to the providers. */
  announce(address: Address): void {
    for (const { provider } of this.#polled) {
      try {
        provider.announce?.(address);
      } catch (error) {
        this.#deps.log(
          "warn",
          `seed provider ${provider.name} failed to announce this node: ${messageOf(error)}`,
        );
      }
    }
  }

  /** Aborts the calls in progress. The providers stay open. */
  close(): void {
    this.#isClosed = true;
    for (const { timer, call } of [...this.#polled, this.#pendingCall]) {
      timer?.cancel();
      call?.abort();
    }
  }

  #schedule(each: Polled): void {
    const { clock, random } = this.#deps;
    each.timer?.cancel();
    if (this.#isClosed || this.#pace === "off") return;
    const pace = clock.nowMs() < this.#fastUntilMs ? "fast" : this.#pace;
    const intervalMs = each.provider.intervalMs ?? INTERVAL_MS[pace];
    const meanMs = backoffMs(
      { firstMs: intervalMs, maxMs: BACKOFF_INTERVALS_MAX * intervalMs },
      each.failures,
    );
    const pauseMs = meanMs * (1 - JITTER + 2 * JITTER * random.nextFloat());
    each.timer = clock.setTimer(Math.max(0, each.endedAtMs + pauseMs - clock.nowMs()), () =>
      this.#begin(each),
    );
  }

  #begin(each: Polled): void {
    each.timer?.cancel();
    each.ended = this.#poll(each);
  }

  async #poll(each: Polled): Promise<void> {
    const { clock, port, onChange } = this.#deps;
    const call = new AbortController();
    each.call = call;
    const timedOut = new Promise<never>((_, reject) => {
      each.timer = clock.setTimer(LIST_TIMEOUT_MS, () => {
        reject(new Error(`no answer within ${LIST_TIMEOUT_MS / 1_000} s`));
        call.abort();
      });
    });
    const askedAtMs = clock.nowMs();
    let isChanged = false;
    try {
      const listed = await Promise.race([each.provider.list({ port, signal: call.signal }), timedOut]);
      const answer = readAnswer(listed, port);
      // A list that may have been truncated, or whose call spans a pause of this process, proves no absence.
      if (answer.size === LISTED_MAX || clock.nowMs() - askedAtMs > LIST_TIMEOUT_MS) each.history.reset();
      else each.history.add(answer, askedAtMs, clock.nowMs());
      isChanged = !this.#isClosed && this.#answered(each, answer);
    } catch (error) {
      if (!this.#isClosed) this.#failed(each, messageOf(error));
    }
    each.call = null;
    each.endedAtMs = clock.nowMs();
    this.#schedule(each);
    if (isChanged) onChange();
  }

  /** Records a good answer, and returns whether it differs from the last one. */
  #answered(each: Polled, answer: ReadonlyMap<string, Address>): boolean {
    const before = each.answer;
    const isChanged = before?.size !== answer.size || [...answer.keys()].some((text) => !before.has(text));
    if (before?.size !== answer.size || each.failure !== null)
      this.#deps.log(
        "info",
        `seed provider ${each.provider.name} lists ${answer.size} ${answer.size === 1 ? "address" : "addresses"}`,
      );
    each.answer = answer;
    each.failure = null;
    each.failures = 0;
    return isChanged;
  }

  #failed(each: Polled, failure: string): void {
    const meanwhile = each.answer === null ? "retrying" : "retrying, and using its last answer";
    if (each.failures++ === 0)
      this.#deps.log("warn", `seed provider ${each.provider.name} failed: ${failure}; ${meanwhile}`);
    each.failure = failure;
    each.history.reset();
  }
}

/** Returns the addresses of a provider's list by their text. Throws `TypeError` for a bad entry, because skipping it could hide a node. */
export function readAnswer(
  listed: readonly (string | Address)[],
  port: number,
): ReadonlyMap<string, Address> {
  if (!Array.isArray(listed)) throw new TypeError("list() must return an array");
  const entries = listed.map((entry: string | Address | null) => {
    const text = typeof entry === "object" && typeof entry?.host === "string" ? formatAddress(entry) : entry;
    const address = typeof text === "string" ? parseAddress(text, port) : null;
    if (address === null || isWildcardHost(address.host))
      throw new TypeError(`${JSON.stringify(entry)} is not the address of a node`);
    return [formatAddress(address), address] as const;
  });
  return new Map(
    [...new Map(entries)].sort(([left], [right]) => (left < right ? -1 : 1)).slice(0, LISTED_MAX),
  );
}

function messageOf(error: unknown): string {
  if (typeof error !== "object" || error === null) return String(error);
  // An `AggregateError` of a failed connection has a code and no message.
  const { message, code } = error as { readonly message?: unknown; readonly code?: unknown };
  return String(message || code || error);
}
