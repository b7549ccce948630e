/**
 * Where other members may be, and where somebody may be started who belongs to them.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { lostAddresses } from "../../../fleet/cluster/recovery/timeline.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { ClusterProbe } from "../joining/cluster-probe.ts";
import type { OtherClusters } from "../joining/other-clusters.ts";
import type { SeedlessStarts } from "../joining/seedless-starts.ts";
import type { OwnAddress } from "./own-address.ts";

export interface SeekingMember extends Member {
  readonly ownAddress: OwnAddress;
  /** It had a life before this one. */
  readonly isBack: boolean;
  readonly lookout: ClusterProbe;
  readonly loneStarts: SeedlessStarts;
  readonly otherClusters: OtherClusters;
}

export class MemberAddresses {
  readonly #node: SeekingMember;
  /** Addresses behind the configured seeds, as last resolved. */
  #seeds: readonly Address[] = [];
  /** Of machines that recoveries have given up. */
  #lost: readonly Address[] = [];

  constructor(node: SeekingMember) {
    this.#node = node;
  }

  /** Gossip looks for members behind the seeds; a node with a past also where the map knows them. */
  seedsResolved(addresses: readonly Address[]): void {
    this.#seeds = addresses;
    this.watch();
    this.#node.gossip.join(!this.#node.isBack ? this.#dialledSeeds : this.all());
  }

  get #dialledSeeds(): readonly Address[] {
    return this.#seeds.filter((seed) => this.#node.otherClusters.mayDial(seed));
  }

  mapChanged(map: ClusterMap): void {
    const lost = lostAddresses(map);
    if (lost.map(formatAddress).join() === this.#lost.map(formatAddress).join()) return;
    this.#lost = lost;
    this.watch();
  }

  /** Where a node may be started that does not know of this cluster, or of its latest recovery. */
  watch(): void {
    this.#node.lookout.watch([...this.#seeds, ...this.#node.loneStarts.addresses, ...this.#lost]);
  }

  /** Whom gossip has met alive, and who belongs to a cluster. */
  met(): readonly Address[] {
    return this.#node.gossip
      .members()
      .filter(
        ({ id, state, meta }) => id !== this.#node.nodeId && state === "alive" && meta.clusterId !== null,
      )
      .map(({ address }) => address);
  }

  /** Where other members may be: seeds first, then those that gossip has met, then those of the map. */
  all(): readonly Address[] {
    const found = new Map<string, Address>();
    const add = (address: Address): void => void found.set(formatAddress(address), address);
    for (const address of this.#dialledSeeds) add(address);
    for (const { id, state, address } of this.#node.gossip.members())
      if (id !== this.#node.nodeId && state === "alive") add(address);
    for (const { nodeId, address } of this.#node.control.map?.members ?? [])
      if (nodeId !== this.#node.nodeId) add(address);
    found.delete(formatAddress(this.#node.ownAddress.value));
    return [...found.values()];
  }
}
