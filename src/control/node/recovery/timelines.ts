/**
 * Keeps a node on the latest timeline of its cluster that it can reach. Every handshake names a timeline. A node that hears of a
 * later one fetches its map, and either follows it or gives up its state. Links to nodes with a superseded state are refused.
 *
 * A superseded node reports the writes that it discards in its log and as an event. After it has joined under a new id, it also
 * reports them in the cluster map.
 *
 * @see cluster/recovery/timeline.ts
 */

import { decodeMap } from "../../../fleet/cluster/cluster-codec.ts";
import type { ClusterMap, LogPosition } from "../../../fleet/cluster/cluster-map.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import {
  acceptsState,
  compareTimelines,
  forkOf,
  isLater,
  isSuperseded,
  shardsBeyond,
  timelineOf,
} from "../../../fleet/cluster/recovery/timeline.ts";
import {
  addDiscardReport,
  type DiscardedWrites,
  rangesOf,
  renumbered,
  shardsIn,
} from "../../../fleet/cluster/settings/discard-reports.ts";
import type { SharedSettings } from "../../../fleet/cluster/settings/shared-settings.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type ShardId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import { holdersOf } from "../../../foundation/sharding/shard-tree.ts";
import type { Identity, Purpose } from "../../../network/transport/format/handshake-codec.ts";
import type { Objection } from "../../../network/transport/handshake.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { MemberNotes } from "../membership/member-notes.ts";
import type { OwnAddress } from "../membership/own-address.ts";
import type { NodePorts } from "../node-ports.ts";
import { askHistory, type HistoryState, knownHistory, serveHistory } from "./history-calls.ts";
import { SuccessorCheck } from "./successor-check.ts";

/** The shortest time between two comparisons with the same address. */
const COMPARE_EVERY_MS = 1_000;
const COMPARED_MAX = 256;
const PEERS_NOTED_MAX = 8;
const REPORT_TIMEOUT_MS = 5_000;

export interface TimelinesDeps {
  readonly node: Member & { readonly ownAddress: OwnAddress };
  readonly ports: Pick<NodePorts, "past">;
  readonly calls: Rpc;
  readonly notes: MemberNotes;
  /** Called when the cluster has continued without this node. `members` holds addresses at which the node can join again. */
  readonly onRemoved: (members: readonly Address[]) => void;
}

export class Timelines {
  readonly #deps: TimelinesDeps;
  /** The map on the disk, until the node has opened its state. */
  stored: ClusterMap | null;
  /** The check for a successor. It is null after the start, and for a cluster of one that never had a recovery. */
  check: SuccessorCheck | null = null;
  readonly #comparedAtMs = new Map<string, number>();
  #isReporting = false;

  constructor(deps: TimelinesDeps) {
    const stored = deps.ports.past?.node?.map;
    this.#deps = deps;
    const { nodeId: self } = deps.node;
    this.stored = stored == null ? null : decodeMap(stored);
    if (this.stored?.recoveries !== undefined || this.stored?.members.some(({ nodeId }) => nodeId !== self))
      this.check = new SuccessorCheck(self, deps.calls, this.stored);
    deps.node.links.objection = (remote, purpose) => this.#judge(remote, purpose);
    serveHistory(deps.calls, {
      map: () => this.#map,
      state: () => this.#state,
      referred: (address) => this.#compareSoon(address),
    });
  }

  /** The node opens its stored state. */
  opened(): void {
    this.check = null;
    this.stored = null;
  }

