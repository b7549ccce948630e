/**
 * The right to load one key and store the result. The guard is a key on the shard of the value. Whatever invalidates the value removes the
 * guard, and the result is stored only if the guard is still there: a guard that is lost for any reason costs a value, never an invalidation.
 * @see docs/decisions/0046-computed-values.md
 */
import { guardKeyOf, LOADING, MISSING } from "../../../foundation/base/computed-keys.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import type { StringValue } from "../../../storage/store/value-table.ts";
import { putCommand } from "../cache-values.ts";
import { runGuarded } from "../locks/guarded-transaction.ts";
import type { LeaseHolder } from "../locks/ticket-holder.ts";
import {
  type LoadRequests,
  type Located,
  type LocatedCondition,
  type LocatedStep,
  stepAt,
  versionAt,
} from "./load-requests.ts";
import { LoadTags } from "./tags.ts";

/** If the loading program dies, another one takes over after this long. */
export const GUARD_MS = 4_000;
const RENEW_EVERY_MS = GUARD_MS / 4;

/** The keys that belong to one computed value. */
export class ValueKeys {
  readonly value: Located;
  readonly #requests: LoadRequests;

  constructor(requests: LoadRequests, key: string) {
    this.#requests = requests;
    this.value = requests.locate(binaryFromText(key));
  }

  get guard(): Located {
    return this.#requests.locate(guardKeyOf(this.value.key), this.value.key);
  }
}

export class LoadGuard {
  readonly version: number;
  readonly tags: LoadTags;
  readonly #requests: LoadRequests;
  readonly #keys: ValueKeys;
  /** The condition that the guard is still this load's. */
  readonly #condition: LocatedCondition;
  #isHeld = true;
  /** Whether a renewal is unanswered. A second one would only queue behind it, and add to the overload. */
  #isRenewing = false;
  #timer: Timer | null = null;

  private constructor(requests: LoadRequests, keys: ValueKeys, version: number) {
    this.#requests = requests;
    this.#keys = keys;
    this.version = version;
    this.tags = new LoadTags(requests, keys.value.key);
    this.#condition = versionAt(keys.guard, version);
    this.#renewLater();
  }

  /** Acquires the guard. Returns null unless the value and the guard still have these versions (0: absent). */
  static async take(
    requests: LoadRequests,
    keys: ValueKeys,
    valueVersion: number,
    guardVersion: number,
  ): Promise<LoadGuard | null> {
    const { guard } = keys;
    const unchanged = versionAt(keys.value, valueVersion);
    const put = putCommand(guard.key, LOADING, { ttlMs: GUARD_MS }, 0);
    const step = stepAt(guard, { ...put, condition: "if-version", expectedVersion: guardVersion });
    const version = (await requests.transact([step], [unchanged]))?.[0];
    return typeof version === "number" ? new LoadGuard(requests, keys, version) : null;
  }

  /** Stores `value`, by default with the TTL of the node or client. All `store…` methods return false if the guard was lost. */
  async storeValue(
    value: StringValue,
    ttlMs: number | undefined,
    lease: LeaseHolder | null,
  ): Promise<boolean> {
    const { value: at, guard } = this.#keys;
    const { cache } = this.#requests.source;
    const put = { ...putCommand(at.key, "", {}, ttlMs ?? (lease === null ? cache.defaultTtlMs : 0)), value };
    if (lease === null) return await this.#commit([stepAt(at, put), this.#deletion(guard)]);
    const steps = [stepAt(at, { ...put, lease: lease.ticket }), this.#deletion(guard)];
    const send = async (): Promise<Reply> =>
      (await this.#commit(steps, [{ at, version: 0, ticket: lease.ticket }])) ? [] : null;
    const leftMs = (): number => cache.requestTimeoutMs;
    return (await runGuarded({ cache, guards: [[lease, at.key]], leftMs, send })) !== null;
  }

  /** Removes a stale value, and turns the guard into a remembered miss. */
  storeMiss(ttlMs: number): Promise<boolean> {
    const { value, guard } = this.#keys;
    const put = putCommand(guard.key, MISSING, { ttlMs }, 0);
    return this.#commit([this.#deletion(value), stepAt(guard, put)]);
  }

  /** Removes a stale value. */
  storeNothing(): Promise<boolean> {
    return this.#commit([this.#deletion(this.#keys.value), this.#deletion(this.#keys.guard)]);
  }

  /** Releases the guard, so that other programs can load. A guard that cannot be removed now expires. Idempotent. */
  async release(): Promise<void> {
    this.#timer?.cancel();
    if (!this.#isHeld) return;
    this.#isHeld = false;
    const { guard } = this.#keys;
    const removal = { type: "delete-if-version", key: guard.key, expectedVersion: this.version } as const;
    await this.#requests.write(guard, removal).catch(ignoreOutage);
  }

  #deletion(at: Located): LocatedStep {
    return stepAt(at, { type: "delete", keys: [at.key] });
  }

  async #commit(
    steps: readonly LocatedStep[],
    conditions: readonly LocatedCondition[] = [],
  ): Promise<boolean> {
    if ((await this.#requests.transact(steps, [this.#condition, ...conditions])) === null) return false;
    this.#isHeld = false;
    for (const listener of this.#requests.source.cache.writeListeners) listener(this.#keys.value.key);
    return true;
  }

  #renewLater(): void {
    this.#timer = this.#requests.source.clock.setTimer(RENEW_EVERY_MS, () => {
      this.#renewLater();
      if (this.#isHeld && !this.#isRenewing) void this.#renew();
    });
  }

  async #renew(): Promise<void> {
    const held = this.#condition;
    const renewal = stepAt(held.at, {
      type: "expire",
      key: held.at.key,
      ttlMs: GUARD_MS,
      condition: "always",
    });
    this.#isRenewing = true;
    try {
      if ((await this.#requests.transact([renewal], [held])) === null) this.#isHeld = false;
    } catch (error) {
      ignoreOutage(error);
      if ((error as CremaError).code === "CREMA_CLOSED") this.#timer?.cancel();
    } finally {
      this.#isRenewing = false;
    }
  }
}

/** Ignores a `CremaError`. A guard is safe even if its request fails: it expires by itself, and storing checks it. */
function ignoreOutage(error: unknown): void {
  if (!(error instanceof CremaError)) throw error;
}
