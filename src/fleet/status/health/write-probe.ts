/** Whether this node's log store can acknowledge a write now. An idle node would not notice a stalled disk, so this tries one. */
import type { Member, StandingView } from "../../../requests/contracts/member.ts";

/** Leaves time to respond to the member that has asked. */
const CONFIRM_MS = 500;
/** Limits the writes that health checks cause. */
const REUSE_MS = 1_000;
const STALLED = "its disk does not confirm writes";

export interface WriteProbeDeps extends Pick<Member, "clock" | "lifecycle"> {
  readonly standing: StandingView;
  readonly membership: { testWrite(): Promise<void> | null };
}

/** Has at most one write in progress. */
export class WriteProbe {
  readonly #node: WriteProbeDeps;
  #result: Promise<string | null> = Promise.resolve(null);
  #validUntilMs = Number.NEGATIVE_INFINITY;

  constructor(node: WriteProbeDeps) {
    this.#node = node;
  }

  /** Why the store cannot acknowledge a write; null if it can. A disk that is only nearly full still can. */
  async obstacle(): Promise<string | null> {
    const { clock, lifecycle, standing, membership } = this.#node;
    if (standing.storeFailure !== null) return "its log store has failed";
    if (standing.diskFull !== null && !standing.takesRemovals) return "its disk is full";
    if (clock.nowMs() < this.#validUntilMs) return this.#result;
    const write = lifecycle.isEnding || standing.diskFull !== null ? null : membership.testWrite();
    if (write === null) return standing.diskStalled ? STALLED : null;
    const startedAtMs = clock.nowMs();
    this.#validUntilMs = Number.POSITIVE_INFINITY;
    this.#result = new Promise((resolve) => {
      const timer = clock.setTimer(CONFIRM_MS, () => resolve(STALLED));
      void write.then(() => {
        timer.cancel();
        this.#validUntilMs = startedAtMs + REUSE_MS;
        resolve(null);
      });
    });
    return this.#result;
  }
}
