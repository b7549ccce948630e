/**
 * A limit that all programs of a cluster share. The shard counts, by its own time, so a request is one write and the clocks of those who ask do not
 * matter.
 */

import { nameArgument } from "../../foundation/base/arguments.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "../../requests/contracts/call-options.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import type { DataSource } from "./data-source.ts";
import { namingCollision } from "./foreign-keys.ts";

/** Options of {@link CremaCache.rateLimit}. */
export interface RateLimitOptions {
  /** The number of calls allowed per `perMs` milliseconds. */
  readonly limit: number;
  readonly perMs: number;
  /**
   * `bucket` is a token bucket that refills evenly and allows `burst` calls at once. `window` is a sliding window,
   * which assumes that the calls of the previous window were evenly spread. Default `bucket`.
   */
  readonly algorithm?: "bucket" | "window" | undefined;
  /** The capacity of the bucket. Default: `limit`. */
  readonly burst?: number | undefined;
}

/** The result of {@link RateLimit.take}. */
export interface RateLimitResult {
  readonly allowed: boolean;
  /** The number of calls that would be allowed now. */
  readonly remaining: number;
  /** 0 if the call was allowed; otherwise the wait until it would be, if no other calls arrive. */
  readonly retryAfterMs: number;
}

const OPTIONS: Readonly<Record<keyof RateLimitOptions, true>> = Object.freeze({
  limit: true,
  perMs: true,
  algorithm: true,
  burst: true,
});
const NUMBER_MAX = 2 ** 31;

/** A cluster-wide rate limit, returned by {@link CremaCache.rateLimit}. */
export class RateLimit {
  /** The name of the limit. */
  readonly name: string;
  readonly #source: () => DataSource;
  readonly #limit: { readonly [Name in keyof RateLimitOptions]-?: NonNullable<RateLimitOptions[Name]> };

  constructor(name: string, source: () => DataSource, options: RateLimitOptions) {
    checkOptions(options, OPTIONS);
    const { limit, perMs, algorithm = "bucket", burst = limit } = options;
    for (const [option, value] of Object.entries({ limit, perMs, burst })) checkNumber(option, value);
    if (algorithm !== "bucket" && algorithm !== "window")
      throw new TypeError(`algorithm must be 'bucket' or 'window', got '${algorithm}'`);
    if (algorithm === "window" && options.burst !== undefined)
      throw new TypeError("burst applies only to the algorithm 'bucket'");
    this.name = nameArgument("the name of a rate limit", name);
    this.#source = source;
    this.#limit = { limit, perMs, algorithm, burst };
  }

  /**
   * Takes `count` units if all are available, and otherwise none. Rejects with `RangeError` if `count` could never be
   * allowed.
   */
  async take(count = 1, given: CallOptions = {}): Promise<RateLimitResult> {
    const options = checkOptions(given, CALL_OPTIONS);
    const { limit, perMs, algorithm, burst } = this.#limit;
    const { cache, router } = this.#source();
    checkNumber("count", count);
    if (count > burst) throw new RangeError(`the rate limit '${this.name}' can never allow ${count} at once`);
    if (cache.connecting !== null)
      return cache.connecting.run(options, (timeoutMs) => this.take(count, { ...options, timeoutMs }));
    const key = binaryFromText(`rate:${this.name}`);
    const command = {
      type: "take-tokens",
      key,
      way: algorithm,
      count,
      limit,
      periodMs: perMs,
      burst,
    } as const;
    const taking = promisedReply(
      (sink) =>
        cache.requests.write(router.shardOf(key), command, options.timeoutMs ?? cache.requestTimeoutMs, sink),
      options.signal,
    );
    const reply = await namingCollision(taking, `rate:${this.name}`, "a rate limit");
    const [taken = 0, remaining = 0, retryAfterMs = 0] = reply as readonly number[];
    return { allowed: taken === 1, remaining, retryAfterMs };
  }
}

limitArguments(RateLimit.prototype, {
  sync: {},
  async: { take: 2 },
});

function checkNumber(option: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 1 || value > NUMBER_MAX)
    throw new RangeError(`${option} must be a whole number from 1 to ${NUMBER_MAX}, got ${value}`);
}
