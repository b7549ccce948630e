/**
 * Pings on behalf of other members. An ack is forwarded. If it is late, the member that asked gets a nack,
 * well before its own timeout.
 */
import type { Address } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { PingRequest } from "./messages.ts";
import type { SwimOptions } from "./options.ts";

interface Relay {
  readonly to: Address;
  /** The sequence number of the member that asked. */
  readonly theirs: number;
  readonly target: NodeId;
  readonly nackAtMs: number;
  readonly expiresAtMs: number;
}

/** What to send to the member that asked. */
export interface RelayAnswer {
  readonly to: Address;
  readonly sequence: number;
}

/** A nack is sent after this share of the ping timeout. @see Lifeguard §IV-A */
const NACK_AFTER = 0.8;

/** The ping requests being served, at most `relaysMax`. */
export class Relays {
  readonly #options: SwimOptions;
  /** By our sequence number, oldest first. Timeouts are constant, so this is also the order of deadlines. */
  readonly #waiting = new Map<number, Relay>();
  /** A nack was sent, but an ack would still be forwarded. */
  readonly #late = new Map<number, Relay>();

  constructor(options: SwimOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#waiting.size + this.#late.size;
  }

  /** Returns false if too many are being served. */
  begin(nowMs: number, sequence: number, request: PingRequest, from: Address): boolean {
    if (this.size >= this.#options.relaysMax) return false;
    this.#waiting.set(sequence, {
      to: from,
      theirs: request.sequence,
      target: request.target,
      nackAtMs: nowMs + this.#options.pingTimeoutMs * NACK_AFTER,
      expiresAtMs: nowMs + this.#options.protocolPeriodMs,
    });
    return true;
  }

  /** The ack to forward; null if `sequence` belongs to no relay. */
  acked(sequence: number, member: NodeId): RelayAnswer | null {
    const relay = this.#waiting.get(sequence) ?? this.#late.get(sequence);
    if (relay === undefined || relay.target !== member) return null;
    this.#waiting.delete(sequence);
    this.#late.delete(sequence);
    return { to: relay.to, sequence: relay.theirs };
  }

  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const relay of this.#waiting.values()) {
      nextMs = relay.nackAtMs;
      break;
    }
    for (const relay of this.#late.values()) {
      nextMs = Math.min(nextMs, relay.expiresAtMs);
      break;
    }
    return nextMs;
  }

  /** The nacks that are due. */
  advance(nowMs: number): RelayAnswer[] {
    const nacks: RelayAnswer[] = [];
    for (const [sequence, relay] of this.#waiting) {
      if (relay.nackAtMs > nowMs) break;
      this.#waiting.delete(sequence);
      this.#late.set(sequence, relay);
      nacks.push({ to: relay.to, sequence: relay.theirs });
    }
    for (const [sequence, relay] of this.#late) {
      if (relay.expiresAtMs > nowMs) break;
      this.#late.delete(sequence);
    }
    return nacks;
  }
}
