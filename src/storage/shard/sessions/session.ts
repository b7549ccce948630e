/**
 * What a shard remembers about one process of one node: which of its commands were applied, and their
 * answers. A repeated command is answered from here and not applied again.
 * @see Raft dissertation §6.3
 */
import { brokenInvariant } from "../../../foundation/base/assert.ts";
import { type BootNonce, type NodeId, SHARDS_MAX } from "../../../foundation/base/ids.ts";
import { LateResult } from "../../../foundation/base/late-result.ts";
import { type LateReply, type Reply, replyMemoryBytes } from "../reply.ts";

/** The layout version of a session that a stored `relay-session` has marked. Only the keys of its commands are checked. */
export const ANY_SHARD_COUNT = SHARDS_MAX + 1;

/** From `STORED_SINCE.scaledLimits`, a session's window is this much larger, so that one shard takes all outstanding requests of a node. */
export const WINDOW_SCALE = 2;

/** Which command of which session a write is. */
export interface CommandNumber {
  readonly session: number;
  readonly sequence: number;
}

const RING_MIN = 16;
/** The number of smaller replies is limited by the session window. */
const LARGE_REPLY_BYTES_MIN = 1_024;
/** An empty ring larger than this frees its memory. */
const RING_KEPT_MAX = 1_024;

/**
 * The replies from the low water up, in a ring. The reply to sequence s is `s - lowWater` places after the
 * head, and `undefined` if s was not applied yet, because sequences may arrive out of order. Everything below
 * the low water has been acknowledged.
 */
export class Session {
  readonly id: number;
  readonly node: NodeId;
  readonly boot: BootNonce;
  /** Index of the last entry with a command of this session. */
  lastUsedIndex: number;
  /** By which its sender routes; 0: by the shards of the founding. @see split/split-routing.ts */
  layoutVersion = 0;
  /** The caller has the answers to all sequences below this one. Only this class sets it, and it only rises. */
  lowWater = 1;
  #ring: (Reply | LateReply | undefined)[] = new Array(RING_MIN).fill(undefined);
  #head = 0;
  /** Places from the head to the highest applied sequence. All further ones are empty. */
  #span = 0;
  /** Memory of each stored reply that is large, by sequence; null until there is one. */
  #large: Map<number, number> | null = null;
  /** Memory that its large replies take until they are acknowledged. Equal on all replicas. Only this class sets it. */
  largeReplyBytes = 0;

  constructor(id: number, node: NodeId, boot: BootNonce, lastUsedIndex: number) {
    this.id = id;
    this.node = node;
    this.boot = boot;
    this.lastUsedIndex = lastUsedIndex;
  }

  /** The stored reply, one that is still to come, or undefined when `sequence` (at or above the low water) has not arrived yet. */
  replyTo(sequence: number): Reply | LateReply | undefined {
    const offset = sequence - this.lowWater;
    if (offset >= this.#span) return undefined;
    return this.#ring[(this.#head + offset) & (this.#ring.length - 1)];
  }

  /** Stores the reply of a sequence at or above the low water that has none, or one that was still to come. */
  remember(sequence: number, reply: Reply | LateReply): void {
    const offset = sequence - this.lowWater;
    if (offset < 0)
      throw brokenInvariant("no reply is stored below the low water", { sequence, lowWater: this.lowWater });
    if (offset >= this.#ring.length) this.#grow(offset + 1);
    this.#ring[(this.#head + offset) & (this.#ring.length - 1)] = reply;
    if (offset >= this.#span) this.#span = offset + 1;
    if (typeof reply === "string" || Array.isArray(reply))
      this.#countIfLarge(sequence, replyMemoryBytes(reply));
  }

  /** Raises the low water and forgets the replies below it. A value below the current one changes nothing. */
  acknowledge(lowWater: number): void {
    const distance = lowWater - this.lowWater;
    if (distance <= 0) return;
    const dropped = Math.min(distance, this.#span);
    if (this.#large !== null)
      for (let count = 0; count < dropped; count++) this.#discount(this.lowWater + count);
    this.lowWater = lowWater;
    const mask = this.#ring.length - 1;
    for (let count = 0; count < dropped; count++) {
      this.#ring[this.#head] = undefined;
      this.#head = (this.#head + 1) & mask;
    }
    this.#span -= dropped;
    if (this.#span === 0 && this.#ring.length > RING_KEPT_MAX) {
      this.#ring = new Array(RING_MIN).fill(undefined);
      this.#head = 0;
    }
  }

  /** The stored replies, by ascending sequence, without those still to come. */
  *replies(): Generator<readonly [sequence: number, reply: Reply]> {
    for (let offset = 0; offset < this.#span; offset++) {
      const reply = this.#ring[(this.#head + offset) & (this.#ring.length - 1)];
      if (reply !== undefined && !(reply instanceof LateResult)) yield [this.lowWater + offset, reply];
    }
  }

  #countIfLarge(sequence: number, bytes: number): void {
    if (bytes < LARGE_REPLY_BYTES_MIN) return;
    this.#discount(sequence);
    this.#large ??= new Map();
    this.#large.set(sequence, bytes);
    this.largeReplyBytes += bytes;
  }

  #discount(sequence: number): void {
    this.largeReplyBytes -= this.#large?.get(sequence) ?? 0;
    if (this.#large?.delete(sequence) === true && this.#large.size === 0) this.#large = null;
  }

  #grow(needed: number): void {
    let capacity = this.#ring.length;
    while (capacity < needed) capacity *= 2;
    const ring: (Reply | LateReply | undefined)[] = new Array(capacity).fill(undefined);
    for (let offset = 0; offset < this.#span; offset++) {
      ring[offset] = this.#ring[(this.#head + offset) & (this.#ring.length - 1)];
    }
    this.#ring = ring;
    this.#head = 0;
  }
}
