/** Measures the three delays that a node would add to requests as their leader: event loop, disk, and links to its co-replicas. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import { DelayHistory, type Horizon } from "./delay-history.ts";
import { type Delays, lowerMedian } from "./slow-verdict.ts";

const LATEST_STALL: Horizon = Object.freeze({
  statistic: "longestMs",
  periods: 4,
  occurrences: 1,
  floorMs: 100,
});

export class DelayMeter {
  readonly #eventLoop = new DelayHistory();
  readonly #disk = new DelayHistory();
  #links = new Map<NodeId, DelayHistory>();

  timerFired(lateMs: number): void {
    this.#eventLoop.add(lateMs);
  }

  writeConfirmed(tookMs: number): void {
    this.#disk.add(tookMs);
  }

  pongReceived(peer: NodeId, roundTripMs: number): void {
    this.#links.get(peer)?.add(roundTripMs);
  }

  /** Ends a period. From now on the links to `peers` are measured. */
  endPeriod(periodMs: number, peers: readonly NodeId[]): void {
    this.#links = new Map(peers.map((peer) => [peer, this.#links.get(peer) ?? new DelayHistory()]));
    for (const history of [this.#eventLoop, this.#disk, ...this.#links.values()]) history.endPeriod(periodMs);
  }

  /** The longest recent stall of this process. */
  get stallMs(): number {
    return this.#eventLoop.recurringMs(LATEST_STALL, 1) ?? 0;
  }

  /**
   * Returns the delays from which this node decides whether it is slow. A delay of the disk or link does not count if a stall of
   * this process explains it.
   */
  present(horizon: Horizon): Delays {
    const { stallMs } = this;
    const explainedMs = stallMs < LATEST_STALL.floorMs ? 0 : 2 * stallMs;
    return this.#delays((history) => {
      const delayMs = history.presentMs(horizon);
      return history === this.#eventLoop || delayMs > explainedMs ? delayMs : 0;
    });
  }

  /**
   * Returns the delays with which peers compare their own. The link delay is at least half of this node's longest stall, because
   * a peer's ping waits that long here on average, and the peer must not blame its own link for it.
   */
  compared(horizon: Horizon): Delays {
    const delays = this.#delays((history) => history.comparedMs(horizon));
    const stallMs = this.#eventLoop.comparedMs({ ...horizon, statistic: "longestMs" }) ?? 0;
    return { ...delays, link: delays.link === null ? null : Math.max(delays.link, stallMs / 2) };
  }

  /** Returns the delays that recur within the horizon, whether or not they have ended. */
  recurring(horizon: Horizon): Delays {
    return this.#delays((history) => history.recurringMs(horizon, horizon.occurrences));
  }

  /**
   * Reads one delay for each cause. A leader needs only its nearest majority, so the link delay is the lower median over the
   * peers: one slow peer does not raise it.
   */
  #delays(read: (history: DelayHistory) => number | null): Delays {
    const links = [...this.#links.values()].map(read);
    return {
      "event-loop": read(this.#eventLoop),
      disk: read(this.#disk),
      link: links.every((link) => link === null) ? null : lowerMedian(links.map((link) => link ?? 0)),
    };
  }
}
