/**
 * Anti-entropy: each replica compares itself with every other one now and then, and whenever one comes or comes back, and fetches what it lacks. The other
 * one does the same, so a repair goes one way only, and a lost one is made up for by the next. Who did not answer is asked again soon; and so is everybody
 * when something was missed, for that may have come by a detour.
 */

import { backoffMs, RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Timer } from "../../foundation/ports/clock.ts";
import { Fetching } from "./fetching.ts";
import { HandOff } from "./hand-off.ts";
import { ASK_SURVEY, type Survey } from "./questions.ts";
import type { RepairParts } from "./repair-parts.ts";

/** So long it takes at most, from when they reach each other, until all replicas are equal. */
export const REPAIR_INTERVAL_MS = 5_000;
/** So long they do not compare themselves when nothing happens. */
const REST_MS = 0.9 * REPAIR_INTERVAL_MS;
/** What was written so shortly before is still on its way, and is no difference yet. */
const ON_ITS_WAY_MS = 1_000;
/** After this everybody is compared with once more, when something was missed; then after twice that, up to {@link RETRY_MS.outage}. */
const FOLLOW_UP_MS = 250;

export class Repair {
  readonly #parts: RepairParts;
  readonly #fetching: Fetching;
  readonly #handOff: HandOff;
  readonly #onSurvey: (peer: NodeId, survey: Survey) => void;
  /** Being compared with. */
  readonly #running = new Map<NodeId, Promise<boolean>>();
  /** To be compared with once more when that is over. */
  readonly #again = new Set<NodeId>();
  /** Did not answer the last time. */
  readonly #silent = new Set<NodeId>();
  readonly counters = { rounds: 0, roundsFailed: 0 };
  #timer: Timer | null = null;
  /** The next look, if that is before the timer is over. */
  #soon: { readonly timer: Timer; readonly atMs: number } | null = null;
  /** Everybody is to be asked soon. */
  #isBehind = false;
  /** Something is here that belongs elsewhere. */
  #isLeft = false;
  /** How often everybody was asked soon in this interval. */
  #followUps = 0;
  #changes = 0;
  /** `Replica.unverified` when the comparisons that count began. */
  #unverified = 0;
  #isSweeping = false;
  #closed = false;

  /** `onSurvey` is called with each survey that a peer returns. */
  constructor(parts: RepairParts, onSurvey: (peer: NodeId, survey: Survey) => void) {
    this.#onSurvey = onSurvey;
    this.#parts = parts;
    this.#fetching = new Fetching(parts);
    this.#handOff = new HandOff(parts);
  }

  /** Records that were missed, and fetched later. */
  get fetched(): number {
    return this.#fetching.fetched;
  }

