/**
 * The features of one seed: their node options, workloads and final checks. The storm draws one fault at a time from dozens, so it rarely
 * combines a given feature with a given transition. Episodes do: each starts all workloads of the mix and, with `overlap`, several
 * transitions within a fraction of a second.
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { servingVersion } from "../../fleet/cluster/split-commands.ts";
import type { NodeEvent } from "../../fleet/member/node-events.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type GroupId, nodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type { WorkerContext } from "../../foundation/ports/worker.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { CheckedWorkload } from "../faults/checked-workload.ts";
import { drawMember, type Fault } from "../faults/fault.ts";
import type { Storm } from "../faults/storm.ts";
import type { Fleet } from "../fleet.ts";
import type { Judge } from "../judge.ts";
import type { FleetLife, Machine } from "../machine.ts";
import { pick } from "../pick.ts";
import { KEY_PREFIXES } from "../redis/private-keys.ts";
import { RedisWorkload } from "../redis/redis-workload.ts";
import { VirtualBucket } from "../virtual-bucket.ts";
import type { Feature, Transition } from "./features.ts";
import { LiveMapWorkload } from "./live-map-workload.ts";
import { Meetings, transitionsBetween } from "./meetings.ts";
import { NearWorkload } from "./near-workload.ts";
import { BUCKET, checkBackup } from "./restored-backup.ts";
import { WatchWorkload } from "./watch-workload.ts";

const EPISODE_EVERY_MS = { min: 5_000, max: 25_000 };
/** The delay between attempts to start an episode, until the cluster is founded. */
const RETRY_MS = 250;
const OVERLAP_MS = 300;
const WORKLOADS: readonly FaultKind[] = ["redis", "watches", "near-caches"];
const MAP_CHANGES: readonly FaultKind[] = ["split", "merge", "reshard", "rule-change"];
const NODE_CHANGES: readonly FaultKind[] = ["join", "leave", "drain", "crash", "pause", "isolation"];
const AUTO_RECOVER_MS = 10_000;
const AUDIT_LIMIT_MS = 60_000;
/** The places that are the workers of one machine. The earlier ones are seeds. */
const WORKER_PLACES = [4, 5];
const WORKER_MACHINE = nodeId("0000000000000045");
const LIVE_MAP_PROMISE = "a map that says it is live is at most 5 seconds behind";
const REDIS_PROMISE = "a Redis connection gets the replies of its commands run one at a time";

/** The node options that the `enabled` features need. */
export function nodeOptionsOf(enabled: readonly FaultKind[]): Partial<NodeOptions> {
  return {
    ...(enabled.includes("crc16") ? { keyHash: "crc16" } : {}),
    ...(enabled.includes("backups") ? { backupTo: BUCKET, backupFullIntervalMs: 30_000 } : {}),
    ...(enabled.includes("auto-shards") ? { splitAfterMs: 2_000, mergeAfterMs: 10_000 } : {}),
    ...(enabled.includes("leases") ? { readLeases: true } : {}),
    ...(enabled.includes("auto-recovery") ? { autoRecoverMs: AUTO_RECOVER_MS } : {}),
  };
}

/** With `workers`, which worker runs at `place`. */
export function workerAt(place: Machine): WorkerContext | undefined {
  const number = WORKER_PLACES.indexOf(place.number) + 1;
  if (number === 0) return undefined;
  return { machine: WORKER_MACHINE, number, count: WORKER_PLACES.length, together: async () => {} };
}

export interface FeatureMixDeps {
  readonly fleet: Fleet;
  readonly judge: Judge;
  readonly random: Random;
  readonly enabled: readonly FaultKind[];
  /** Whether nodes may refuse writes at their memory limit. */
  readonly mayBeFull: boolean;
  readonly storm: () => Storm;
}

export class FeatureMix {
  readonly meetings: Meetings;
  readonly redis: RedisWorkload;
  readonly workloads: readonly CheckedWorkload[];
  readonly faults: readonly Fault[];
  readonly #deps: FeatureMixDeps;
  /** The newest map of the fleet's cluster. */
  #map: ClusterMap | null = null;
  readonly #leaderTerms = new Map<GroupId, number>();
  #phase: "founding" | "storm" | "healing" = "founding";

