/**
 * Spreads news. There are two queues: claims about members, and broadcasts, which keep a quarter of each
 * packet. Both are added to every packet. While there is news, it also goes to a few random members each
 * gossip interval.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { BroadcastQueue, retransmitLimit } from "./broadcast-queue.ts";
import type { Member } from "./member.ts";
import type { MemberTable } from "./member-table.ts";
import { messageBytes } from "./message-size.ts";
import type { Claim, Rumour, SwimMessage } from "./messages.ts";
import type { SwimOptions } from "./options.ts";

/** At most this many recently dead members are remembered and still get gossip. */
const RECENTLY_DEAD_MAX = 256;
/**
 * The share of a packet's free bytes that broadcasts keep while there are claims to send. After a thousand
 * joins claims would otherwise fill all packets for minutes, mostly with repetition.
 */
const RUMOURS_SHARE = 1 / 4;

export class NewsSpreader {
  readonly #options: SwimOptions;
  readonly #table: MemberTable;
  readonly #random: Random;
  readonly #claims: BroadcastQueue;
  readonly #rumours: BroadcastQueue;
  /** Oldest death first. */
  #recentlyDead: { readonly id: NodeId; readonly untilMs: number }[] = [];
  #nextAtMs: number;

  constructor(options: SwimOptions, table: MemberTable, random: Random, nowMs: number) {
    this.#options = options;
    this.#table = table;
    this.#random = random;
    // One claim per member, this one included.
    this.#claims = new BroadcastQueue(options.membersMax + 1);
    this.#rumours = new BroadcastQueue(options.rumourKeysMax);
    this.#nextAtMs = nowMs;
  }

  /** Broadcasts that are still to be sent at least once more. */
  get pending(): number {
    return this.#claims.size + this.#rumours.size;
  }

  /** Whether a claim about `id` is still to be sent. */
  isSpreading(id: NodeId): boolean {
    return this.#claims.has(id);
  }

  /** Replaces the claim about the same member. */
  spread(claim: Claim): void {
    this.#claims.enqueue(claim.type === "alive" ? claim.meta.id : claim.member, claim, messageBytes(claim));
  }

  spreadRumour(rumour: Rumour): void {
    this.#rumours.enqueue(rumour.key, rumour, messageBytes(rumour));
  }

  /** `id` was declared dead. Gossip continues to reach it for a while, in case that is wrong. */
  mourn(nowMs: number, id: NodeId): void {
    if (this.#recentlyDead.length >= RECENTLY_DEAD_MAX) this.#recentlyDead.shift();
    this.#recentlyDead.push({ id, untilMs: nowMs + this.#options.gossipToDeadMs });
  }

  /** Adds to `messages` what fits into `bytesFree`. */
  fill(messages: SwimMessage[], bytesFree: number): void {
    if (this.pending === 0) return;
    const limit = retransmitLimit(this.#options.retransmitMult, this.#table.livingCount + 1);
    const kept = Math.min(Math.floor(bytesFree * RUMOURS_SHARE), this.#rumours.bytes);
    const left = this.#claims.fill(messages, bytesFree - kept, limit);
    this.#rumours.fill(messages, kept + left, limit);
  }

  /** When the next round is due; never while there is no news, or nobody to tell. */
  nextDeadlineMs(): number {
    const idle = this.pending === 0 || (this.#table.livingCount === 0 && this.#recentlyDead.length === 0);
    return idle ? Number.POSITIVE_INFINITY : this.#nextAtMs;
  }

  /** The members to gossip to in the round that is due now; none if no round is due. */
  round(nowMs: number): Member[] {
    if (nowMs < this.nextDeadlineMs()) return [];
    this.#nextAtMs = nowMs + this.#options.gossipIntervalMs;
    const targets = this.#table.sampleLiving(this.#random, this.#options.gossipNodes);
    const mourned = this.#recentlyDeadMember(nowMs);
    if (mourned !== undefined) targets.push(mourned);
    return targets;
  }

  #recentlyDeadMember(nowMs: number): Member | undefined {
    const expired = this.#recentlyDead.findIndex((entry) => entry.untilMs > nowMs);
    if (expired !== 0) this.#recentlyDead = expired < 0 ? [] : this.#recentlyDead.slice(expired);
    if (this.#recentlyDead.length === 0) return undefined;
    const entry = this.#recentlyDead[this.#random.nextBelow(this.#recentlyDead.length)];
    const member = entry === undefined ? undefined : this.#table.get(entry.id);
    return member?.state === "dead" ? member : undefined;
  }
}
