/**
 * A fleet without Raft, for tests of the planner. The cluster map, the controller and the planner are real. Data is a list of sizes,
 * and a move completes after a few ticks, during which both the old and the new replica take memory.
 */

import { ReshardTimer } from "../../../src/control/reshard/reshard-timer.ts";
import { FillHistory } from "../../../src/fleet/cluster/capacity/fill-history.ts";
import { FleetHistory } from "../../../src/fleet/cluster/capacity/fleet-history.ts";
import { fleetUsage } from "../../../src/fleet/cluster/capacity/fleet-usage.ts";
import { DEFAULT_CONTROL_OPTIONS } from "../../../src/fleet/cluster/control-situation.ts";
import { planControl } from "../../../src/fleet/cluster/controller.ts";
import { foundingMap } from "../../../src/fleet/cluster/founding/initial-map.ts";
import { applyMapCommand } from "../../../src/fleet/cluster/map-machine.ts";
import { placementPlan, policyOf } from "../../../src/fleet/cluster/rebalancing/placement-plan.ts";
import { shardLimitsChanges, shardModeChange } from "../../../src/fleet/cluster/settings/shard-mode.ts";
import { withShards } from "../../../src/fleet/cluster/split-commands.ts";
import { NO_USAGE } from "../../../src/fleet/placement/usage.ts";
import { CLUSTER_VERSION_MAX } from "../../../src/foundation/base/cluster-version.ts";
import { clusterId, SHARDS_MAX } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { identity } from "../cluster/virtual-cluster.ts";

const TICK_MS = 4_000;
export const LIMITS = {
  shardsMin: 1,
  shardsMax: 1_024,
  splitSizeBytes: 1e12,
  splitAfterMs: 20_000,
  mergeAfterMs: 20_000,
};
/** Longer than every wait: probation, the grace, and those of splits and merges. */
const QUIET_TICKS = 8;

export class ModelFleet {
  map;
  /** Bytes that hashing spreads evenly, and groups of keys that stay together. */
  data = { even: 0, groups: [] };
  /** By node id: `{ limit, state, sinceMs, fills }`, where `state` is that of gossip. */
  readonly machines = new Map();
  /** The actual voters, by shard. */
  voters;
  /** Every placement change so far: `{ shard, from, to }`. */
  readonly moves = [];
  readonly shardCounts = [];
  /** The highest fill that any machine has had since it was last reset. */
  peak = 0;
  nowMs = 0;
  /** The policy that the machines report. The model itself never removes data. */
  evicts = false;
  onMove = (_move) => {};
  readonly #history = new FleetHistory(DEFAULT_CONTROL_OPTIONS);
  readonly #timer = new ReshardTimer();
  readonly #random;
  readonly #options;
  readonly #limits;
  #changedAtMs = 0;
  #started = 0;
  #measured = null;

