/**
 * Looks at the addresses where processes of this cluster are started. One that founds when it is started alone may die and be started
 * again by the same command: it knows nobody, and would found a second cluster. So it listens for a moment first ({@link listenMs}), and
 * the members see to it that there is something to hear. Whoever seems to live at an address is asked all the same: a process can be gone,
 * and another one in its place, long before gossip misses it.
 *
 * All members together ask at a steady rate, however many they are: up to three of them each ask in every interval, of more each
 * asks more rarely. Nothing is agreed on for that, so it holds for whatever part of a cluster can reach the address.
 */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { ClusterId, NodeId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { SwimPreset } from "../../../network/swim/options.ts";

/** How long a process listens before it founds a cluster, in milliseconds, by gossip preset. */
const LISTEN_MS: Readonly<Record<SwimPreset, number>> = Object.freeze({ local: 500, lan: 1_000, wan: 2_500 });
/** How often one of few members asks within that time. */
const LOOKS_WHILE_LISTENING = 5;
/** Of more members each asks more rarely. */
const MEMBERS_AT_ONCE = 3;
/** Every pause varies by this part, either way. */
const JITTER = 0.25;
/** An address at which another cluster answers, and where no member of this one ever lived, is left alone for so long. */
const FOREIGN_MS = 60_000;

/** How long a process that binds `port` listens before it founds anything. One that the system picked was known to nobody. */
export function listenMs(port: number, preset: SwimPreset): number {
  return port === 0 ? 0 : LISTEN_MS[preset];
}

export interface ClusterProbeDeps {
  readonly self: NodeId;
  readonly preset: SwimPreset;
  readonly clock: Clock;
  readonly random: Random;
  readonly gossip: Pick<Gossip, "livingAt" | "livingCount" | "look" | "member" | "members">;
  /** null: nobody is looked for yet. */
  readonly clusterId: () => ClusterId | null;
}

interface Place {
  readonly address: Address;
  /** The last member of this cluster that lived there; null: none is known. */
  resident: NodeId | null;
  /** Another cluster has it, until then at least. */
  foreignUntilMs: number;
  nextAtMs: number;
}

export class ClusterProbe {
  readonly #parts: ClusterProbeDeps;
  readonly #intervalMs: number;
  #places = new Map<string, Place>();
  #timer: Timer | null = null;
  #closed = false;

  constructor(parts: ClusterProbeDeps) {
    this.#parts = parts;
    this.#intervalMs = LISTEN_MS[parts.preset] / LOOKS_WHILE_LISTENING;
  }

  /** Exactly these addresses are watched from now on. */
  watch(addresses: readonly Address[]): void {
    const before = this.#places;
    const nowMs = this.#parts.clock.nowMs();
    this.#places = new Map();
    for (const address of addresses) {
      const key = formatAddress(address);
      const nextAtMs = nowMs + this.#parts.random.nextFloat() * this.#pauseMs;
      const place = { address, resident: null, foreignUntilMs: Number.NEGATIVE_INFINITY, nextAtMs };
      this.#places.set(key, before.get(key) ?? place);
    }
    this.look();
  }

  /**
   * Another cluster answers at `address`. Where a member of this one lived that may be the very accident: it is asked on, for it has to
   * hear of this cluster, and so has whoever is started in its place.
   */
  foreignAt(address: Address): void {
    const place = this.#places.get(formatAddress(address));
    if (place !== undefined) place.foreignUntilMs = this.#parts.clock.nowMs() + FOREIGN_MS;
  }

  /** Asks where it is time to, and again when it will be. To be called when this node enters a cluster. */
  look(): void {
    const { clock, clusterId } = this.#parts;
    if (this.#closed || clusterId() === null) return;
    const nowMs = clock.nowMs();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const place of this.#places.values()) {
      if (place.nextAtMs <= nowMs) this.#lookAt(place, nowMs);
      nextMs = Math.min(nextMs, place.nextAtMs);
    }
    this.#timer?.cancel();
    this.#timer = Number.isFinite(nextMs) ? clock.setTimer(nextMs - nowMs, () => this.look()) : null;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  get #pauseMs(): number {
    return this.#intervalMs * Math.max(1, this.#parts.gossip.livingCount / MEMBERS_AT_ONCE);
  }

  #lookAt(place: Place, nowMs: number): void {
    const { random, gossip, self, clusterId } = this.#parts;
    place.nextAtMs = nowMs + this.#pauseMs * (1 - JITTER + 2 * JITTER * random.nextFloat());
    const own = gossip.member(self);
    if (own !== undefined && sameAddress(own.address, place.address)) return;
    const living = gossip.livingAt(place.address);
    if (living !== undefined && living.meta.clusterId === clusterId()) place.resident = living.id;
    // A node that joined later knows the resident only from gossip's record of its death.
    place.resident ??=
      gossip
        .members()
        .find(({ address, meta }) => sameAddress(address, place.address) && meta.clusterId === clusterId())
        ?.id ?? null;
    if (place.foreignUntilMs > nowMs && place.resident === null) return;
    gossip.look(place.address, place.resident ?? self);
  }
}
