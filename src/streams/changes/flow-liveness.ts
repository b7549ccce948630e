/**
 * Detects a flow of changes that has fallen silent because this node, or the replica it follows, is cut off. Silence alone proves nothing,
 * so each shard's leader is asked for its revision at intervals, and the flow must reach that revision.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { ChangeFlow } from "./watches.ts";

/** The longest time for which a missed change goes unreported. */
export const UNPROVEN_MS_MAX = 5_000;
const CHECK_MS = 500;
/** A shard is asked again this long after its last proof, which leaves time for an election. */
const ASK_AFTER_MS = 1_000;

interface ShardProof {
  readonly id: ShardId;
  /** Listeners know of every change committed before this time, on the monotonic clock. */
  provenMs: number;
  isAsking: boolean;
  /** A revision that the leader reported and the flow has not reached yet. */
  awaited: { readonly revision: number; readonly askedMs: number } | null;
}

export class FlowLiveness {
  readonly #flow: Pick<ChangeFlow, "toldUpTo">;
  readonly #router: Pick<RequestApi, "read" | "shardMap">;
  readonly #clock: Clock;
  readonly #onUnproven: () => void;
  readonly #shards: ShardProof[] = [];
  #timer: Timer;

  /** `onUnproven` is called at least every {@link UNPROVEN_MS_MAX} while any shard lacks a proof. */
  constructor(
    flow: Pick<ChangeFlow, "toldUpTo">,
    router: Pick<RequestApi, "read" | "shardMap">,
    clock: Clock,
    onUnproven: () => void,
  ) {
    this.#flow = flow;
    this.#router = router;
    this.#clock = clock;
    this.#onUnproven = onUnproven;
    this.#followLayout(clock.nowMs());
    this.#timer = clock.setTimer(CHECK_MS, () => this.#check());
  }

  close(): void {
    this.#timer.cancel();
  }

  /** After a split a child is proven as far as its parent is, and after a merge a parent no further than its child. */
  #followLayout(nowMs: number): void {
    const { count } = this.#router.shardMap;
    for (const { id, provenMs } of this.#shards.splice(count)) {
      const parent = this.#shards[id % count] as ShardProof;
      parent.provenMs = Math.min(parent.provenMs, provenMs);
    }
    const known = this.#shards.length;
    for (const id of this.#router.shardMap.ids.slice(known))
      this.#shards.push({
        id,
        provenMs: this.#shards[id % known]?.provenMs ?? nowMs,
        isAsking: false,
        awaited: null,
      });
  }

  #check(): void {
    this.#timer = this.#clock.setTimer(CHECK_MS, () => this.#check());
    const nowMs = this.#clock.nowMs();
    this.#followLayout(nowMs);
    for (const shard of this.#shards)
      if (!shard.isAsking && nowMs - shard.provenMs >= ASK_AFTER_MS) void this.#prove(shard);
    if (this.#shards.every(({ provenMs }) => nowMs - provenMs < UNPROVEN_MS_MAX - CHECK_MS)) return;
    // Listeners drop everything now, so only later changes matter.
    for (const shard of this.#shards) {
      shard.provenMs = nowMs;
      shard.awaited = null;
    }
    this.#onUnproven();
  }

  async #prove(shard: ShardProof): Promise<void> {
    shard.isAsking = true;
    try {
      // A flow that lags slightly behind a busy shard would never reach the newest revision.
      if (shard.awaited !== null && !(await this.#reaches(shard))) return;
      const askedMs = this.#clock.nowMs();
      const stats = await promisedReply((sink) =>
        this.#router.read(shard.id, { type: "stats" }, "linearizable", UNPROVEN_MS_MAX, sink),
      );
      shard.awaited = { revision: (stats as readonly number[])[2] ?? 0, askedMs };
      await this.#reaches(shard);
    } catch (error) {
      // The shard stays unproven, which `#check` reports.
      if (!(error instanceof CremaError)) throw error;
    } finally {
      shard.isAsking = false;
    }
  }

  async #reaches(shard: ShardProof): Promise<boolean> {
    const { awaited } = shard;
    const told = await this.#flow.toldUpTo(shard.id);
    if (awaited === null || told === null || told < awaited.revision) return false;
    shard.provenMs = Math.max(shard.provenMs, awaited.askedMs);
    shard.awaited = null;
    return true;
  }
}