  /** Gives up this node's state for the cluster of `successor`. */
  superseded(successor: ClusterMap): void {
    const { node, notes, onRemoved } = this.#deps;
    if (notes.value.removal?.nodeId === node.nodeId) return;
    const discarded = this.#discardedBy(successor);
    const { nodeId } = node;
    const removal = { nodeId, clusterId: successor.clusterId, timeline: timelineOf(successor), discarded };
    notes.update({ peers: this.#peersIn(successor), removal });
    if (discarded !== undefined) node.events.emit({ type: "writes-discarded", ...discarded });
    onRemoved(notes.peers);
  }

  /** Asks the node at `address` for a later map, and follows it or gives up this node's state. */
  async compare(address: Address): Promise<void> {
    const { node, calls } = this.#deps;
    const asked = node.control.map;
    const found = asked && (await askHistory(calls, address, knownHistory(asked)));
    const later = found?.type === "node" ? found.value.map : null;
    const own = node.control.map;
    if (own === null || later?.clusterId !== own.clusterId || node.lifecycle.isClosed || !isLater(later, own))
      return;
    // A removal on the same timeline is ignored here, because a leaving node expects it. Any map of a later timeline goes to the
    // control plane, which handles it.
    if (compareTimelines(timelineOf(later), timelineOf(own)) > 0 || !isSuperseded(node.nodeId, own, later))
      node.control.store.offer(later);
  }

  /** Rejects if the node at `address` is on a timeline that this machine has seen superseded, and refers it to the successor. */
  async refuseSuperseded(address: Address): Promise<void> {
    const { calls, notes } = this.#deps;
    const { clusterId, timeline } = notes.value.removal ?? {};
    if (clusterId === undefined || timeline === undefined) return;
    const known = { clusterId, timeline, version: Number.MAX_SAFE_INTEGER };
    const found = await askHistory(calls, address, known, notes.peers);
    if (found.type !== "node") throw found.error;
    if (found.remote.clusterId === clusterId && compareTimelines(found.remote.timeline, timeline) < 0)
      throw new CremaError(
        "CREMA_CLUSTER_MISMATCH",
        `recovery ${timeline.id} has superseded its history; if all members of that recovery are gone, start this node with an empty --data-dir`,
      );
  }

  /** Updates the stored peers, and reports discarded writes if any are pending. The node calls this for each map that lists it. */
  listedIn(map: ClusterMap): void {
    const { node, notes } = this.#deps;
    const { removal } = notes.value;
    if (removal?.nodeId === node.nodeId) return;
    const discarded = removal?.clusterId === map.clusterId ? removal.discarded : undefined;
    notes.update({ peers: this.#peersIn(map), ...(discarded === undefined ? { removal: undefined } : {}) });
    if (discarded !== undefined && !this.#isReporting) void this.#report(discarded);
  }

  get #map(): ClusterMap | null {
    return this.#deps.node.control.map ?? this.stored;
  }

  get #state(): HistoryState {
    const { node } = this.#deps;
    if (node.control.map === null) return "starting";
    return node.leaderOf(SYSTEM_GROUP) === null ? "running" : "led";
  }

  #judge(remote: Identity, purpose: Purpose): Objection | null {
    const map = this.#map;
    if (map === null || remote.clusterId !== map.clusterId) return null;
    if (this.check !== null || compareTimelines(remote.timeline, timelineOf(map)) > 0)
      this.#compareSoon(remote.address);
    if (purpose === "call" || acceptsState(map, remote.node, remote.timeline)) return null;
    // A refusal does not carry this node's timeline. The handshake of a call does, so a call tells the peer that it is
    // superseded.
    this.#notify(remote.address);
    return { code: "CREMA_REMOVED", message: `a recovery has superseded the state of node ${remote.node}` };
  }

  #compareSoon(address: Address): void {
    if (this.check !== null) this.check.add(address);
    else if (this.#isDue(address)) this.#deps.node.clock.defer(() => void this.compare(address));
  }

  #notify(address: Address): void {
    const { node, calls } = this.#deps;
    const { map } = node.control;
    if (map !== null && this.#isDue(address))
      node.clock.defer(() => void askHistory(calls, address, knownHistory(map), [node.ownAddress.value]));
  }

  #isDue(address: Address): boolean {
    const nowMs = this.#deps.node.clock.nowMs();
    const key = formatAddress(address);
    if (nowMs - (this.#comparedAtMs.get(key) ?? Number.NEGATIVE_INFINITY) < COMPARE_EVERY_MS) return false;
    if (this.#comparedAtMs.size >= COMPARED_MAX) this.#comparedAtMs.clear();
    this.#comparedAtMs.set(key, nowMs);
    return true;
  }

  /** Returns the addresses of the oldest members on other machines. That list changes least often, which saves writes. */
  #peersIn(map: ClusterMap): readonly string[] {
    const own = workersWith(map, this.#deps.node.nodeId);
    return map.members
      .filter(({ nodeId }) => !own.includes(nodeId))
      .sort((left, right) => left.joinedAtVersion - right.joinedAtVersion)
      .slice(0, PEERS_NOTED_MAX)
      .map(({ address }) => formatAddress(address));
  }

  /**
   * Returns a report of the writes that this node has and `successor` lacks, or undefined if there are none. It includes a loss
   * under an earlier node id that has not been reported yet.
   */
  #discardedBy(successor: ClusterMap): DiscardedWrites | undefined {
    const { node, notes } = this.#deps;
    const earlier = notes.value.removal?.discarded;
    const fork = forkOf(this.#map ?? {}, successor);
    const beyond = fork === undefined ? [] : shardsBeyond(fork, this.#lastWrites());
    if (fork === undefined || beyond.length === 0) return earlier;
    // Either timeline may have split or merged since the fork. The report names the shards in which the writes are missing now.
    const { shardCount } = this.#map ?? successor;
    const shards = beyond.flatMap((shard) => holdersOf(shard, shardCount, successor.shardCount));
    return {
      nodeId: node.nodeId,
      address: formatAddress(node.ownAddress.value),
      recoveryId: fork.id,
      discardedAtMs: Math.floor(node.clock.wallMs()),
      shards: rangesOf([
        ...shards,
        ...(earlier === undefined ? [] : shardsIn(renumbered(earlier, successor.shardCount))),
      ]),
      shardCount: successor.shardCount,
      archived: node.durable,
    };
  }

  /**
   * Returns the position of each shard's last entry that may hold a write. Elections and changes of members add entries that hold
   * none.
   */
  #lastWrites(): ReadonlyMap<ShardId, LogPosition> {
    const { node, ports } = this.#deps;
    const open = [...node.groups.groups()].map(({ id, raft }) => {
      const base = { index: raft.firstIndex - 1, term: raft.termAt(0) ?? 0 };
      return { group: id, base, entries: raft.entriesAfter(0) };
    });
    const logs = [...(ports.past?.groups ?? []), ...open].filter(({ group }) => group !== SYSTEM_GROUP);
    return new Map(
      logs.map(({ group, base, entries }) => {
        const { term, index } = entries.findLast(({ kind }) => kind === "data") ?? base;
        return [shardOfGroup(group), { lastTerm: term, lastIndex: index }];
      }),
    );
  }

  async #report(discarded: DiscardedWrites): Promise<void> {
    const { node, notes } = this.#deps;
    this.#isReporting = true;
    while (!node.lifecycle.isClosed) {
      try {
        const add = (settings: SharedSettings) => [
          addDiscardReport(settings, discarded, node.clock.wallMs()),
        ];
        await node.control.settings.change(add, REPORT_TIMEOUT_MS);
        if (notes.value.removal?.discarded === discarded) notes.update({ removal: undefined });
        return;
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        node.log("debug", `the report of discarded writes will be repeated: ${error.message}`);
      }
      await node.waitFor(() => node.lifecycle.isClosed, RETRY_MS.outage);
    }
  }
}
