/** Answers pings, pings on behalf of others, and passes acks and nacks to whoever waits for them. */
import { type Address, sameAddress } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { SwimCounters } from "./counters.ts";
import type { MemberTable } from "./member-table.ts";
import type { Ack, AliveClaim, Ping, PingRequest, SwimMessage } from "./messages.ts";
import type { SwimOptions } from "./options.ts";
import type { Prober } from "./prober.ts";
import { Relays } from "./relays.ts";
import type { Self } from "./self.ts";
import type { Sequences } from "./sequences.ts";

export interface ResponderParts {
  readonly options: SwimOptions;
  readonly self: Self;
  readonly table: MemberTable;
  readonly prober: Prober;
  readonly sequences: Sequences;
  readonly counters: SwimCounters;
  readonly send: (to: Address, messages: SwimMessage[]) => void;
  /** The member whose address was contested answered there. */
  readonly proved: (nowMs: number, claim: AliveClaim) => void;
}

export class Responder {
  readonly #parts: ResponderParts;
  readonly #relays: Relays;
  readonly #contests: AddressContests;

  constructor(parts: ResponderParts) {
    this.#parts = parts;
    this.#relays = new Relays(parts.options);
    this.#contests = new AddressContests(parts.options.protocolPeriodMs);
  }

  nextDeadlineMs(): number {
    return this.#relays.nextDeadlineMs();
  }

  /** Sends the nacks that are due. */
  advance(nowMs: number): void {
    for (const { to, sequence } of this.#relays.advance(nowMs)) {
      this.#parts.send(to, [{ type: "nack", sequence }]);
    }
  }

  /**
   * Answers with an ack. If the ping was meant for an earlier process at this address, it answers with our
   * own id instead.
   */
  ping(nowMs: number, ping: Ping, sender: NodeId, from: Address): void {
    const { self, send } = this.#parts;
    if (ping.target !== self.id) {
      if (!self.leaving) send(from, [self.claim]);
      return;
    }
    const messages: SwimMessage[] = [{ type: "ack", sequence: ping.sequence, member: self.id }];
    const verdict = this.#verdictOn(nowMs, sender);
    if (verdict !== null) messages.unshift(verdict);
    send(from, messages);
  }

  pingRequest(nowMs: number, request: PingRequest, from: Address): void {
    const { sequences, counters, send } = this.#parts;
    const sequence = sequences.next();
    if (!this.#relays.begin(nowMs, sequence, request, from)) {
      counters.relaysRefused++;
      return;
    }
    send(request.address, [{ type: "ping", sequence, target: request.target }]);
  }

  ack(nowMs: number, ack: Ack, sender: NodeId): void {
    const { prober, send, proved } = this.#parts;
    if (prober.acked(ack.sequence, ack.member, sender)) return;
    const forward = this.#relays.acked(ack.sequence, ack.member);
    if (forward !== null) {
      send(forward.to, [{ type: "ack", sequence: forward.sequence, member: ack.member }]);
      return;
    }
    const claim = this.#contests.answered(nowMs, ack.sequence, sender);
    if (claim !== null) proved(nowMs, claim);
    // Late, but it came.
    else if (sender === ack.member) prober.answeredLate(sender);
  }

  /** Pings the address of `claim` to find out whether its member is there; `proved` is called if it is. */
  contest(nowMs: number, claim: AliveClaim): void {
    const sequence = this.#parts.sequences.next();
    if (!this.#contests.open(nowMs, sequence, claim)) return;
    this.#parts.send(claim.meta.address, [{ type: "ping", sequence, target: claim.meta.id }]);
  }

  /** What we believe about a member that evidently lives, so that it can refute it. */
  #verdictOn(nowMs: number, id: NodeId): SwimMessage | null {
    const member = this.#parts.table.get(id);
    if (member === undefined) {
      const buriedAt = this.#parts.table.buriedAt(nowMs, id);
      return buriedAt < 0 ? null : { type: "left", member: id, incarnation: buriedAt };
    }
    const { state, incarnation } = member;
    const accuser = this.#parts.self.id;
    if (state === "suspect") return { type: "suspect", member: id, incarnation, accuser };
    if (state === "dead") return { type: "dead", member: id, incarnation, accuser, reason: "unreachable" };
    return state === "left" ? { type: "left", member: id, incarnation } : null;
  }
}

interface Contest {
  readonly claim: AliveClaim;
  readonly untilMs: number;
}

/** Contests at a time. Further claims are dropped; gossip or the next state exchange repeats them. */
const CONTESTS_MAX = 32;

/**
 * Settles contested addresses: gossip says that a new member listens where another one is known. The address
 * is pinged for the new member, and the claim waits for the answer.
 */
export class AddressContests {
  readonly #patienceMs: number;
  /** By the sequence of the ping, oldest first. */
  readonly #open = new Map<number, Contest>();

  constructor(patienceMs: number) {
    this.#patienceMs = patienceMs;
  }

  /**
   * Whether a ping should go out for `claim`. False if its address is being pinged already, or too many are.
   */
  open(nowMs: number, sequence: number, claim: AliveClaim): boolean {
    for (const [opened, contest] of this.#open) {
      if (contest.untilMs <= nowMs) this.#open.delete(opened);
      else if (sameAddress(contest.claim.meta.address, claim.meta.address)) return false;
    }
    if (this.#open.size >= CONTESTS_MAX) return false;
    this.#open.set(sequence, { claim, untilMs: nowMs + this.#patienceMs });
    return true;
  }

  /** The claim that `speaker` proved by answering, or null. */
  answered(nowMs: number, sequence: number, speaker: NodeId): AliveClaim | null {
    const contest = this.#open.get(sequence);
    if (contest === undefined || contest.claim.meta.id !== speaker || contest.untilMs <= nowMs) return null;
    this.#open.delete(sequence);
    return contest.claim;
  }
}
