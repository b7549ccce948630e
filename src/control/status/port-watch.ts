/**
 * The cluster port is one number for two protocols, and a firewall may let through only one of them, or one direction. Then things work,
 * but badly: without UDP failures are noticed late, without TCP a member that lives is of no use. Here it is noticed, and said once.
 *
 * UDP is blocked where probes of a member are answered in every way but by itself over UDP. TCP is blocked where no connection comes
 * about to a member that is heard over UDP all the while.
 */

import type { Gossip } from "../../consensus/host/gossip.ts";
import type { NodeEvent } from "../../fleet/member/node-events.ts";
import { type Address, formatAddress } from "../../foundation/base/address.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";

const LOOK_EVERY_MS = 2_000;
/** Of a member that was heard within this time datagrams arrive. */
const HEARD_MS = 10_000;
/** Looks in a row at which a member was heard and could not be connected to: a process that starts again needs less. */
const LOOKS_IN_VAIN = 5;
/** How much an answer tells that did not come straight: over a stream, others had been asked in vain, too. */
const DOUBT = { datagram: 0, relay: 1, stream: 3 } as const;
/** With one datagram of ten lost each way, this happens by chance less than once in half a million probes. */
const DOUBT_MAX = 8;
const NAMED_MAX = 3;

export interface PortWatchDeps {
  readonly clock: Clock;
  readonly gossip: Pick<Gossip, "members" | "member" | "heardFromAtMs">;
  readonly links: Pick<PeerLinks, "blockedSinceMs">;
  readonly own: () => Address;
  readonly emit: (event: NodeEvent) => void;
}

type Protocol = "udp" | "tcp";

export class PortWatch {
  readonly #parts: PortWatchDeps;
  /** Of members that have not answered over UDP lately. */
  readonly #doubts = new Map<NodeId, { readonly sinceMs: number; readonly count: number }>();
  readonly #looksInVain = new Map<NodeId, number>();
  /** What was said, and is not over. */
  readonly #said = new Set<Protocol>();
  /** Blocked at the last look: the others are found by the next one. */
  readonly #noticed = new Set<Protocol>();
  #timer: Timer | null = null;

  constructor(parts: PortWatchDeps) {
    this.#parts = parts;
  }

  start(): void {
    this.#timer = this.#parts.clock.setTimer(LOOK_EVERY_MS, () => {
      this.start();
      this.#look();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** `id` has answered a probe, and so is alive. */
  answered(id: NodeId, by: keyof typeof DOUBT): void {
    const { sinceMs = this.#parts.clock.nowMs(), count = 0 } = this.#doubts.get(id) ?? {};
    if (by === "datagram") this.#doubts.delete(id);
    else this.#doubts.set(id, { sinceMs, count: count + DOUBT[by] });
  }

  /** Members between whom and this node `protocol` does not pass. */
  blocked(protocol: Protocol): readonly NodeId[] {
    if (protocol === "udp")
      return [...this.#doubts].flatMap(([id, { count }]) => (count >= DOUBT_MAX ? [id] : []));
    return [...this.#looksInVain].flatMap(([id, looks]) => (looks >= LOOKS_IN_VAIN ? [id] : []));
  }

  /** What is blocked now, for people. */
  problems(): readonly string[] {
    return (["udp", "tcp"] as const).flatMap((protocol) => {
      const members = this.blocked(protocol);
      return members.length === 0 ? [] : [this.#describe(protocol, members)];
    });
  }

  #look(): void {
    this.#tryConnections();
    // To whom no connection comes about either, the whole way is cut: no port is to blame.
    for (const id of this.#doubts.keys())
      if (!this.#isAlive(id) || this.#parts.links.blockedSinceMs(id) !== null) this.#doubts.delete(id);
    for (const protocol of ["udp", "tcp"] as const) this.#tell(protocol);
  }

  #tryConnections(): void {
    const { gossip, links } = this.#parts;
    for (const { id } of gossip.members()) {
      if (links.blockedSinceMs(id) === null || !this.#isHeard(id) || !this.#isAlive(id))
        this.#looksInVain.delete(id);
      else this.#looksInVain.set(id, (this.#looksInVain.get(id) ?? 0) + 1);
    }
  }

  #tell(protocol: Protocol): void {
    const members = this.blocked(protocol);
    if (members.length === 0) {
      this.#noticed.delete(protocol);
      if (!this.#said.delete(protocol)) return;
      const what = protocol === "udp" ? "UDP works" : "TCP works";
      this.#parts.emit({
        type: "port-open",
        protocol,
        reason: `${what} again between this node and all others`,
      });
      return;
    }
    if (this.#said.has(protocol)) return;
    if (!this.#noticed.has(protocol)) {
      this.#noticed.add(protocol);
      return;
    }
    this.#said.add(protocol);
    this.#parts.emit({ type: "port-blocked", protocol, reason: this.#describe(protocol, members) });
  }

  #describe(protocol: Protocol, members: readonly NodeId[]): string {
    const { gossip, own } = this.#parts;
    const addresses = members.flatMap((id) => gossip.member(id)?.address ?? []);
    const named = addresses.slice(0, NAMED_MAX).map(formatAddress).join(", ");
    const others =
      addresses.length > NAMED_MAX ? `${named} and ${addresses.length - NAMED_MAX} others` : named;
    const there = [...new Set(addresses.map(({ port }) => port))].join(", ");
    if (protocol === "tcp")
      return `TCP connections to ${others} fail, although UDP works: open TCP port ${there} there`;
    const late = "until then failure detection is slow";
    const isHeardSince = (id: NodeId): boolean =>
      (gossip.heardFromAtMs(id) ?? 0) > (this.#doubts.get(id)?.sinceMs ?? Number.POSITIVE_INFINITY);
    if (members.every(isHeardSince))
      return `UDP packets from this node do not reach ${others}: open UDP port ${there} there; ${late}`;
    return `UDP is blocked between this node and ${others}: open UDP port ${own().port} here and ${there} there, in both directions; ${late}`;
  }

  #isHeard(id: NodeId): boolean {
    const { gossip, clock } = this.#parts;
    const heardAtMs = gossip.heardFromAtMs(id);
    return heardAtMs !== null && clock.nowMs() - heardAtMs <= HEARD_MS;
  }

  #isAlive(id: NodeId): boolean {
    return this.#parts.gossip.member(id)?.state === "alive";
  }
}
