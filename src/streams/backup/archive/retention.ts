/**
 * Finds the chains that no restore within the retention period needs. Two clocks must agree on that: the wall clock, and the running time
 * of the writers, which is monotonic and passes from one to the next in their claims. Time without a writer does not count.
 */
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { ObjectStore } from "../object-store.ts";
import type { HeadAge, LocationView } from "./claims.ts";
import { type Chain, folderOf, HEADS, type Head } from "./layout.ts";

/** The number of heads per retention period whose age is tracked. Any other head expires with the next tracked one. */
const TIMED_HEADS = 32;

export class Retention {
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;
  readonly #periodMs: number;
  /** When each tracked head was first seen, on the monotonic clock. */
  readonly #seenAtMs = new Map<string, number>();
  /** The deleted chains, whose folders a versioned bucket may go on listing. */
  #deleted = new Set<string>();

  constructor(clock: Pick<Clock, "nowMs" | "wallMs">, periodMs: number) {
    this.#clock = clock;
    this.#periodMs = periodMs;
  }

  /** The ages of the tracked heads, oldest first, from the latest one that is older than the retention period. */
  get headAges(): readonly HeadAge[] {
    const nowMs = this.#clock.nowMs();
    const ages = Array.from(this.#seenAtMs, ([head, atMs]) => [head, Math.floor(nowMs - atMs)] as const);
    ages.sort(([one], [other]) => (one < other ? -1 : 1));
    return ages.slice(
      Math.max(
        0,
        ages.findLastIndex(([, ageMs]) => ageMs >= this.#periodMs),
      ),
    );
  }

  /** Continues the measurements of an earlier writer. */
  adopt(ages: readonly HeadAge[]): void {
    for (const [head, ageMs] of ages)
      if (!this.#seenAtMs.has(head)) this.#seenAtMs.set(head, this.#clock.nowMs() - ageMs);
  }

  /** Leaves `chain` out of {@link expired} unless it has a head again. */
  deleted(chain: Chain): void {
    this.#deleted.add(chain.name);
  }

  /** Returns the expired chains, never that of the latest head or a later one. Call it regularly: it also starts timing new heads. */
  expired({ heads, chains }: Pick<LocationView, "heads" | "chains">): readonly Chain[] {
    const latest = heads.at(-1);
    if (latest === undefined) return [];
    const ages = this.headAges;
    const [oldest, oldestMs] = ages[0] ?? ["", 0];
    for (const head of this.#seenAtMs.keys()) if (head < oldest) this.#seenAtMs.delete(head);
    if (ages.every(([, ageMs]) => ageMs >= this.#periodMs / TIMED_HEADS)) this.adopt([[latest.name, 0]]);
    const hasOutlived = ({ name }: Head): boolean => oldestMs >= this.#periodMs && name <= oldest;
    const fromMs = this.#clock.wallMs() - this.#periodMs;
    // Restoring the first moment of the period needs the last head before it.
    const first = heads.findLastIndex((head) => hasOutlived(head) && head.timeMs <= fromMs);
    const kept = new Set(heads.slice(Math.max(0, first)).map(({ chain }) => chain.name));
    this.#deleted = new Set(chains.map(({ name }) => name).filter((name) => this.#deleted.has(name)));
    const present = chains.filter(({ name }) => !this.#deleted.has(name));
    const all = new Map([...present, ...heads.map(({ chain }) => chain)].map((chain) => [chain.name, chain]));
    return [...all.values()].filter(({ name }) => name < latest.chain.name && !kept.has(name));
  }
}

/** Deletes a chain. Its heads are deleted first, so that an interruption leaves no head of a partly deleted chain. */
export async function deleteChain(store: ObjectStore, chain: Chain, heads: readonly Head[]): Promise<void> {
  await store.delete(
    HEADS,
    heads.filter((head) => head.chain.name === chain.name).map(({ name }) => name),
  );
  await store.delete(folderOf(chain), await store.list(folderOf(chain)));
}