  constructor(deps: FeatureMixDeps) {
    const { fleet, judge, random, enabled } = deps;
    const meetings = new Meetings(() => fleet.nowMs);
    const use = (feature: Feature): void => {
      if (this.#phase === "storm") meetings.use(feature);
    };
    this.#deps = deps;
    this.meetings = meetings;
    this.redis = new RedisWorkload({
      ...deps,
      onUse(feature) {
        use(feature);
        if (feature !== "redis") deps.storm().count(feature, 1);
      },
      onViolation: (details, { name }) => judge.fail("redis", REDIS_PROMISE, details, [name]),
    });
    this.workloads = [new WatchWorkload(() => use("watches")), new NearWorkload(() => use("near-caches"))];
    let hasLostHistory = false;
    const liveMaps = new LiveMapWorkload({
      cutsOff: enabled.includes("isolation"),
      hasLostHistory: () => hasLostHistory,
      onViolation: (details, { name }) => judge.fail("live-maps", LIVE_MAP_PROMISE, details, [name]),
    });
    this.faults = [this.redis.fault, RULE_CHANGE, liveMaps];
    if (enabled.includes("backups")) fleet.bucket = new VirtualBucket(fleet.clock, random.fork());
    fleet.onEvent = (life, event) => this.#onEvent(life, event);
    fleet.onLife = ({ host }) => {
      if (host.lives > 1) meetings.pass("restart");
    };
    fleet.onLog = (message) => {
      if (!message.startsWith("automatic recovery of")) return;
      judge.allowLostHistory();
      hasLostHistory = true;
      deps.storm().count("auto-recovery", 1);
      meetings.use("auto-recovery");
    };
  }

  /** Called when fault injection begins. */
  begin(): void {
    const { enabled, storm } = this.#deps;
    this.#phase = "storm";
    for (const feature of ["crc16", "workers", "backups"] as const) {
      if (!enabled.includes(feature)) continue;
      storm().count(feature, 1);
      this.meetings.use(feature, Number.POSITIVE_INFINITY);
    }
    if (enabled.some((kind) => kind === "overlap" || WORKLOADS.includes(kind)))
      storm().later(RETRY_MS, () => this.#episode());
  }

  /** Called when fault injection ends. */
  end(): void {
    this.#phase = "healing";
    this.redis.stop();
  }

  /** Called when a leader has evicted `key`. */
  evicted(key: string): void {
    this.redis.evicted(key);
    this.meetings.use("eviction");
    if (this.#deps.enabled.includes("eviction")) this.#deps.storm().count("eviction", 1);
  }

  /** Runs the final checks, through `life` in a healthy fleet. */
  async check(life: FleetLife): Promise<void> {
    const { fleet, judge, enabled } = this.#deps;
    if (enabled.includes("redis")) {
      const audit = this.redis.audit(life);
      if (await fleet.settle(audit, AUDIT_LIMIT_MS)) await audit;
      else judge.fail("redis", REDIS_PROMISE, "a pipeline is never answered", judge.everybody());
    }
    const wrong = enabled.includes("backups") && judge.failure === null ? await checkBackup(fleet) : null;
    if (wrong !== null)
      judge.fail("backups", "a restored backup equals its cluster", wrong, judge.everybody());
  }

  /**
   * Replaces two of the three voters of a shard by empty machines, while the map changes. Returns false, with no effect, if there is no such
   * shard or the system group would lose its majority too. This comes last, because the recovery discards acknowledged writes.
   */
  async loseMajority(): Promise<boolean> {
    const { fleet, random, storm } = this.#deps;
    const { shards = [], systemVoters = [] } = this.#map ?? {};
    if (systemVoters.length < 5 || shards[0]?.wanted.length !== 3) return false;
    const victims = random.shuffle([...pick(random, shards).wanted]).slice(1);
    this.meetings.use("auto-recovery", Number.POSITIVE_INFINITY);
    storm().trigger(pick(random, MAP_CHANGES));
    await fleet.clock.runFor(random.nextFloat() * OVERLAP_MS);
    for (const life of fleet.lives.filter(({ node }) => victims.includes(node.nodeId))) {
      fleet.kill(life, "power-lost");
      fleet.replaceDisk(life.host);
      fleet.boot(
        life.host,
        fleet.lives.map(({ host }) => host.name),
      );
    }
    return true;
  }

  #episode(): void {
    const { fleet, random, enabled } = this.#deps;
    const storm = this.#deps.storm();
    const isFounded = fleet.members.length > 0;
    const pauseMs = isFounded ? random.nextBetween(EPISODE_EVERY_MS.min, EPISODE_EVERY_MS.max) : RETRY_MS;
    storm.later(pauseMs, () => this.#episode());
    if (!isFounded) return;
    const kinds = [...WORKLOADS];
    if (enabled.includes("overlap")) {
      storm.count("overlap", 1);
      // Each doubling doubles the cost of the rest of the run. The storm may add more.
      const hasSplit = this.#map?.foundingShards !== undefined;
      kinds.push(...MAP_CHANGES.filter((kind) => kind !== "split" || !hasSplit));
      kinds.push(...random.shuffle(NODE_CHANGES.filter((kind) => enabled.includes(kind))).slice(0, 1));
    }
    for (const kind of kinds) storm.later(random.nextFloat() * OVERLAP_MS, () => storm.trigger(kind));
  }

  #onEvent(life: FleetLife, event: NodeEvent): void {
    if (this.#deps.fleet.isStray(life)) return;
    if (event.type === "map-changed") this.#onMap(life.node.control.map);
    else if (event.type === "shard-moved") this.#pass("move");
    else if (event.type === "leader-changed" && event.leader === life.node.nodeId) {
      if (event.term > (this.#leaderTerms.get(event.group) ?? event.term)) this.#pass("leader");
      this.#leaderTerms.set(event.group, event.term);
    }
  }

  #onMap(map: ClusterMap | null): void {
    const before = this.#map;
    if (map === null || (map.clusterId === before?.clusterId && map.version <= before.version)) return;
    this.#map = map;
    if (before === null) return;
    for (const transition of transitionsBetween(before, map)) this.#pass(transition);
    if (servingVersion(map) > servingVersion(before) && this.#deps.enabled.includes("redis"))
      this.#deps.storm().later(0, () => this.#onLayout(servingVersion(map)));
  }

  /**
   * A doubling or halving may begin long after its request, and all nodes know of it within a round trip. So Redis clients start now. With `overlap`,
   * their node is paused first, and then routes their requests by the former number of shards.
   */
  #onLayout(layoutVersion: number): void {
    const { fleet, random, enabled } = this.#deps;
    const unaware = fleet.members.filter(({ node }) => node.router.shardMap.version < layoutVersion);
    if (unaware.length === 0) return;
    const life = pick(random, unaware);
    if (enabled.includes("overlap")) fleet.pause(life, random.nextFloat() * OVERLAP_MS);
    this.redis.burst(life);
  }

  #pass(transition: Transition): void {
    if (this.#phase !== "founding") this.meetings.pass(transition);
  }
}

// A member adds or removes a placement rule for the keys of some Redis clients. The cluster refuses that if it would move a key.

const RULE_CHANGE: Fault = {
  kind: "rule-change",
  inject(tools) {
    const life = drawMember(tools);
    if (life === null) return null;
    const { placement } = life.node;
    // Half of the patterns match no key, so that changes succeed late in a run too.
    const pattern = `redis-${tools.random.nextBelow(2 * KEY_PREFIXES)}:*:`;
    const action = placement.list().includes(pattern) ? "remove" : "add";
    placement.change(action, pattern, "by the simulator").catch((error: unknown) => {
      // Another member may have removed the rule.
      if (!(error instanceof CremaError || error instanceof RangeError)) throw error;
    });
    return `${action} ${pattern}, requested through ${life.name}`;
  },
};
