/** Decides whether the groups of a node take part in read leases, and reports the clock faults that they find. */
import type { LeaseClock } from "../raft/leases/lease-host.ts";

/** After a clock fault, the node neither requests nor grants leases for this long. */
const DISTRUST_MS = 10_000;

export class LeasePolicy {
  readonly clock: LeaseClock;
  isEnabled = false;
  clockFaults = 0;
  readonly #isAllowed: () => boolean;
  readonly #warn: (text: string) => void;
  #faultAtMs: number | null = null;

  /** `isAllowed` returns whether the setting is on, and the node is healthy. */
  constructor(clock: LeaseClock, isAllowed: () => boolean = () => false, warn: (text: string) => void = () => {}) {
    this.clock = clock;
    this.#isAllowed = isAllowed;
    this.#warn = warn;
  }

  /** Recomputes {@link isEnabled}. A node that should not lead, because it stops or its disk stalls, should not delay writes either. */
  update(mayLead: boolean): void {
    if (this.#faultAtMs !== null && this.clock.nowMs() - this.#faultAtMs >= DISTRUST_MS) this.#faultAtMs = null;
    this.isEnabled = mayLead && this.#faultAtMs === null && this.#isAllowed();
  }

  onClockFault(fault: string): void {
    if (this.#faultAtMs !== null) return;
    this.#faultAtMs = this.clock.nowMs();
    this.isEnabled = false;
    this.clockFaults++;
    this.#warn(`read leases are suspended on this node for ${DISTRUST_MS / 1_000} s: ${fault}`);
  }
}
