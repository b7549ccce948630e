/** A small {@link SwimFleet} that records its events and exchanges, with the questions that tests of the protocol ask. */
import type { Address } from "../../../src/foundation/base/address.ts";
import type { SwimPacket } from "../../../src/network/swim/messages.ts";
import type { SwimEvent } from "../../../src/network/swim/output.ts";
import type { FleetMember } from "../../sim/swim-fleet/fleet-member.ts";
import type { SwimFleetOptions } from "../../sim/swim-fleet/fleet-options.ts";
import { SwimFleet } from "../../sim/swim-fleet/swim-fleet.ts";

const CHECK_EVERY_MS = 10;

export class RecordedFleet extends SwimFleet {
  /** Is called for every datagram at the moment at which it is sent. */
  onPacket: (sent: { atMs: number; from: Address; to: Address; packet: SwimPacket }) => void = () => {};
  /** Whether a datagram passes, and whether a stream does. Members are given by their index. */
  passes: (from: number, to: number, packet: SwimPacket) => boolean = () => true;
  streamPasses: (from: number, to: number) => boolean = () => true;
  exchanges = 0;
  streamPings = 0;
  readonly #events = new Map<FleetMember, { atMs: number; event: SwimEvent }[]>();

  constructor(options: Partial<SwimFleetOptions> = {}) {
    super({ delayMs: 1, jitterMs: 4, ...options });
    this.carries = (from, to, mail) =>
      mail.type === "packet"
        ? this.passes(from.index, to.index, mail.packet)
        : this.streamPasses(from.index, to.index);
    this.observer = {
      event: (atMs, member, event) => this.events(member).push({ atMs, event }),
      sent: (atMs, from, to, mail) => {
        if (mail.type === "packet") this.onPacket({ atMs, from: from.address, to, packet: mail.packet });
        else if (mail.type === "exchange") this.exchanges++;
        else this.streamPings++;
      },
    };
  }

  /** Returns `count` members that have joined the first one, agree, and have no news left. */
  static group(count: number, options: Partial<SwimFleetOptions> = {}): RecordedFleet {
    const fleet = new RecordedFleet(options);
    const first = fleet.start();
    for (let at = 1; at < count; at++) fleet.join(fleet.start(), [first.address]);
    fleet.runUntil(() => fleet.converged(), 60_000);
    fleet.runFor(10_000);
    fleet.#events.clear();
    return fleet;
  }

  node(index: number): FleetMember {
    const member = this.members[index];
    if (member === undefined) throw new RangeError(`no member ${index}`);
    return member;
  }

  join(member: FleetMember, seeds: readonly Address[]): void {
    this.act(member, (swim) => swim.join(this.nowMs, seeds));
  }

  /** Separates the members for which `side` differs. */
  partition(side: (index: number) => number): void {
    this.streamPasses = (from, to) => side(from) === side(to);
    this.passes = this.streamPasses;
  }

  heal(): void {
    this.partition(() => 0);
  }

  /** Whether `members` all see exactly each other, with nobody suspected. */
  converged(members: readonly FleetMember[] = this.living()): boolean {
    if (!members.every(({ swim }) => swim.livingCount === members.length)) return false;
    const checksum = members[0]?.swim.checksum();
    return members.every(({ swim }) => swim.checksum() === checksum);
  }

  /** Asks `done` only every 10 ms, because most conditions examine all members. */
  override runUntil(done: () => boolean, limitMs: number): boolean {
    let checkAtMs = this.nowMs;
    const isDone = (): boolean => {
      if (this.nowMs < checkAtMs) return false;
      checkAtMs = this.nowMs + CHECK_EVERY_MS;
      return done();
    };
    return super.runUntil(isDone, limitMs) || done();
  }

  /** Returns the events that `member` has raised. A test may empty the list. */
  events(member: FleetMember): { atMs: number; event: SwimEvent }[] {
    return this.#events.getOrInsert(member, []);
  }

  eventsOf(member: FleetMember, type: SwimEvent["type"]): SwimEvent[] {
    return this.events(member).flatMap(({ event }) => (event.type === type ? [event] : []));
  }
}
