/**
 * The checks that a node makes before it founds or joins a cluster.
 *
 * A node without a data directory must hold no vote in a cluster that keeps its data on disk. It gets a directory first, or ends.
 * A node without seeds joins whichever cluster seeks a member at its address. It may be unrelated to that member, so it joins only if it
 * was that member, or was started with the cluster's preset.
 */

import type { ClusterMap } from "../../../fleet/cluster/cluster-map.ts";
import { durabilityOf } from "../../../fleet/cluster/settings/durability.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { isPresetName, storeNeedsDisk } from "../../../foundation/config/presets.ts";
import type { NodeHooks } from "../assembly/base-layer.ts";
import type { FormerCluster } from "./former-cluster.ts";
import type { Invitations, NamedNode } from "./invitations.ts";

export interface JoinCheckDeps extends Pick<Member, "durable" | "lifecycle" | "options" | "worker"> {
  readonly hooks: Pick<NodeHooks, "checkFlags" | "onNeedsDisk" | "onRefused">;
  readonly formerCluster: Pick<FormerCluster, "clusterId" | "hasSamePreset">;
  /** Whether the next instance of the node can have a data directory. */
  readonly canGetDisk: boolean;
  readonly ask: Invitations["ask"];
}

export class JoinCheck {
  readonly #node: JoinCheckDeps;

  constructor(node: JoinCheckDeps) {
    this.#node = node;
  }

  /** Whether this node would bring replicas into memory. A worker only takes over the part of a machine that holds them there already. */
  get lacksDisk(): boolean {
    const { durable, options, worker } = this.#node;
    return !durable && options.weight > 0 && worker?.joinsSiblings !== true;
  }

  /** Whether this node can never hold replicas of a cluster that keeps its data on disk. */
  get isMemoryOnly(): boolean {
    return this.lacksDisk && !this.#node.canGetDisk;
  }

  /** Rejects if this instance must not join through `address`. `isUnasked` says that neither a seed nor an order names that cluster. */
  async beforeJoin(address: Address, isUnasked: boolean): Promise<void> {
    const { checkFlags } = this.#node.hooks;
    if (!this.lacksDisk && !isUnasked) return checkFlags?.(address);
    const { canGetDisk, options } = this.#node;
    const named = await this.#ask(address);
    const refusal = isUnasked ? this.#presetRefusal(named) : null;
    if (refusal !== null) throw this.#refuse(refusal);
    if (checkFlags !== null) await checkFlags(address);
    if (!this.lacksDisk) return;
    const isUnprotectedStore =
      named.durability === null &&
      named.choices.preset === "store" &&
      storeNeedsDisk({ ...options, preset: "store" });
    if (named.durability === "disk" || (isUnprotectedStore && canGetDisk))
      throw this.#needDisk(address, [address]);
  }

  /** Throws if this instance must not enter the cluster of `map`, which it has received from `address`. */
  beforeEntering(map: ClusterMap, address: Address): void {
    if (this.lacksDisk && durabilityOf(map) === "disk") throw this.#needDisk(address, [address]);
  }

  /** Rejects if this instance must not found a cluster together with the node at `address`. */
  async beforeFounding(address: Address): Promise<void> {
    if ((await this.#ask(address)).durability === "disk") throw this.#needDisk(address, []);
  }

  /**
   * Whether this node may give up its own empty cluster for that of `address`, which nobody has named. Rejects if nobody responds, or
   * if that cluster admits no member now, unless it `hasClaim` to this node's address. A node that refuses requests admits none.
   */
  async mayFollow(address: Address, hasClaim: boolean): Promise<boolean> {
    const named = await this.#ask(address);
    if (named.obstacle !== null && !hasClaim) throw new CremaError("CREMA_NOT_READY", named.obstacle);
    return this.#presetRefusal(named) === null;
  }

  async #ask(address: Address): Promise<NamedNode> {
    const named = await this.#node.ask(address);
    if (named.nodeId === null) throw new CremaError("CREMA_UNREACHABLE", named.reason, { retryable: true });
    return named;
  }

  #presetRefusal({ address, clusterId, choices }: NamedNode): CremaError | null {
    const { formerCluster, options } = this.#node;
    const own = isPresetName(options.preset) ? options.preset : null;
    const wasMember = formerCluster.clusterId === clusterId && formerCluster.hasSamePreset;
    if (clusterId === null || choices.preset === own || wasMember) return null;
    const where = formatAddress(address);
    return new CremaError(
      "CREMA_CLUSTER_MISMATCH",
      `cluster ${clusterId} at ${where} expects a member at this address, but has ${presetWords(choices.preset)}, and this node ` +
        `has ${presetWords(own)}. Add --seed ${where} to join it, or choose another --port to found a new cluster`,
    );
  }

  /** Ends this instance, and returns the error for the caller. The next instance looks for the cluster at `seeds` too. */
  #needDisk(address: Address, seeds: readonly Address[]): CremaError {
    const { canGetDisk, hooks, lifecycle } = this.#node;
    const error = diskRequired(`the cluster of ${formatAddress(address)}`, "this node");
    if (!canGetDisk) return this.#refuse(error);
    if (!lifecycle.isEnding) hooks.onNeedsDisk(address, seeds);
    return error;
  }

  #refuse(error: CremaError): CremaError {
    if (!this.#node.lifecycle.isEnding) this.#node.hooks.onRefused(error);
    return error;
  }
}

/** Returns the error for a `node` without a data directory that would hold replicas of `cluster`. */
export function diskRequired(cluster: string, node: string): CremaError {
  return new CremaError(
    "CREMA_DATA_DIR_REQUIRED",
    `${cluster} keeps its data on disk, and ${node} has no data directory: give it one with --data-dir (dataDir), ` +
      "or let it hold no data with --weight 0",
  );
}

function presetWords(preset: string | null): string {
  return preset === null ? "no preset" : `the preset ${preset}`;
}
