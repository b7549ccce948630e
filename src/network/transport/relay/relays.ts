/**
 * Routes around a broken path between two members. If a link stays down while its peer responds to a third member, the link and bulk
 * streams go through that member until a direct connection succeeds again. A dead or busy peer responds to nobody, so it gets no relay.
 * @see docs/decisions/0065-relays.md
 */

import { formatAddress } from "../../../foundation/base/address.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import { defineQuery, noResponse } from "../call.ts";
import type { DialTarget } from "../dialler.ts";
import type { Connection } from "../network.ts";
import type { PeerLinks } from "../peer-links.ts";
import type { Rpc } from "../rpc.ts";
import { openTunnel, serveTunnel } from "./tunnels.ts";

/** The delay before the first check is longer than a dial that has lost one packet. */
const FIRST_CHECK_MS = 1_500;
const CHECK_EVERY_MS = 1_000;
const PROBE_TIMEOUT_MS = 600;
const CANDIDATES_AT_ONCE = 16;
const ECHO = defineQuery("relay.echo", { response: wire.flag, timeoutMs: PROBE_TIMEOUT_MS });
/** Asks a peer whether it reaches a node directly. */
const REACHES = defineQuery("relay.reaches", {
  request: wire.nodeId,
  response: wire.flag,
  timeoutMs: 2 * PROBE_TIMEOUT_MS,
});

export interface RelaysDeps {
  readonly links: PeerLinks;
  readonly calls: Rpc;
  /** Returns the state of `peer` in gossip, which also probes through other members. */
  readonly stateOf: (peer: NodeId) => "alive" | "suspect" | "dead" | "left" | undefined;
  readonly log: (level: "info" | "warn", message: string) => void;
}

/** Chooses relays for the links of one node, and relays for others. It sends nothing while all links work. */
export class Relays {
  readonly #deps: RelaysDeps;
  /** The relay in use, by peer. */
  readonly #routes = new Map<NodeId, { readonly relay: NodeId }>();
  readonly #checks = new Map<NodeId, Timer>();
  #isClosed = false;

  constructor(deps: RelaysDeps) {
    const { links, calls } = deps;
    this.#deps = deps;
    links.detour = (target) => this.#detour(target);
    links.setChannelHandler("relay", (channel) => serveTunnel(links, channel));
    calls.handle(ECHO, () => true);
    calls.handle(
      REACHES,
      async (peer) =>
        !this.#routes.has(peer) && (await calls.call(peer, ECHO, null).catch(noResponse)) === true,
    );
  }

  /** The relay of each relayed link. */
  get inUse(): readonly NodeId[] {
    return [...this.#routes.values()].map(({ relay }) => relay);
  }

  /** Returns one line for operators per relayed peer. */
  problems(): readonly string[] {
    return [...this.#routes].map(([peer, { relay }]) => this.#describe(peer, relay));
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#checks.values()) timer.cancel();
  }

  #detour({ purpose, expected: peer }: DialTarget): Connection | null {
    if (peer === null || this.#isClosed || (purpose !== "link" && purpose !== "bulk")) return null;
    if (purpose === "link" && !this.#checks.has(peer)) this.#checkLater(peer, FIRST_CHECK_MS);
    const route = this.#routes.get(peer);
    if (route === undefined) return null;
    // A route ends with its link, because the relay may be what has failed.
    const onEnd = (): void => {
      if (purpose === "link" && this.#routes.get(peer) === route) this.#routes.delete(peer);
    };
    const tunnel = openTunnel(this.#deps.links, route.relay, peer, onEnd);
    if (tunnel === null) onEnd();
    return tunnel;
  }

  #checkLater(peer: NodeId, delayMs: number): void {
    if (this.#isClosed) return;
    this.#checks.set(
      peer,
      this.#deps.links.clock.setTimer(delayMs, () => void this.#check(peer)),
    );
  }

  async #check(peer: NodeId): Promise<void> {
    if (this.#routes.has(peer)) {
      await this.#tryDirectPath(peer);
    } else if (!this.#needsRelay(peer)) {
      this.#checks.delete(peer);
      return;
    } else if (this.#deps.stateOf(peer) === "alive") {
      await this.#tryRelay(peer);
    }
    this.#checkLater(peer, CHECK_EVERY_MS);
  }

  #needsRelay(peer: NodeId): boolean {
    const { links, stateOf } = this.#deps;
    if (this.#isClosed) return false;
    const state = stateOf(peer);
    return (state === "alive" || state === "suspect") && links.addressOf(peer) !== null && !links.isUp(peer);
  }

  async #tryRelay(peer: NodeId): Promise<void> {
    const { links, log } = this.#deps;
    const relay = await this.#findRelay(peer);
    if (relay === null || !this.#needsRelay(peer)) return;
    // After a partition has healed, the link may only be waiting for its backoff.
    const isReachable = await this.#respondsDirectly(peer, PROBE_TIMEOUT_MS);
    if (!this.#needsRelay(peer)) return;
    if (isReachable) {
      links.ask(peer);
      return;
    }
    this.#routes.set(peer, { relay });
    log("warn", this.#describe(peer, relay));
    links.reconnect(peer);
  }

  async #tryDirectPath(peer: NodeId): Promise<void> {
    const { links, log } = this.#deps;
    const isReachable = await this.#respondsDirectly(peer, links.options.connectTimeoutMs);
    if (!isReachable || this.#isClosed || !this.#routes.delete(peer)) return;
    log("info", `${this.#nameOf(peer)} is directly reachable again`);
    links.reconnect(peer);
  }

  /** Returns the first of some directly linked peers to confirm that it reaches `peer` directly. */
  #findRelay(peer: NodeId): Promise<NodeId | null> {
    const { links } = this.#deps;
    const direct = links.linkedPeers.filter((other) => !this.#routes.has(other));
    const candidates = direct.length > CANDIDATES_AT_ONCE ? links.random.shuffle(direct) : direct;
    return new Promise((resolve, reject) => {
      const asked = candidates.slice(0, CANDIDATES_AT_ONCE).map(async (candidate) => {
        if (await this.#deps.calls.call(candidate, REACHES, peer).catch(noResponse)) resolve(candidate);
      });
      Promise.all(asked).then(() => resolve(null), reject);
    });
  }

  async #respondsDirectly(peer: NodeId, timeoutMs: number): Promise<boolean> {
    const { links, calls } = this.#deps;
    const address = links.addressOf(peer);
    if (address === null) return false;
    return (
      (await calls.callAddress(address, ECHO, null, { timeoutMs }).catch(noResponse))?.remote.node === peer
    );
  }

  #describe(peer: NodeId, relay: NodeId): string {
    return `cannot connect to ${this.#nameOf(peer)}, so traffic is relayed through ${this.#nameOf(relay)}: check the network and firewalls`;
  }

  #nameOf(peer: NodeId): string {
    const address = this.#deps.links.addressOf(peer);
    return address === null ? `node ${peer}` : formatAddress(address);
  }
}
