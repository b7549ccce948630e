/**
 * Decides when writers wait for eviction. A write of a large value may need hundreds of small keys to be evicted, so writers can outrun
 * eviction. They are then stopped shortly below the ceiling, and go on byte for byte as keys are removed. Writes are refused at the ceiling
 * only if waiting would not help.
 * @see docs/decisions/0081-overload.md
 */
import type { CapacityLimits, Holding } from "./capacity-limits.ts";

/** A quarter of the least distance between a limit and its ceiling. The following levels lie so many steps below the ceiling. */
const STEP: Holding = Object.freeze({ bytes: 8 * 1024 * 1024, entries: 2_500 });
const STEPS_BELOW = Object.freeze({ lagging: 3, largeWrites: 2, smallWrites: 1 });
/** A write that adds no more than this has a higher level, so that it passes a bulk load. */
const SMALL_WRITE: Holding = Object.freeze({ bytes: 4_096, entries: 1 });
/** Writes in flight never take a node this far above its ceiling, but a lowered limit may. */
const EXCESS_MAX: Holding = Object.freeze({ bytes: 128 * 1024 * 1024, entries: 250_000 });
/** Eviction is stuck if it has removed nothing for this long. */
const STUCK_MS = 3_000;

export class EvictionLag {
  readonly #gate: { readonly limits: CapacityLimits };
  readonly #held: Holding;
  readonly #pending: Holding;
  /** The number of evicted keys, and the time at which it last changed. It is null while eviction keeps up. */
  #progress: { readonly evictions: number; readonly atMs: number } | null = null;
  #isStuck = false;
  /** Whether the excess is more than writers can have caused. Waiting for its eviction would stall their lanes, and the reads in them. */
  #isFarAbove = false;

  /** `pending` is the growth of the writes that are admitted and not applied yet. */
  constructor(gate: { readonly limits: CapacityLimits }, held: Holding, pending: Holding) {
    this.#pending = pending;
    this.#gate = gate;
    this.#held = held;
  }

  /** Whether eviction is behind, and writers may have to wait for it. */
  get slowsWriters(): boolean {
    return this.#isLagging && !this.#isStuck && !this.#isFarAbove;
  }

  /** The amount above the limit at which large writes wait. */
  get headroom(): Holding {
    const { ceiling, limit } = this.#gate.limits;
    const of = (unit: keyof Holding): number =>
      Number.isFinite(limit[unit]) ? ceiling[unit] - STEPS_BELOW.largeWrites * STEP[unit] - limit[unit] : 0;
    return { bytes: of("bytes"), entries: of("entries") };
  }

  /** Whether a write that adds `growth` has to wait. */
  delays(growth: Holding): boolean {
    const isSmall = growth.bytes <= SMALL_WRITE.bytes && growth.entries <= SMALL_WRITE.entries;
    const held = {
      bytes: this.#held.bytes + this.#pending.bytes,
      entries: this.#held.entries + this.#pending.entries,
    };
    return (
      this.#exceeds(isSmall ? STEPS_BELOW.smallWrites : STEPS_BELOW.largeWrites) ||
      this.#gate.limits.isBeyondCeiling(held, growth)
    );
  }

  /** Checks that eviction makes progress. `countEvictions` returns the keys that the replicas on this node have evicted so far. */
  sweep(nowMs: number, countEvictions: () => number): void {
    if (this.#isLagging) {
      const evictions = countEvictions();
      if (evictions !== this.#progress?.evictions) this.#progress = { evictions, atMs: nowMs };
      const { bytes, entries } = this.#gate.limits.ceiling;
      this.#isFarAbove ||=
        this.#held.bytes > bytes + EXCESS_MAX.bytes || this.#held.entries > entries + EXCESS_MAX.entries;
    } else {
      this.#progress = null;
      this.#isFarAbove = false;
    }
    this.#isStuck = this.#progress !== null && nowMs - this.#progress.atMs >= STUCK_MS;
  }

  get #isLagging(): boolean {
    return !this.#gate.limits.refuses && this.#exceeds(STEPS_BELOW.lagging);
  }

  #exceeds(steps: number): boolean {
    const { ceiling } = this.#gate.limits;
    return (
      this.#held.bytes + this.#pending.bytes > ceiling.bytes - steps * STEP.bytes ||
      this.#held.entries + this.#pending.entries > ceiling.entries - steps * STEP.entries
    );
  }
}
