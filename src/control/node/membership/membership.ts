/**
 * How a node belongs to a cluster: its way in or back, what the map says of it, and what it remembers of that from life to life.
 */

import { type ClusterMap, findMember, type MemberIdentity } from "../../../fleet/cluster/cluster-map.ts";
import { decodeAcceptorState } from "../../../fleet/cluster/founding/codec.ts";
import { Joining } from "../../../fleet/cluster/founding/joining.ts";
import type { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { NodeMemory } from "../../../fleet/cluster/node-memory.ts";
import { LossWitness } from "../../../fleet/cluster/recovery/loss-witness.ts";
import { Relocation } from "../../../fleet/cluster/relocation.ts";
import { Returning } from "../../../fleet/cluster/returning.ts";
import type { AddressSurvey } from "../../../fleet/cluster/seeds/address-survey.ts";
import type { StoreVersion } from "../../../fleet/cluster/store-version.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import type { BootNonce, ClusterId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { NODE_OPTIONS } from "../../../foundation/config/option-table.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import { VolatileNoteFile } from "../../../foundation/ports/note-file.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import type { Eventual } from "../../../keyspaces/eventual/eventual.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { PubSub } from "../../../requests/pubsub/pubsub.ts";
import type { Router } from "../../../requests/routing/router.ts";
import type { OutageWatch } from "../../status/outage-watch.ts";
import type { ShardMoves } from "../../status/shard-moves.ts";
import type { NodeHooks } from "../assembly/base-layer.ts";
import type { FormerCluster } from "../joining/former-cluster.ts";
import type { JoinCheck } from "../joining/join-check.ts";
import { refuseOldCluster } from "../joining/old-clusters.ts";
import { StartCheck } from "../joining/start-check.ts";
import type { Lifecycle } from "../lifecycle/lifecycle.ts";
import type { NodeStanding } from "../lifecycle/standing.ts";
import { holdsNothing } from "../lifecycle/without-data.ts";
import type { NodePorts } from "../node-ports.ts";
import { Timelines } from "../recovery/timelines.ts";
import { ListedMembers } from "./listed-members.ts";
import type { MemberAddresses, SeekingMember } from "./member-addresses.ts";
import { MemberNotes } from "./member-notes.ts";
import { StartingNodes } from "./starting-nodes.ts";

/** A node that a cluster may take in, and give up again. */
export interface BelongingNode extends SeekingMember {
  readonly router: Router;
  readonly moves: ShardMoves;
  readonly eventual: Eventual;
  readonly messages: PubSub;
  readonly outages: OutageWatch;
  readonly lifecycle: Lifecycle;
  readonly standing: NodeStanding;
  readonly hooks: NodeHooks;
  identity(): MemberIdentity;
}

export interface MembershipDeps {
  readonly node: BelongingNode;
  readonly ports: NodePorts;
  readonly calls: Rpc;
  readonly places: MemberAddresses;
  readonly survey: AddressSurvey;
  readonly listening: Listening;
  readonly formerCluster: FormerCluster;
  readonly joinCheck: JoinCheck;
  readonly storeVersion: StoreVersion;
  readonly speaks: number;
  readonly random: Random;
}

export class Membership {
  readonly memory: NodeMemory;
  readonly witness: LossWitness;
  readonly timelines: Timelines;
  readonly startingNodes: StartingNodes;
  readonly startCheck: StartCheck;
  /** null: this node trusts no seed provider. */
  #listed: ListedMembers | null = null;
  readonly #parts: MembershipDeps;
  readonly #notes: MemberNotes;
  readonly #joining: Joining;
  readonly #relocation: Relocation;
  readonly #returning: Returning;
  /** Its next life will know of this one: it may tell others of itself. */
  #entered = false;

  constructor(parts: MembershipDeps) {
    const { node, ports, calls, places, survey, listening, joinCheck, storeVersion, speaks, random } = parts;
    const { options, clock, control } = node;
    const past = ports.past?.node ?? null;
    const identity = (): MemberIdentity => node.identity();
    this.#parts = parts;
    this.memory = new NodeMemory(ports.store, node, past, storeVersion);
    const notes = new MemberNotes(ports.notes ?? new VolatileNoteFile(), (text) => node.log("warn", text));
    this.#notes = notes;
    const onRemoved = (members: readonly Address[]): void => this.outcast(members);
    this.timelines = new Timelines({ ...parts, notes, onRemoved });
    this.#joining = new Joining({
      identity,
      survey,
      options,
      speaks,
      clock,
      listening,
      mayFound: () => this.startCheck.mayFound(),
      random: random.fork(),
      calls,
      control,
      acceptor: past?.founding == null ? undefined : decodeAcceptorState(past.founding),
      keepPromise: ports.store.durable ? (state) => this.memory.promised(state) : null,
      members: () => places.met(),
      onReport: ({ code, seed, level, message }) => {
        if (seed !== undefined && (code === "seed-unreachable" || code === "seed-reachable"))
          node.events.emit({ type: code, seed, reason: message });
        node.log(level, message);
      },
      checkCluster: async (address) => {
        await refuseOldCluster(calls, address);
        await this.timelines.refuseSuperseded(address);
        await joinCheck.beforeJoin(address, survey.seeds.isEmpty);
      },
      checkMap: (map, address) => joinCheck.beforeEntering(map, address),
      checkFounder: joinCheck.lacksDisk ? (address) => joinCheck.beforeFounding(address) : null,
      onRefusedForEver: (address) => this.outcast([address]),
    });
    this.startingNodes = new StartingNodes(node, survey);
    const { poller } = survey;
    this.followTrust();
    this.witness = new LossWitness({
      self: node.nodeId,
      get periodMs() {
        return options.autoRecoverMs;
      },
      get poller() {
        return options.trustSeedProvider ? poller : null;
      },
      hasListed: (member) => this.#listed?.has(member) === true,
      resolver: ports.resolver,
      calls,
      map: () => control.map,
    });
    this.startCheck = new StartCheck({
      ...parts,
      timelines: this.timelines,
      notes,
      onChange: () => this.#joining.drive(),
      onMember: (address, clusterId) => this.spokenTo(address, clusterId),
      onRemoved,
      onClone: (description) => this.#displaced(description),
    });
    survey.onAllResolved = (addresses, initial) => {
      this.startCheck.seedsResolved();
      if (!this.#entered) return;
      places.seedsResolved(addresses);
      this.startingNodes.seedsResolved(addresses, initial);
    };
    this.#relocation = new Relocation({ control, clock });
    this.#returning = new Returning({
      identity,
      control,
      clock,
      random: random.fork(),
      addresses: () => places.all(),
      onRemoved: (address) => void this.#refusedAt(address),
      onReport: (level, message) => node.log(level, message),
    });
  }

  /** Begins or ends tracking the members that the seed provider lists, as the option `trustSeedProvider` says. */
  followTrust(): void {
    const { node, ports } = this.#parts;
    const { poller } = this.#parts.survey;
    if (!node.options.trustSeedProvider) {
      this.#listed?.close();
      this.#listed = null;
    } else if (poller !== null)
      this.#listed ??= new ListedMembers({ node, poller, resolver: ports.resolver, notes: this.#notes });
    else if ((node.worker?.number ?? 1) === 1)
      node.log("warn", "--trust-seed-provider has no effect on this node, which has no seed provider");
  }

  /** What stands between this node and a cluster, for people. */
  get waitingFor(): string {
    const isJoining = this.#entered && !this.#joining.isSeeking;
    return (isJoining ? null : this.startCheck.waitingFor) ?? this.#joining.waitingFor;
  }

  /** @see ListedMembers.omitted */
  get omittedMembers(): readonly string[] {
    return this.#listed?.omitted ?? [];
  }

  /** Whether this node has joined, and has not been ready since. A restart does not change that. */
  get isNew(): boolean {
    return this.#notes.value.newMember === this.#parts.node.nodeId;
  }

  /** Records that this node has the replicas which the cluster needs from it. */
  established(): void {
    if (this.isNew && !this.#parts.node.lifecycle.isClosed) this.#notes.update({ newMember: undefined });
  }

  /** Seeks a cluster, or tells the one it belongs to that it is back. */
  enter(isBack: boolean): void {
    this.#entered = true;
    this.#joining.start();
    if (isBack) this.#returning.start();
  }

  /** @see AddressSurvey.addSeeds */
  addSeeds(seeds: readonly Address[]): () => void {
    return this.#parts.survey.addSeeds(seeds);
  }

  /** The member at `address` invites this node. Returns false if the node has a cluster, or has found one. */
  invited(address: Address): boolean {
    if (!this.#joining.isSeeking) return false;
    this.#parts.node.log("info", `invited to the cluster of ${formatAddress(address)}`);
    this.addSeeds([address]);
    return true;
  }

  /** A member of `clusterId` at `from` speaks to this node, which has no cluster. */
  spokenTo(from: Address, clusterId: ClusterId): void {
    if (!this.#parts.node.lifecycle.isClosed) this.#joining.spokenTo(from, clusterId);
  }

  /** Has the cluster map follow this node's identity. */
  identityChanged(): void {
    this.#relocation.look();
  }

  /** This machine has another address. */
  moved(): void {
    this.#joining.moved();
    this.#relocation.look();
  }

  /** This node has entered `clusterId`. */
  entered(clusterId: ClusterId, founded: boolean): void {
    const { node, ports } = this.#parts;
    this.memory.entered(clusterId);
    node.links.identityChanged();
    node.gossip.updateMeta({ clusterId });
    node.lookout.look();
    this.startCheck.entered();
    node.loneStarts.tell();
    // Somebody took it in.
    if (!founded && ports.past?.node?.clusterId !== clusterId) {
      node.otherClusters.companyMet();
      this.#notes.update({ newMember: node.nodeId });
    }
    node.events.emit({ type: founded ? "founded" : "joined", clusterId });
    // A restore reports it if it finds no backup.
    if (founded && !this.#parts.survey.seeds.isEmpty && !node.options.restoreFrom)
      node.events.emit({ type: "cold-start", clusterId });
  }

  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    const { node } = this.#parts;
    this.memory.learned(map);
    this.startingNodes.mapChanged(map, previous);
    node.moves.mapChanged(map);
    node.eventual.membersChanged();
    node.events.emit({ type: "map-changed", version: map.version });
    const listed = findMember(map, node.nodeId);
    if (listed !== null && !this.#hasBeen(listed.boot)) {
      const { boot, address } = listed;
      this.#displaced(
        `node id ${node.nodeId} is held by another process, ${boot} at ${formatAddress(address)}`,
      );
      return;
    }
    if (listed !== null) {
      this.timelines.listedIn(map);
      this.#parts.formerCluster.remember(map);
    }
    if (map.recoveries !== undefined) this.#parts.places.mapChanged(map);
    if (this.#entered && listed !== null && listed.boot !== node.boot) this.#returning.start();
    this.#relocation.look();
    // Of an earlier life of this node it was asked in vain: whoever started it again wants it to stay.
    if (listed?.state === "draining" && listed.boot === node.boot && !node.lifecycle.leavesForGood)
      node.hooks.onDrainAsked();
    if (previous === null) {
      for (const warning of ignoredFoundingOptions(node.options, map)) node.log("warn", warning);
      for (const group of shardsOf(map).groups) node.router.routeChanged(group);
    }
  }

  /** The cluster went on without this node. Its members are at `members`. */
  outcast(members: readonly Address[]): void {
    const { node } = this.#parts;
    if (node.standing.isRemoved || node.lifecycle.isClosed) return;
    if (node.lifecycle.leavesForGood && holdsNothing(node)) return;
    node.standing.isRemoved = true;
    node.log("warn", "the cluster declared this node dead and removed it");
    node.outages.outcast();
    // Redis connections outlive this node, but its positions in the logs do not.
    node.messages.logged?.reportLoss("since this node was cut off");
    node.hooks.onRemoved(members);
  }

  /** It leaves for good: nobody need be told that it is back. */
  leaves(): void {
    this.#returning.close();
  }

  close(): void {
    this.#joining.close();
    this.#listed?.close();
    this.startCheck.close();
    this.#returning.close();
    this.#relocation.close();
  }

  /** The member at `address` has refused this node's return. Its map shows whether a recovery has discarded anything. */
  async #refusedAt(address: Address | null): Promise<void> {
    if (address !== null) await this.timelines.compare(address);
    this.outcast(address === null ? this.#parts.places.all() : [address]);
  }

  /** Whether `boot` is this life or an earlier one. */
  #hasBeen(boot: BootNonce): boolean {
    return boot === this.#parts.node.boot || this.memory.formerBoots.includes(boot);
  }

  #displaced(by: string): void {
    const { node } = this.#parts;
    if (node.lifecycle.isClosed) return;
    const reason = `${by}: this data directory is a copy or an old state of that node's disk`;
    node.log("error", reason);
    node.lifecycle
      .close()
      .catch((error: unknown) => node.log("error", `failed to close the node: ${String(error)}`));
    node.hooks.onDisplaced(reason);
  }
}

/**
 * Options that apply when a cluster is founded have no effect on a node that joins it.
 *
 * A warning for each such option that differs both from its default and from the cluster.
 */
function ignoredFoundingOptions(options: NodeOptions, map: ClusterMap): readonly string[] {
  const founded = {
    shards:
      options.shards === "auto" || options.shards === map.foundingShards || map.halvings !== undefined
        ? options.shards
        : map.shardCount,
    replicationFactor: map.replicationFactor,
    keyHash: map.keyHash ?? "xxhash64",
  };
  return (["shards", "replicationFactor", "keyHash"] as const)
    .filter((name) => options[name] !== NODE_OPTIONS[name].default && options[name] !== founded[name])
    .map((name) => {
      const reason =
        name !== "keyHash"
          ? `has ${founded[name]}, which 'crema reshard' changes`
          : `was founded with ${founded[name]}`;
      return `--${NODE_OPTIONS[name].flag} ${options[name]} has no effect: the cluster ${reason}`;
    });
}
