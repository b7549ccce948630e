/**
 * A fleet of replicas of eventual keyspaces in virtual time: the production code of `src/keyspaces/eventual` on real links, without Raft and gossip beside it.
 * What those would decide, who is a member, the story decides.
 */
import type { Address } from "../../../src/foundation/base/address.ts";
import {
  type BootNonce,
  type NodeId,
  randomBootNonce,
  randomClusterId,
  randomNodeId,
} from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { Eventual } from "../../../src/keyspaces/eventual/eventual.ts";
import type { EventualMember } from "../../../src/keyspaces/eventual/owners.ts";
import { Replica } from "../../../src/keyspaces/eventual/replica.ts";
import { FRAME_EVENTUAL } from "../../../src/network/transport/format/frame-types.ts";
import { PeerLinks } from "../../../src/network/transport/peer-links.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { VirtualNetwork } from "../../../src/sim/virtual-network.ts";
import type { VirtualProcess } from "../../../src/sim/virtual-process.ts";

/** One process, as a member under one id. */
export interface FleetMember {
  readonly id: NodeId;
  readonly boot: BootNonce;
  readonly address: Address;
  readonly process: VirtualProcess;
  readonly replica: Replica;
  readonly links: PeerLinks;
  readonly eventual: Eventual;
  /** All members, as this one was told last. */
  map: readonly FleetMember[];
  /** Likewise, as the production code wants them. */
  seen: readonly EventualMember[];
}

export class EventualFleet {
  readonly clock = new VirtualClock();
  readonly random: Random;
  readonly network: VirtualNetwork;
  readonly #clusterId;
  readonly #tombstonesKeptMs: number;
  #members: readonly FleetMember[] = [];
  #addresses = 0;

  constructor(seed: number, tombstonesKeptMs: number) {
    this.random = new Random(seed, 0xe7e);
    this.network = new VirtualNetwork(this.clock, this.random.fork());
    this.#clusterId = randomClusterId(this.random);
    this.#tombstonesKeptMs = tombstonesKeptMs;
  }

  get members(): readonly FleetMember[] {
    return this.#members;
  }

  /** A machine joins; with `replica`: one that was a member before, and was forgotten. */
  join(
    wallSkewMs: number,
    replica = new Replica(randomBootNonce(this.random), this.#tombstonesKeptMs),
  ): void {
    const address = { host: `10.0.0.${++this.#addresses}`, port: 7946 };
    const process = this.clock.process({ wallSkewMs });
    const [id, boot] = [randomNodeId(this.random), randomBootNonce(this.random)];
    const links = new PeerLinks({
      clock: process,
      streams: this.network.streams(address, process),
      random: this.random.fork(),
      identity: () => ({ node: id, boot, clusterId: this.#clusterId, address }),
    });
    const surroundings = {
      clock: process,
      self: id,
      members: () => member.seen,
      knowsMembers: () => true,
      whenUp: links.whenUp.bind(links),
      redial: links.redial.bind(links),
      flush: () => links.flush(),
    };
    const eventual = new Eventual(surroundings, replica);
    links.setRoute(FRAME_EVENTUAL, (channel, body) => eventual.onFrame(channel, body));
    links.addCloseListener((channel) => eventual.channelClosed(channel));
    links.onMet = ({ node }) => eventual.met(node);
    const member: FleetMember = { id, boot, address, process, replica, links, eventual, map: [], seen: [] };
    this.#decide([...this.#members, member]);
  }

  /** The others go on without `member`, which is not told, and reaches nobody. */
  forget(member: FleetMember): void {
    this.isolate(member);
    this.#decide(this.#members.filter((other) => other !== member));
  }

  isolate(member: FleetMember): void {
    for (const other of this.#members)
      if (other !== member) this.network.partition(member.address, other.address);
  }

  /** Its process ends. */
  end(member: FleetMember): void {
    member.eventual.close();
    member.process.halt();
    this.network.crash(member.address);
    this.#decide(this.#members.filter((other) => other !== member));
  }

  #decide(members: readonly FleetMember[]): void {
    this.#members = members;
    for (const member of members) {
      for (const gone of member.map) if (!members.includes(gone)) member.links.removePeer(gone.id);
      for (const other of members) member.links.setPeer(other.id, other.address);
      member.map = members;
      member.seen = members.map((other) => ({ id: other.id, zone: "", weight: 1, isLiving: true }));
      member.eventual.membersChanged();
    }
  }
}