  /** `machines`: a memory limit for each, or `{ limit, zone, avoidsLeadership }`. `limits`: null for a fixed number of shards. */
  constructor(machines, shardCount, { limits = LIMITS, movesMax = 16, seed = 1, preset = null } = {}) {
    this.#random = new Random(seed, 0);
    this.#options = { ...DEFAULT_CONTROL_OPTIONS, movesMax };
    this.#limits = limits;
    this.map = foundingMap({
      clusterId: clusterId("00000000000000cc"),
      clusterVersion: CLUSTER_VERSION_MAX,
      founders: machines.map((machine) => this.#start(machine)),
      shardCount,
      replicationFactor: 3,
    });
    const changes = limits === null ? [] : [shardModeChange("auto"), ...shardLimitsChanges({}, limits)];
    if (preset !== null) changes.push({ kind: "config", name: "preset", value: preset });
    this.#apply({ type: "change-shared", basedOn: 0, changes });
    this.voters = this.map.shards.map(({ wanted }) => wanted);
    this.shardCounts.push(shardCount);
  }

  get running() {
    return this.map.members.flatMap(({ nodeId, state }) =>
      state === "alive" && this.isUp(nodeId) ? nodeId : [],
    );
  }

  isUp(node) {
    return this.machines.get(node).state === "alive";
  }

  sizesAt(count = this.map.shardCount) {
    const sizes = Array(count).fill(this.data.even / count);
    for (const { position, bytes } of this.data.groups) sizes[position % count] += bytes;
    return sizes;
  }

  fillOf(node) {
    const held = this.sizesAt().filter((_, shard) => this.#holders(shard).includes(node));
    return held.reduce((sum, bytes) => sum + bytes, 0) / this.machines.get(node).limit;
  }

  /** The same object is returned while nothing changes, because plans are cached by it. */
  get usage() {
    const state = JSON.stringify([this.map.version, this.voters, this.data, this.evicts, [...this.machines]]);
    if (this.#measured?.state !== state) this.#measured = { state, usage: this.#measure() };
    return this.#measured.usage;
  }

  #measure() {
    const sizes = this.sizesAt();
    const reports = new Map();
    for (const { nodeId } of this.map.members)
      if (this.isUp(nodeId)) {
        const limit = { bytes: this.machines.get(nodeId).limit, entries: Infinity, heapBytes: Infinity };
        const machine = { limit, reserved: NO_USAGE, fatalBytes: Infinity, evicts: this.evicts };
        reports.set(nodeId, { limit, machine, shards: new Map() });
      }
    for (const [shard, bytes] of sizes.entries()) {
      const groups = this.data.groups
        .filter(({ position }) => position % sizes.length === shard)
        .map((group) => ({ position: group.position % SHARDS_MAX, share: group.bytes / bytes }));
      const size = { bytes, entries: bytes, heapBytes: 0, evictions: 0, revision: bytes };
      for (const node of this.voters[shard])
        reports.get(node)?.shards.set(shard, { ...size, sample: { groups, explained: 1 } });
    }
    for (const [node, report] of reports)
      reports.set(node, this.machines.get(node).fills.observe(report, this.map));
    return fleetUsage(this.map, reports);
  }

  join(machine) {
    const member = this.#start(machine);
    this.#apply({ type: "add-member", member, formerBoots: [], speaks: CLUSTER_VERSION_MAX });
    return member.nodeId;
  }

  stop(nodeId) {
    this.#apply({ type: "set-member-state", nodeId, boot: nodeId, state: "draining" });
  }

  crash(node) {
    Object.assign(this.machines.get(node), { state: "dead", sinceMs: this.nowMs });
  }

  /** Lets the cluster decide once, and completes some moves. Returns whether anything has changed or is under way. */
  tick() {
    this.nowMs += TICK_MS;
    const { map: before, usage, nowMs } = this;
    const gossip = new Map(
      before.members.map(({ nodeId, boot, address }) => [
        nodeId,
        { ...this.machines.get(nodeId), boot, address, speaks: CLUSTER_VERSION_MAX },
      ]),
    );
    const trends = this.#history.observe(before, gossip, usage, nowMs);
    const reports = new Map(
      [before.systemVoters, ...this.voters].map((voters, group) => [
        group,
        { voters, votersOutgoing: [], learners: [], lagging: [], mapVersion: before.version, stateBytes: 0 },
      ]),
    );
    const situation = { map: before, gossip, reports, usage, trends, nowMs };
    for (const command of planControl({ ...situation, membersChangedAtMs: this.#changedAtMs }, this.#options))
      this.#apply(command);
    for (const [shard, { wanted: to }] of this.map.shards.entries()) {
      const from = before.shards[shard].wanted;
      if (to.every((node) => from.includes(node))) continue;
      this.moves.push({ shard, from, to });
      this.onMove(this.moves.at(-1));
    }
    this.peak = Math.max(this.peak, ...this.running.map((node) => this.fillOf(node)));
    if (this.map === before && this.#limits !== null) this.#reshard(usage, trends);
    return this.#completeMoves() || this.map !== before;
  }

  /** Ticks until nothing happens any more. Throws if the plan does not end. */
  settle(ticksMax = 1_500) {
    for (let [ticks, quiet] = [0, 0]; quiet < QUIET_TICKS; ticks++) {
      if (ticks > ticksMax) throw new Error(`the plan does not end: ${JSON.stringify(this.moves.slice(-6))}`);
      quiet = this.tick() ? 0 : quiet + 1;
    }
    if (this.#isMoving) throw new Error("a move never completes");
    return this;
  }

  get #isMoving() {
    return this.voters.some((voters, shard) =>
      this.#holders(shard).some((node) => this.isUp(node) && !voters.includes(node)),
    );
  }

  #holders(shard) {
    return [...new Set([...this.voters[shard], ...this.map.shards[shard].wanted])];
  }

  #completeMoves() {
    const wasMoving = this.#isMoving;
    this.voters = this.voters.map((voters, shard) => {
      const { wanted } = this.map.shards[shard];
      const present = wanted.filter((node) => voters.includes(node) || this.isUp(node));
      // A former voter stays in place of each wanted one that died before it had its copy, as in `shard-steps.ts`.
      const staying = voters
        .filter((node) => !wanted.includes(node))
        .slice(0, wanted.length - present.length);
      return this.#random.nextBelow(3) > 0 ? [...present, ...staying] : voters;
    });
    return wasMoving;
  }

  #reshard(usage, trends) {
    const { map } = this;
    const proposals = placementPlan(map, usage, trends).reshardings(policyOf(map, this.#limits));
    const { shards } = this.#timer.due(map.shardCount, proposals, this.nowMs) ?? {};
    if (shards === undefined || shards > this.#limits.shardsMax) return;
    const parents = Array.from({ length: shards }, (_, shard) => shard % map.shardCount);
    if (shards < map.shardCount) {
      // A merge waits unless the parents have room for the copies of their children.
      const [merged, present] = [this.sizesAt(map.shardCount / 2), this.sizesAt()];
      const copies = (node) =>
        merged.reduce(
          (sum, bytes, at) => sum + (this.#holders(at).includes(node) ? bytes - present[at] : 0),
          0,
        );
      const fits = (node) => this.fillOf(node) + copies(node) / this.machines.get(node).limit <= 0.9;
      if (!this.running.every(fits)) return;
      parents.length = map.shardCount / 2;
      parents.splice(0, parents.length, ...parents.keys());
    }
    const placements = parents.map((parent) => map.shards[parent]);
    this.map = { ...withShards(map, parents.length), shards: placements, version: map.version + 1 };
    this.voters = parents.map((parent) => this.voters[parent]);
    this.shardCounts.push(parents.length);
  }

  #start(machine) {
    const { limit, zone = "", ...flags } = typeof machine === "number" ? { limit: machine } : machine;
    const address = { host: `10.0.1.${++this.#started}`, port: 7946 };
    const member = { ...identity(this.#started, zone), address, ...flags };
    this.machines.set(member.nodeId, {
      limit,
      state: "alive",
      sinceMs: this.nowMs,
      fills: new FillHistory(),
    });
    return member;
  }

  #apply(command) {
    const map = applyMapCommand(this.map, command);
    if (map.type === "refused") throw new Error(map.message);
    if (map.members !== this.map.members) this.#changedAtMs = this.nowMs;
    this.map = map;
  }
}
