/**
 * Spreads the leaderships that move to a new process over its first seconds. Its code is not compiled yet, and it would delay every
 * request to the busy groups that it leads. The ramp begins when the process has received its replicas, because loading them
 * pauses it for tens of milliseconds at a time. Idle groups move at once.
 */
import type { BootNonce, GroupId, NodeId } from "../../../foundation/base/ids.ts";

export const RAMP_MS = 10_000;
const BUSY_ENTRIES_PER_MS = 10 / 1_000;
/** Multiples of the golden ratio are spread evenly over the unit interval, so leaders need not agree on an order. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

interface LogGrowth {
  readonly lastIndex: number;
  readonly atMs: number;
  readonly isBusy: boolean;
}

export class LeadershipRamp {
  readonly #growth = new Map<GroupId, LogGrowth>();
  /** The time when a leadership was first due to move to each process. */
  readonly #ramps = new Map<NodeId, { readonly boot: BootNonce; readonly beganMs: number }>();
  readonly #bootOf: (node: NodeId) => BootNonce | undefined;

  /** `bootOf` returns undefined for a node that is no member. */
  constructor(bootOf: (node: NodeId) => BootNonce | undefined) {
    this.#bootOf = bootOf;
  }

  /** Samples the growth of a group's log. Call it every few seconds for each group that this node leads, and before {@link delays}. */
  observe(group: GroupId, lastIndex: number, nowMs: number): void {
    const before = this.#growth.get(group);
    const isBusy =
      before !== undefined && lastIndex - before.lastIndex > (nowMs - before.atMs) * BUSY_ENTRIES_PER_MS;
    this.#growth.set(group, { lastIndex, atMs: nowMs, isBusy });
  }

  /** Whether a transfer that only improves the balance should wait. `isLoading` says whether `to` is still receiving replicas. */
  delays(group: GroupId, to: NodeId, nowMs: number, isLoading = false): boolean {
    const boot = this.#bootOf(to);
    if (boot === undefined) return false;
    let ramp = this.#ramps.get(to);
    if (ramp?.boot !== boot || isLoading) {
      for (const node of this.#ramps.keys()) if (this.#bootOf(node) === undefined) this.#ramps.delete(node);
      ramp = { boot, beganMs: nowMs };
      this.#ramps.set(to, ramp);
    }
    const dueMs = ramp.beganMs + ((group * GOLDEN_RATIO) % 1) * RAMP_MS;
    return nowMs < dueMs && this.#growth.get(group)?.isBusy === true;
  }
}
