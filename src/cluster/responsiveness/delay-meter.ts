/** Measures the three delays that a node would add to requests as their leader: event loop, disk, and links to its co-replicas. */
import type { NodeId } from "../../base/ids.ts";
import { DelayHistory, type Horizon } from "./delay-history.ts";
import { type Delays, lowerMedian } from "./slow-verdict.ts";

export class DelayMeter {
  readonly #eventLoop = new DelayHistory();
  readonly #disk = new DelayHistory();
  #links = new Map<NodeId, DelayHistory>();

  /** A timer of `intervalMs` has fired `lateMs` late. The mean includes the timers that would have been due meanwhile. */
  timerFired(intervalMs: number, lateMs: number): void {
    this.#eventLoop.add(lateMs, lateMs / 2, intervalMs + lateMs);
  }

  /** Writes are timed one after the other, so a slow one stands for more requests than a fast one. */
  writeConfirmed(tookMs: number): void {
    this.#disk.add(tookMs, tookMs, tookMs);
  }

  pongReceived(peer: NodeId, roundTripMs: number): void {
    this.#links.get(peer)?.add(roundTripMs);
  }

  /** Ends a period. From now on the links to `peers` are measured. */
  endPeriod(peers: readonly NodeId[]): void {
    this.#links = new Map(peers.map((peer) => [peer, this.#links.get(peer) ?? new DelayHistory()]));
    for (const history of [this.#eventLoop, this.#disk, ...this.#links.values()]) history.endPeriod();
  }

  /** Whether the last period had a delay that may make this node slow. */
  hasNewDelay(horizon: Horizon): boolean {
    const histories = [this.#eventLoop, this.#disk, ...this.#links.values()];
    return histories.some((history) => history.latestMs(horizon) >= horizon.floorMs);
  }

  /**
   * The delays that occurred in at least `occurrences` periods. A leader needs only its nearest majority, so the link delay is the
   * lower median over the peers: one slow peer does not raise it.
   */
  delays(horizon: Horizon, occurrences: number): Delays {
    const links = [...this.#links.values()].map((link) => link.recurringMs(horizon, occurrences));
    return {
      "event-loop": this.#eventLoop.recurringMs(horizon, occurrences),
      disk: this.#disk.recurringMs(horizon, occurrences),
      link: links.every((link) => link === null) ? null : lowerMedian(links.map((link) => link ?? 0)),
    };
  }
}
