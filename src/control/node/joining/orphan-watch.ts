/**
 * Detects that a member without data has outlived all members with data. Its cluster can no longer admit nodes, yet new nodes
 * would not found another while this member reports that the cluster exists. The member therefore leaves the cluster, and waits
 * for a new one as if it had just started.
 *
 * Members with disks may only be restarting. Unless all of them have left for good, the member therefore waits until it sees a
 * node that could replace them. They may also be partitioned away, so a lack of responses counts only after a long time.
 */

import { findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { findingOf, probe } from "../../../fleet/cluster/seeds/address-probe.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { Address } from "../../../foundation/base/address.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import { type Member as GossipMember, isLiving } from "../../../network/swim/member.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import { holdsNothing } from "../lifecycle/without-data.ts";

const ORPHANED = defineQuery("cluster.orphaned", {
  response: wire.flag,
  timeoutMs: 4_000,
});
const ASK_ATTEMPTS = 3;
const CHECK_MS = 500;
/** How long members with data must be silent, if their addresses do not show that they are gone. */
export const ORPHAN_SILENCE_MS = 120_000;
/** A possible replacement is remembered for this long after it was seen. */
const SIGHTING_MS = 70_000;

export interface OrphanWatchDeps extends Member {
  readonly hooks: { onOrphaned(formerMembers: readonly Address[]): void };
}

export class OrphanWatch {
  readonly #node: OrphanWatchDeps;
  #connectedAtMs: number;
  #sightedAtMs = Number.NEGATIVE_INFINITY;
  #isChecking = false;

  constructor(node: OrphanWatchDeps) {
    this.#node = node;
    this.#connectedAtMs = node.clock.nowMs();
    if (node.options.weight === 0) node.tasks.every(CHECK_MS, () => this.#poll());
    node.calls.handle(ORPHANED, () => this.#isOrphaned());
  }

  /** Records that a member of another cluster was met, or a node with a weight has asked to join. */
  replacementSighted(): void {
    this.#sightedAtMs = this.#node.clock.nowMs();
  }

  /** Checks whether all members with data are gone, and calls `onOrphaned` if so. */
  #poll(): void {
    const { clock, control, gossip, hooks, lifecycle, links, log, nodeId: self } = this.#node;
    const nowMs = clock.nowMs();
    if (this.#isChecking) return;
    const { map } = control;
    const holders = this.#remainingHolders();
    const alive = holders.filter(({ nodeId }) => gossip.member(nodeId)?.state === "alive");
    if (map === null || alive.length > 0) this.#connectedAtMs = nowMs;
    if (map === null || alive.some(({ nodeId }) => links.isUp(nodeId))) return;
    if (this.#unlisted().length > 0) this.replacementSighted();
    if (holders.length > 0 && nowMs - this.#sightedAtMs >= SIGHTING_MS) return;
    this.#isChecking = true;
    this.#isOrphaned()
      .then((isOrphaned) => {
        if (isOrphaned && !lifecycle.isEnding)
          hooks.onOrphaned(map.members.flatMap(({ nodeId, address }) => (nodeId === self ? [] : address)));
      })
      .catch((error: unknown) => log("error", `failed to check the members with data: ${String(error)}`))
      .finally(() => {
        this.#isChecking = false;
      });
  }

  #remainingHolders(): readonly MapMember[] {
    const { control, gossip } = this.#node;
    return holdersIn(control.map).filter(({ nodeId }) => gossip.member(nodeId)?.state !== "left");
  }

  /** Returns the running nodes with a weight above 0 that this node's map does not list. */
  #unlisted(): readonly GossipMember[] {
    const { control, gossip } = this.#node;
    const isListed = ({ id }: GossipMember): boolean =>
      control.map !== null && findMember(control.map, id) !== null;
    return gossip
      .members()
      .filter((member) => isLiving(member) && member.meta.weight > 0 && !isListed(member));
  }

  async #isOrphaned(): Promise<boolean> {
    const { control } = this.#node;
    const { map } = control;
    if (map === null || !holdsNothing(this.#node)) return false;
    const gone = await Promise.all(this.#remainingHolders().map((holder) => this.#isGone(holder)));
    const isMapOutdated =
      control.map !== map || this.#unlisted().some(({ meta }) => meta.clusterId === map.clusterId);
    return !gone.includes(false) && !isMapOutdated;
  }

  async #isGone({ nodeId, address }: MapMember): Promise<boolean> {
    const { calls, clock, control, links } = this.#node;
    const found = await probe(calls, links.addressOf(nodeId) ?? address);
    if (found.type === "node")
      return found.remote.node !== nodeId && found.remote.clusterId !== control.clusterId;
    return found.type === "refused" || clock.nowMs() - this.#connectedAtMs >= ORPHAN_SILENCE_MS;
  }
}

/** Whether the node at `address`, which has claimed to belong to `clusterId`, is only a member without data whose cluster is gone. */
export async function isOrphanedMember(
  { calls, clock }: Pick<OrphanWatchDeps, "calls" | "clock">,
  address: Address,
  clusterId: ClusterId,
): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    const found = await findingOf(calls.callAddress(address, ORPHANED, null, { isAnonymous: true }));
    if (found.type === "node") return found.value || found.remote.clusterId !== clusterId;
    // The call is repeated if the node is unreachable. A node that gives up its cluster closes its connections, and opens its port again.
    if (found.error.code !== "CREMA_UNREACHABLE" || attempt === ASK_ATTEMPTS) return false;
    await sleep(clock, RETRY_MS.link);
  }
}
