/**
 * The outgoing link to one peer: dialled when somebody needs it, kept while it works, dialled again with growing
 * patience when it fails. Never more than one connection at a time.
 */

import { type Address, sameAddress } from "../../foundation/base/address.ts";
import { backoffMs } from "../../foundation/base/backoff.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import type { Channel } from "./channel.ts";
import type { Dial, Dialler } from "./dialler.ts";
import type { LinkContext } from "./frame-stream.ts";
import type { LinkOptions } from "./link-options.ts";

/** A dial that took so long has lost a packet: machines of one region answer within milliseconds. */
const STALE_DIAL_MS = 300;
/** When systems send the first packet of a connection again. */
const REPEATED_AFTER_MS = 1_000;

/** Told when a channel is there, or when an attempt failed; called once. */
export type LinkWaiter = (channel: Channel | null, error: CremaError | null) => void;

export interface PeerLinkEvents {
  /** Set the channel's `onFrame` before returning. */
  onUp(channel: Channel): void;
  /** An established channel is gone; null when a goodbye was said. */
  onDown(channel: Channel, error: Error | null): void;
}

/**
 * idle: nobody asked since the last attempt. waiting: until the backoff is over. The others speak for themselves.
 */
type LinkState =
  | { readonly type: "idle" }
  | { readonly type: "dialling"; readonly dial: Dial; readonly sinceMs: number }
  | { readonly type: "up"; readonly channel: Channel; readonly sinceMs: number }
  | { readonly type: "waiting"; readonly timer: Timer; readonly error: CremaError };

export class PeerLink {
  readonly node: NodeId;
  readonly #context: LinkContext;
  readonly #random: Random;
  readonly #dialler: Dialler;
  readonly #events: PeerLinkEvents;
  #address: Address;
  #state: LinkState = { type: "idle" };
  /** Failures in a row. */
  #failures = 0;
  /** Since when no direct connection comes about, in monotonic milliseconds; null: one did, or nobody tried. */
  #blockedSinceMs: number | null = null;
  /** Somebody asked while the link was waiting. */
  #wanted = false;
  #waiters: LinkWaiter[] = [];
  #closed = false;

  constructor(
    node: NodeId,
    address: Address,
    context: LinkContext,
    random: Random,
    dialler: Dialler,
    events: PeerLinkEvents,
  ) {
    this.node = node;
    this.#address = address;
    this.#context = context;
    this.#random = random;
    this.#dialler = dialler;
    this.#events = events;
  }

  get address(): Address {
    return this.#address;
  }

  get blockedSinceMs(): number | null {
    return this.#blockedSinceMs;
  }

