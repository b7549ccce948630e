/**
 * The cluster on which failure drills run. It replaces the cluster of the storm, whose shards, replication factor and size are
 * arbitrary. This file knows the true machine and zone of each node, and reads the state of groups from their replicas, never
 * from a status.
 */
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { FaultKind } from "../fault-kind.ts";
import type { BootOptions } from "../fleet-options.ts";
import type { FleetLife, Machine } from "../machine.ts";
import { pick } from "../pick.ts";
import { FleetGroups } from "../scenarios/fleet-groups.ts";
import { type Episode, runningSeeds } from "./episode.ts";

/** The replication factor. */
export const COPIES = 3;
/** The memory limit of each node. */
export const NODE_BYTES = 1024 * 1024;
const SHARDS = 4;
const NODES_WITH_ZONES = 6;
/** No drill lasts this long, so only a successor can replace a dead member. */
const LONG_GRACE_MS = 3_600_000;
const DRAIN_TIMEOUT_MS = 25_000;
/** At this rate, a shard lacks its copy for several seconds. */
const SLOW_COPY_BYTES_PER_SECOND = 128 * 1024;

/** A kind of failure domain. */
export type Domain = "machine" | "zone";

/** Founds a cluster, and kills and restarts its nodes. Each node has a {@link Machine} of the simulator, as a pod has an address. */
export class DrillFleet {
  readonly view: FleetGroups;
  readonly #episode: Episode;
  readonly #domains = new Map<Machine, Readonly<Record<Domain, string>>>();
  readonly #options: BootOptions;

  /** Ends all running processes, and starts nodes in a layout that suits the `kinds`. */
  constructor(episode: Episode, kinds: readonly FaultKind[]) {
    const { fleet, judge, random } = episode;
    this.#episode = episode;
    this.view = new FleetGroups(fleet);
    for (const life of fleet.lives) fleet.kill(life, "power-lost");
    for (const machine of fleet.machines) machine.lost = true;
    fleet.onEvent = () => {};
    judge.watch({}, () => {});

    const zones = kinds.includes("zone-outage") ? pick(random, [2, 3, 3, 3, 3, 3]) : 0;
    const isShared = kinds.includes("shared-machines");
    const nodes = zones > 0 ? NODES_WITH_ZONES : random.nextBetween(COPIES, isShared ? 5 : 4);
    const machines = isShared ? random.nextBetween(Math.max(2, zones), nodes - 1) : nodes;
    const hasSuccessors = kinds.includes("empty-return") && random.nextBelow(4) > 0;
    this.#options = {
      shards: SHARDS,
      replicationFactor: COPIES,
      maxMemoryBytes: NODE_BYTES,
      evictionPolicy: pick(random, ["none", "lru"] as const),
      snapshotBytesPerSecondMax: pick(random, [0, SLOW_COPY_BYTES_PER_SECOND]),
      drainTimeoutMs: DRAIN_TIMEOUT_MS,
      autoRecoverMs: 0,
      backupTo: "",
      replaceNamesake: hasSuccessors,
      ...(hasSuccessors && zones === 0 ? { deadGraceMs: LONG_GRACE_MS } : {}),
    };
    for (let node = 0; node < nodes; node++) {
      const machine = node % machines;
      const zone = zones === 0 ? "" : `zone-${machine % zones}`;
      this.#domains.set(fleet.addMachine(), { machine: `machine-${machine}`, zone });
    }
    for (const place of this.#domains.keys()) {
      const seeds = fleet.lives.slice(0, 1).map(({ host }) => host.name);
      fleet.boot(place, seeds, this.#optionsAt(place));
    }
  }

  /** The running nodes of each machine or zone. */
  livesBy(domain: Domain): readonly (readonly FleetLife[])[] {
    const { lives } = this.#episode.fleet;
    const nameOf = ({ host }: FleetLife) => this.#domains.get(host)?.[domain];
    return [...new Set(lives.map(nameOf))].map((name) => lives.filter((life) => nameOf(life) === name));
  }

  /** Draws a member for a request. It avoids those that are starting, which may learn of their removal and never respond. */
  drawMember(): FleetLife {
    const { fleet, random } = this.#episode;
    const started = fleet.members.filter(({ node }) => node.startGate.reason === null);
    return pick(random, started.length > 0 ? started : fleet.members);
  }

  /** Returns a group that would have no leader or no majority of running voters without the nodes `lost`. */
  stoppedGroup(lost: readonly FleetLife[] = []): GroupId | undefined {
    const running = this.#episode.fleet.lives.flatMap((life) =>
      lost.includes(life) ? [] : life.node.nodeId,
    );
    return this.view.groups.find((group) => {
      const voters = this.view.votersOf(group);
      // The product's rule for majorities is under test, so it is not used here.
      return 2 * voters.filter((voter) => running.includes(voter)).length <= voters.length;
    });
  }

  /** Draws one of the `failures`. It is one that stops a group, if there is any. */
  worstOf(failures: readonly (readonly FleetLife[])[]): readonly FleetLife[] {
    const harmful = failures.filter((lost) => this.stoppedGroup(lost) !== undefined);
    return pick(this.#episode.random, harmful.length > 0 ? harmful : failures);
  }

  /** Ends the `victims` at the same moment. */
  kill(victims: readonly FleetLife[]): void {
    const { fleet, random } = this.#episode;
    const manner = pick(random, ["killed", "power-lost"] as const);
    for (const life of victims) fleet.kill(life, manner);
  }

  /** Starts every node that is down. With `areEmpty`, each gets a new disk, and perhaps a new address. */
  restart(areEmpty: boolean): void {
    const { fleet, random } = this.#episode;
    for (const place of this.#domains.keys()) {
      if (place.life !== null) continue;
      if (areEmpty) fleet.replaceDisk(place);
      if (areEmpty && random.nextBelow(2) === 0) fleet.readdress(place);
      place.lost = false;
      fleet.boot(place, runningSeeds(this.#episode, place), this.#optionsAt(place));
    }
  }

  /** The number of running nodes that hold data of `group`. */
  copiesOf(group: GroupId): number {
    const holds = (life: FleetLife): boolean => (this.view.replica(life, group)?.raft.applied ?? 0) > 0;
    return this.#episode.fleet.lives.filter(holds).length;
  }

  /**
   * Returns why the fleet has not recovered, or null if every node is ready and any one of them may die. Moves for balance may
   * still follow, because the probation of new members can take minutes.
   */
  whatIsDegraded(): string | null {
    const lives = new Map(this.#episode.fleet.lives.map((life) => [life.node.nodeId, life]));
    for (const { name, node } of lives.values()) {
      const reason = node.notReadyReason();
      if (reason !== null) return `${name} is not ready: ${reason}`;
    }
    for (const group of this.view.groups) {
      const voters = this.view.votersOf(group);
      const agrees = (voter: NodeId): boolean => {
        const own = lives.get(voter)?.node.groups.get(group)?.raft.configuration;
        return own?.votersOutgoing.length === 0 && own.voters.join() === voters.join();
      };
      if (voters.length < COPIES || !voters.every(agrees))
        return `group ${group} has ${voters.filter(agrees).length} current voters of ${voters.length}`;
    }
    return null;
  }

  #optionsAt(place: Machine): BootOptions {
    return { ...this.#options, ...this.#domains.get(place), name: `pod-${place.number}` };
  }
}
