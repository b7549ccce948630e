/**
 * The sources of credit that limit how fast shards grow: eviction on this node, a split that will bring in memory, and followers that ask
 * for either. A large value may need hundreds of small keys to be evicted, so writers can outrun eviction. They are then stopped shortly
 * below the ceiling, and go on as keys are removed. Writes are refused at the ceiling only if waiting would not help.
 */
import type { CreditSource } from "../../../consensus/host/catch-up/credit-source.ts";
import type { NodeId, ShardId } from "../../../foundation/base/ids.ts";
import type { Write } from "../write.ts";
import type { CapacityLimits, Holding } from "./capacity-limits.ts";

/** A quarter of the least distance between a limit and its ceiling. The following levels lie so many steps below the ceiling. */
const STEP: Holding = Object.freeze({ bytes: 8 * 1024 * 1024, entries: 2_500 });
const STEPS_BELOW = Object.freeze({ lagging: 3, largeWrites: 2, smallWrites: 1 });
/** A write that adds no more than this has a higher level, so that it passes a bulk load. */
const SMALL_WRITE: Holding = Object.freeze({ bytes: 4_096, entries: 1 });
/** Writes in flight never take a node this far above its ceiling, but a lowered limit may. Waiting for that excess would take too long. */
const EXCESS_MAX: Holding = Object.freeze({ bytes: 128 * 1024 * 1024, entries: 250_000 });
/** Eviction is stuck if it has removed nothing for this long. */
const STUCK_MS = 3_000;

/** The size that a follower allows one shard. It yields while the follower is behind, because a slow member must not fail writes. */
type FollowerPace = { readonly allowed: Holding; readonly untilMs: number; readonly yields: () => boolean };

/** What the credit needs of the node's `GrowthGate`. */
interface NodeFill {
  readonly limits: CapacityLimits;
  readonly held: Holding;
  withPending(held: Holding): Holding;
}

export class GrowthCredit {
  /** Writes wait while all replicas here together hold more. Unlike a follower's pace, it covers the children of a split at once. */
  allowed: Holding | null = null;
  readonly #gate: NodeFill;
  readonly #paces = new Map<ShardId, Map<NodeId, FollowerPace>>();
  /** The number of evicted keys, and the time at which it last changed. It is null while eviction keeps up. */
  #progress: { readonly evictions: number; readonly atMs: number } | null = null;
  #isStuck = false;
  #isFarAbove = false;

  constructor(gate: NodeFill) {
    this.#gate = gate;
  }

  /** Whether writes to some shard may have to wait for a split or a follower. */
  get isPaced(): boolean {
    return this.allowed !== null || this.#paces.size > 0;
  }

  /** Whether eviction is behind, and writers may have to wait for it. */
  get awaitsEviction(): boolean {
    return this.#isLagging && !this.#isStuck && !this.#isFarAbove;
  }

  /** Returns the amount above the limit at which large writes wait. */
  headroom(unit: keyof Holding): number {
    const limit = this.#gate.limits.limit[unit];
    return Number.isFinite(limit) ? this.#level(STEPS_BELOW.largeWrites)[unit] - limit : 0;
  }

  pace(shard: ShardId, node: NodeId, pace: FollowerPace): void {
    this.#paces.set(shard, (this.#paces.get(shard) ?? new Map()).set(node, pace));
  }

  sourcesOf({ shard, cache }: Write): readonly CreditSource[] {
    const sources: CreditSource[] = [];
    if (this.awaitsEviction)
      sources.push({ cause: "eviction", covers: ({ growth }) => this.#evicts(growth) });
    if (this.allowed !== null)
      sources.push({ cause: "split", covers: this.#keeps(this.#gate.held, this.allowed) });
    for (const { allowed, yields } of this.#paces.get(shard)?.values() ?? []) {
      const size = { bytes: cache.accountedBytes, entries: cache.entryCount };
      sources.push({ cause: "follower", covers: this.#keeps(size, allowed), yields });
    }
    return sources;
  }

  /** Forgets the paces that were not renewed, and checks that the number of evicted keys grows while writers wait for it. */
  sweep(nowMs: number, countEvictions: () => number): void {
    for (const [shard, paces] of this.#paces) {
      for (const [node, { untilMs }] of paces) if (untilMs <= nowMs) paces.delete(node);
      if (paces.size === 0) this.#paces.delete(shard);
    }
    const { held, limits } = this.#gate;
    const evictions = this.#isLagging ? countEvictions() : null;
    if (evictions !== this.#progress?.evictions)
      this.#progress = evictions === null ? null : { evictions, atMs: nowMs };
    this.#isFarAbove ||= (["bytes", "entries"] as const).some(
      (unit) => held[unit] > limits.ceiling[unit] + EXCESS_MAX[unit],
    );
    this.#isFarAbove &&= evictions !== null;
    this.#isStuck = this.#progress !== null && nowMs - this.#progress.atMs >= STUCK_MS;
  }

  get #isLagging(): boolean {
    return !this.#gate.limits.refuses && this.#exceeds(this.#gate.held, this.#level(STEPS_BELOW.lagging));
  }

  /** A commit holds key locks on other shards, so only eviction delays it. */
  #keeps(held: Holding, most: Holding): CreditSource["covers"] {
    return (write) => !this.#exceeds(held, most) || !grows(write.growth) || write.op.type === "commit";
  }

  #evicts(growth: Holding): boolean {
    const { held, limits } = this.#gate;
    const isSmall = growth.bytes <= SMALL_WRITE.bytes && growth.entries <= SMALL_WRITE.entries;
    const isBelow = !this.#exceeds(held, this.#level(STEPS_BELOW[isSmall ? "smallWrites" : "largeWrites"]));
    return !grows(growth) || (isBelow && !limits.isBeyondCeiling(this.#gate.withPending(held), growth));
  }

  #level(steps: number): Holding {
    const { bytes, entries } = this.#gate.limits.ceiling;
    return { bytes: bytes - steps * STEP.bytes, entries: entries - steps * STEP.entries };
  }

  #exceeds(held: Holding, most: Holding): boolean {
    const { bytes, entries } = this.#gate.withPending(held);
    return bytes > most.bytes || entries > most.entries;
  }
}

export function grows({ bytes, entries }: Holding): boolean {
  return bytes > 0 || entries > 0;
}
