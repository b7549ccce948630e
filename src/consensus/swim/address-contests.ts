/**
 * Settles contested addresses: gossip says that a new member listens where another one is known. The address
 * is pinged for the new member, and the claim waits for the answer.
 */
import { sameAddress } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { AliveClaim } from "./messages.ts";

interface Contest {
  readonly claim: AliveClaim;
  readonly untilMs: number;
}

/** Contests at a time. Further claims are dropped; gossip or the next state exchange repeats them. */
const CONTESTS_MAX = 32;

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