  /** The channel; null while there is none, and then it is asked for. */
  channel(): Channel | null {
    if (this.#state.type === "up" && this.#state.channel.isOpen) return this.#state.channel;
    this.#want();
    return null;
  }

  /** The established channel, without asking for one. */
  get established(): Channel | null {
    return this.#state.type === "up" ? this.#state.channel : null;
  }

  /**
   * Calls `waiter` at once when the link is up, or is known to be down until the backoff is over; otherwise when the
   * dial that is under way ends.
   */
  whenUp(waiter: LinkWaiter): void {
    const channel = this.channel();
    if (channel !== null) waiter(channel, null);
    else if (this.#state.type === "waiting") waiter(null, this.#state.error);
    else this.#waiters.push(waiter);
  }

  /** The peer moved. An established link is kept; an attempt at the old address is not. */
  move(address: Address): void {
    if (sameAddress(address, this.#address)) return;
    this.#address = address;
    this.#failures = 0;
    this.#blockedSinceMs = null;
    if (this.#state.type === "dialling") {
      this.#state.dial.cancel();
      this.#dial();
    } else if (this.#state.type === "waiting") {
      this.#state.timer.cancel();
      this.#dial();
    }
  }

  /**
   * The peer has dialled us, or gossip has heard it: it lives and there is a way, so whoever waits for it need not be patient any
   * more. A dial that began long ago was begun when there was none, and would wait for the next time the network repeats its packet.
   */
  heard(): void {
    const state = this.#state;
    if (state.type === "waiting") {
      state.timer.cancel();
      this.#state = { type: "idle" };
      if (this.#wanted && !this.#closed) this.#dial();
    } else if (
      state.type === "dialling" &&
      !state.dial.isRelayed &&
      this.#context.clock.nowMs() - state.sinceMs >= STALE_DIAL_MS
    ) {
      state.dial.cancel();
      this.#dial();
    }
  }

  /**
   * Somebody cannot wait until patience is over. Where a dial has found no connection for so long that the network would repeat its
   * packet, too, it begins anew; one that waits for an answer goes on.
   */
  redial(): void {
    const state = this.#state;
    if (state.type === "waiting") {
      state.timer.cancel();
      this.#dial();
    } else if (state.type === "dialling" && !state.dial.isUnanswered && !state.dial.isRelayed) {
      if (this.#context.clock.nowMs() - state.sinceMs < REPEATED_AFTER_MS) return;
      state.dial.cancel();
      this.#dial();
      const reason = `node ${this.node} did not respond within ${REPEATED_AFTER_MS} ms`;
      this.#answer(null, new CremaError("CREMA_UNREACHABLE", reason, { retryable: true }));
    }
  }

  /** The path to the peer has changed: replaces the connection, or the attempt at one. */
  reconnect(): void {
    const state = this.#state;
    this.#failures = 0;
    if (state.type === "up") {
      this.#wanted = true;
      state.channel.close();
      return;
    }
    if (state.type === "dialling") state.dial.cancel();
    if (state.type === "waiting") state.timer.cancel();
    this.#dial();
  }

  /** Says goodbye and never dials again. */
  close(): void {
    this.#closed = true;
    const state = this.#state;
    this.#state = { type: "idle" };
    if (state.type === "dialling") state.dial.cancel();
    if (state.type === "waiting") state.timer.cancel();
    if (state.type === "up") state.channel.close();
    this.#answer(null, new CremaError("CREMA_UNREACHABLE", `node ${this.node} is no longer a peer`));
  }

  #want(): void {
    if (this.#state.type === "idle" && !this.#closed) this.#dial();
    else this.#wanted = true;
  }

  #dial(): void {
    this.#wanted = false;
    const target = { to: this.#address, purpose: this.#context.purpose, expected: this.node } as const;
    const dial = this.#dialler.dial(target, (channel, error) => {
      // Whoever answers at all, if only to refuse, can be reached.
      const hasAnswered = channel !== null || !(error?.cause instanceof Error);
      if (hasAnswered && !dial.isRelayed) this.#blockedSinceMs = null;
      else this.#blockedSinceMs ??= this.#context.clock.nowMs();
      if (channel !== null) this.#up(channel);
      else this.#retryLater(error);
    });
    this.#state = { type: "dialling", dial, sinceMs: this.#context.clock.nowMs() };
  }

  #up(channel: Channel): void {
    this.#state = { type: "up", channel, sinceMs: this.#context.clock.nowMs() };
    channel.onClose = (error) => this.#down(channel, error);
    this.#events.onUp(channel);
    this.#answer(channel, null);
  }

  #down(channel: Channel, error: Error | null): void {
    const state = this.#state;
    if (state.type === "up" && state.channel === channel) {
      if (this.#context.clock.nowMs() - state.sinceMs >= this.#context.options.backoffMaxMs)
        this.#failures = 0;
      this.#wanted ||= error !== null;
      this.#retryLater(
        new CremaError(
          "CREMA_UNREACHABLE",
          `the link to ${this.node} closed: ${error?.message ?? "closed by the peer"}`,
          {
            retryable: true,
            cause: error ?? undefined,
          },
        ),
      );
    }
    this.#events.onDown(channel, error);
  }

  #retryLater(error: CremaError | null): void {
    const reason = error ?? new CremaError("CREMA_UNREACHABLE", `node ${this.node} is unreachable`);
    const delayMs = redialDelayMs(this.#context.options, this.#failures, this.#random);
    const timer = this.#context.clock.setTimer(delayMs, () => {
      this.#state = { type: "idle" };
      if (this.#wanted) this.#dial();
    });
    this.#failures++;
    this.#state = { type: "waiting", timer, error: reason };
    this.#answer(null, reason);
  }

  #answer(channel: Channel | null, error: CremaError | null): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter(channel, error);
  }
}

/** Returns the pause before dialling again after `failures` attempts: exponential, and drawn from the upper half. */
export function redialDelayMs(options: LinkOptions, failures: number, random: Random): number {
  const ceilingMs = backoffMs({ firstMs: options.backoffMinMs, maxMs: options.backoffMaxMs }, failures);
  return ceilingMs * (0.5 + random.nextFloat() / 2);
}
