/** Decides whether the groups of a node take part in read leases, and reports the clock faults that they find. */
import type { LeaseClock } from "../raft/leases/lease-host.ts";

/** After a clock fault, the node neither requests nor grants leases for this long. */
const DISTRUST_MS = 10_000;

export interface LeaseNode {
  /** Whether the setting is on, and the cluster version allows it. */
  isConfigured(): boolean;
  isSlow(): boolean;
  warn(text: string): void;
}

const WITHOUT_LEASES: LeaseNode = Object.freeze({
  isConfigured: () => false,
  isSlow: () => false,
  warn() {},
});

export class LeasePolicy {
  readonly clock: LeaseClock;
  isEnabled = false;
  clockFaults = 0;
  readonly #node: LeaseNode;
  #faultAtMs: number | null = null;

  constructor(clock: LeaseClock, node: LeaseNode = WITHOUT_LEASES) {
    this.clock = clock;
    this.#node = node;
  }

  get isConfigured(): boolean {
    return this.#node.isConfigured();
  }

  /** Recomputes {@link isEnabled}. A node that should not lead, because it stops or its disk stalls, should not delay writes either. */
  update(mayLead: boolean): void {
    if (this.#faultAtMs !== null && this.clock.nowMs() - this.#faultAtMs >= DISTRUST_MS)
      this.#faultAtMs = null;
    this.isEnabled = mayLead && this.#faultAtMs === null && this.isConfigured && !this.#node.isSlow();
  }

  onClockFault(fault: string): void {
    if (this.#faultAtMs !== null) return;
    this.#faultAtMs = this.clock.nowMs();
    this.isEnabled = false;
    this.clockFaults++;
    this.#node.warn(`read leases are suspended on this node for ${DISTRUST_MS / 1_000} s: ${fault}`);
  }
}