  /** There is something to compare. Idempotent. */
  start(): void {
    if (this.#timer !== null || this.#closed) return;
    this.#timer = this.#parts.node.clock.setTimer(REST_MS, () => {
      this.#timer = null;
      this.#followUps = 0;
      void this.now();
      this.start();
    });
  }

  /** Something may be missing here, or be in the wrong place: this replica is compared with all others soon. */
  suspect(): void {
    this.#isBehind = true;
    this.#lookAfter(backoffMs({ firstMs: FOLLOW_UP_MS, maxMs: RETRY_MS.outage }, this.#followUps));
  }

  /** Something was written here that belongs elsewhere: whoever holds that has been told, and is asked soon whether it has arrived. */
  misplaced(): void {
    if (this.#isLeft) return;
    this.#isLeft = true;
    this.#lookAfter(RETRY_MS.outage);
  }

  /** Compares this replica with all others; resolves to how many of them have answered. */
  async now(): Promise<number> {
    const { replica, past, node, neighbourhood } = this.#parts;
    const wallMs = node.clock.wallMs();
    for (const collection of replica.collections.values()) {
      collection.own(neighbourhood.ownersOf(collection.settings));
      if (node.knowsMembers()) collection.ripen(neighbourhood.living);
    }
    this.age();
    if (node.knowsMembers()) {
      const floorMs = past.floorMs(replica.clock.read(wallMs), replica.tombstonesKeptMs, node.clock.nowMs());
      this.#purge(floorMs, neighbourhood.living.length === 0);
    }
    void this.#handOver();
    const done = await Promise.all(neighbourhood.others.map((peer) => this.#compare(peer, ON_ITS_WAY_MS)));
    return done.filter(Boolean).length;
  }

  /** Removes what has ended by now. */
  age(): void {
    const { replica, node } = this.#parts;
    replica.age(node.clock.wallMs());
    if (!this.#isSweeping) this.#sweep();
  }

  /** Takes from `peer` all that is missing here. Resolves to whether it has answered. */
  fetchFrom(peer: NodeId): Promise<boolean> {
    if (this.#running.has(peer)) this.#again.add(peer);
    return this.#compare(peer, 0);
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#soon?.timer.cancel();
  }

  /** Takes from `peer` what is missing here, without what was written in the last `youngMs`. */
  #compare(peer: NodeId, youngMs: number): Promise<boolean> {
    if (this.#closed) return Promise.resolve(false);
    const running = this.#running.get(peer);
    if (running !== undefined) return running;
    const fetch = this.#fetch(peer, youngMs).then((done) => {
      this.counters[done ? "rounds" : "roundsFailed"]++;
      this.#running.delete(peer);
      this.#follow(peer, done);
      return this.#again.delete(peer) ? this.#compare(peer, 0) : done;
    });
    this.#running.set(peer, fetch);
    // Its link may be down.
    this.#lookAfter(RETRY_MS.outage);
    return fetch;
  }

  /** What comes after a comparison with `peer`. */
  #follow(peer: NodeId, done: boolean): void {
    const { changes } = this.#fetching;
    const isBack = done && this.#silent.delete(peer);
    if (!done) this.#silent.add(peer);
    if (isBack || changes > this.#changes) this.suspect();
    else if (!done) this.#lookAfter(RETRY_MS.outage);
    this.#changes = changes;
  }

  #lookAfter(delayMs: number): void {
    const { clock } = this.#parts.node;
    const atMs = clock.nowMs() + delayMs;
    if (this.#closed || (this.#soon !== null && this.#soon.atMs <= atMs)) return;
    this.#soon?.timer.cancel();
    this.#soon = { atMs, timer: clock.setTimer(delayMs, () => this.#look()) };
  }

  #look(): void {
    const { node, neighbourhood } = this.#parts;
    this.#soon = null;
    const { living, others } = neighbourhood;
    for (const peer of this.#silent) if (!others.includes(peer)) this.#silent.delete(peer);
    // Who is held for dead says itself when it is back.
    for (const peer of living) {
      if (!this.#running.has(peer) && !this.#silent.has(peer)) continue;
      node.redial(peer);
      void this.#compare(peer, 0);
    }
    if (this.#running.size > 0) this.#lookAfter(RETRY_MS.outage);
    if (!this.#isBehind) {
      // As long as somebody does not answer there is no use in trying again.
      if (this.#isLeft && !living.some((peer) => this.#silent.has(peer))) void this.#handOver();
      return;
    }
    this.#isBehind = false;
    this.#followUps++;
    void this.now();
  }

  async #handOver(): Promise<void> {
    this.#isLeft = false;
    const checkedMs = this.#checkedMs();
    const outcome = await this.#handOff.run();
    // Comparisons cover the branches that are owned here, and the hand-off covers the others.
    if (outcome === "done") this.#parts.replica.synced(Math.min(checkedMs, this.#checkedMs()));
    if (outcome !== "unfinished") return;
    this.#isLeft = true;
    this.#lookAfter(RETRY_MS.outage);
  }

  /** The time before which all deletions have been applied to the branches that this replica owns; 0 if unknown. */
  #checkedMs(): number {
    const { replica, past, node } = this.#parts;
    if (replica.unverified !== this.#unverified) past.reset();
    this.#unverified = replica.unverified;
    if (!node.knowsMembers() || [...replica.collections.values()].some(({ isRipe }) => !isRipe)) return 0;
    return past.hasAllMs(replica.clock.read(node.clock.wallMs()));
  }

  #purge(floorMs: number, isAlone = false): void {
    this.#parts.replica.purge(floorMs, isAlone);
    if (!this.#isSweeping) this.#sweep();
  }

  /** A part in each turn of the event loop. */
  #sweep(): void {
    this.#isSweeping = !this.#closed && this.#parts.replica.sweep();
    if (this.#isSweeping) this.#parts.node.clock.setTimer(0, () => this.#sweep());
  }

  /** False: no answer came, and the next round goes on from there. */
  async #fetch(peer: NodeId, youngMs: number): Promise<boolean> {
    const { exchanges, replica, past, node } = this.#parts;
    const clockMs = replica.clock.read(node.clock.wallMs());
    const hasAllMs = past.hasAllMs(clockMs);
    const { unverified } = replica;
    const survey = await exchanges.ask(peer, ASK_SURVEY, { hasAllMs, clockMs });
    if (survey === null) return false;
    replica.checkFloor(survey.clockMs);
    this.#onSurvey(peer, survey);
    past.claimed(peer, survey.hasAllMs);
    const untilMs = survey.clockMs - youngMs;
    if (!(await this.#fetching.fetch(peer, survey, youngMs === 0 ? Number.MAX_SAFE_INTEGER : untilMs)))
      return false;
    if (replica.unverified === unverified) past.taken(peer, untilMs);
    // What the other one has purged is purged here, too: all that was older has just been compared.
    this.#purge(survey.floorMs);
    return true;
  }
}
