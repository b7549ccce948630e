/**
 * Slows the publishers on one port to the pace at which their messages are delivered. A `PUBLISH` is a short request, but costs a hundred
 * times that with a hundred subscribers. Without a limit, the turns of this node would grow long and its links would fill with messages,
 * and every other request needs several turns and both directions of a link.
 * @see docs/decisions/0081-overload.md
 */
import type { Clock } from "../../foundation/ports/clock.ts";
import type { PubSubApi } from "./pubsub-api.ts";

/** The deliveries that the publishers may cause in one turn of the event loop, on all nodes. Each takes about a microsecond. */
const DELIVERIES_MAX = 40_000;
/** A turn has room for this many messages, however many subscribers they have. They share one write to each subscriber's socket. */
const MESSAGES_MIN = 64;

export interface Publisher {
  /** Tries to start the next request again. */
  advance(): void;
}

export class PublisherTurns {
  readonly #clock: Pick<Clock, "defer">;
  readonly #messages: Pick<PubSubApi, "awaitsOthers">;
  /** The publishers that wait, oldest first. */
  readonly #waiting = new Set<Publisher>();
  #deliveriesLeft = DELIVERIES_MAX;
  /** Whether all publishers wait, for the next turn or for another node. */
  #isPaused = false;
  readonly #resumeSoon = (): void => this.#clock.defer(() => this.#resume());

  constructor(clock: Pick<Clock, "defer">, messages: Pick<PubSubApi, "awaitsOthers">) {
    this.#clock = clock;
    this.#messages = messages;
  }

  /** Returns whether `publisher` must wait with its message. If so, it is advanced later. */
  holdsBack(publisher: Publisher): boolean {
    if (this.#isPaused) this.#waiting.add(publisher);
    return this.#isPaused;
  }

  /** Counts a message that was published to this many subscribers. */
  published(subscribers: number): void {
    if (this.#isPaused || subscribers === 0) return;
    this.#deliveriesLeft -= Math.min(subscribers, DELIVERIES_MAX / MESSAGES_MIN);
    const awaitsOthers = this.#messages.awaitsOthers(this.#resumeSoon);
    this.#isPaused = awaitsOthers || this.#deliveriesLeft <= 0;
    if (this.#isPaused && !awaitsOthers) this.#resumeSoon();
  }

  #resume(): void {
    this.#isPaused = false;
    this.#deliveriesLeft = DELIVERIES_MAX;
    for (const publisher of this.#waiting) {
      this.#waiting.delete(publisher);
      publisher.advance();
      if (this.#isPaused) return;
    }
  }
}
