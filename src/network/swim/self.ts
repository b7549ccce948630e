/**
 * What this member publishes about itself. Nobody else may raise its incarnation. It refutes claims against
 * it with a higher one.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { SwimCounters } from "./counters.ts";
import type { LocalHealth } from "./local-health.ts";
import {
  checkMemberMeta,
  INCARNATION_JUMP_MAX,
  INCARNATION_MAX,
  type Member,
  type MemberMeta,
} from "./member.ts";
import type { AliveClaim, MemberRecord } from "./messages.ts";
import type { NewsSpreader } from "./news-spreader.ts";

export class Self {
  readonly id: NodeId;
  readonly #news: NewsSpreader;
  readonly #health: LocalHealth;
  readonly #counters: SwimCounters;
  #meta: MemberMeta;
  #incarnation = 0;
  #leaving = false;
  #changedAtMs: number;

  /** Throws `RangeError` if `meta` cannot be gossiped. */
  constructor(
    meta: MemberMeta,
    news: NewsSpreader,
    health: LocalHealth,
    counters: SwimCounters,
    nowMs: number,
  ) {
    checkMemberMeta(meta);
    this.id = meta.id;
    this.#meta = meta;
    this.#news = news;
    this.#health = health;
    this.#counters = counters;
    this.#changedAtMs = nowMs;
    this.#announce();
  }

  get meta(): MemberMeta {
    return this.#meta;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get leaving(): boolean {
    return this.#leaving;
  }

  get member(): Member {
    return {
      id: this.id,
      meta: this.#meta,
      address: this.#meta.address,
      state: this.#leaving ? "left" : "alive",
      incarnation: this.#incarnation,
      stateChangedAtMs: this.#changedAtMs,
    };
  }

  get record(): MemberRecord {
    return { meta: this.#meta, state: this.#leaving ? "left" : "alive", incarnation: this.#incarnation };
  }

  get claim(): AliveClaim {
    return { type: "alive", incarnation: this.#incarnation, meta: this.#meta };
  }

  /** Replaces the metadata and spreads it. Throws `RangeError` if it cannot be gossiped. */
  update(meta: MemberMeta): void {
    checkMemberMeta(meta);
    this.#meta = meta;
    this.#raiseAbove(this.#incarnation);
  }

  /**
   * Another member says at `incarnation` that we are suspect, dead or gone. If our last claim did not refute
   * that, we raise our incarnation and lower our own health. Otherwise they missed that claim, and we repeat
   * it.
   * @see SWIM §4.2 @see Lifeguard §IV-A
   */
  refute(incarnation: number): void {
    if (this.#leaving) return;
    if (incarnation < this.#incarnation) {
      if (!this.#news.isSpreading(this.id)) this.#announce();
      return;
    }
    if (!this.outlive(incarnation)) return;
    this.#counters.refutations++;
    this.#health.apply(1);
  }

  /**
   * Rises above the incarnations of an earlier process with this id. Returns false if `incarnation` is not
   * credible.
   */
  outlive(incarnation: number): boolean {
    if (this.#leaving || incarnation < this.#incarnation) return false;
    if (incarnation > this.#incarnation + INCARNATION_JUMP_MAX || incarnation >= INCARNATION_MAX) {
      this.#counters.claimsRefused++;
      return false;
    }
    this.#raiseAbove(incarnation);
    return true;
  }

  /** Announces that this member leaves. After that it refutes nothing. */
  leave(nowMs: number): void {
    this.#leaving = true;
    this.#changedAtMs = nowMs;
    this.#news.spread({ type: "left", member: this.id, incarnation: this.#incarnation });
  }

  #raiseAbove(incarnation: number): void {
    this.#incarnation = incarnation + 1;
    this.#announce();
  }

  #announce(): void {
    this.#news.spread(this.claim);
  }
}
