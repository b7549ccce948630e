/**
 * Each trial gives all replicas of one key a lease, keeps one holder from learning of a change, and writes the key. At the moment of the
 * acknowledgement, no replica may answer with the old value. That holder has the slowest clock that leases allow, and the others the fastest.
 */

import type { Raft } from "../../../consensus/raft/raft.ts";
import { type GroupId, groupOfShard, shardOfGroup } from "../../../foundation/base/ids.ts";
import { driftingClockOf, FASTEST_RATE, SLOWEST_RATE } from "../../drifting-clock.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

/** A short tick lets a leader commit as soon as a lease has ended. */
const OPTIONS = { readLeases: true, tickMs: 20, electionTimeoutTicks: 50 };
const LIMIT_MS = 60_000;
const WRITE_DELAY_MS_MAX = 500;
const STALL_MS = 600;
const TTL_MS = 100;

interface Roles {
  readonly group: GroupId;
  readonly leader: FleetLife;
  /** The follower that is kept from learning of the write. `other` is the second follower. */
  readonly holder: FleetLife;
  readonly other: FleetLife;
}

export const readLeases: Scenario = {
  name: "read-leases",
  meaning:
    "holders of read leases are cut off or stall while leaders, voters and shards change: no read is stale",
  storage: "disk",
  shards: [1],
  async run(world) {
    const trials = await LeaseTrials.found(world);
    await trials.cutOff(SLOWEST_RATE);
    await trials.stalls();
    await trials.expiry();
    await trials.transfer();
    await trials.electionAfterRestart();
    await trials.removal();
    await trials.reshard(2);
    await trials.reshard(1);
    await trials.suspend();
    await runClients(world);
  },
};

export const leasesInRecovery: Scenario = {
  name: "leases-in-recovery",
  meaning: "a shard is recovered by force while its lost voters hold read leases: no read is stale",
  storage: "memory",
  shards: [1],
  losesHistory: true,
  async run(world) {
    await (await LeaseTrials.found(world)).forcedRecovery();
    await runClients(world);
  },
};

async function runClients(world: ScenarioWorld): Promise<void> {
  world.workload.start();
  await world.pass(2_000);
}

export class LeaseTrials {
  readonly #world: ScenarioWorld;
  /** With two shards, this key belongs to the second. */
  readonly #key: string;
  #value = 0;

  private constructor(world: ScenarioWorld) {
    let number = 0;
    while (world.fleet.keyHash.modulo(`leased-${number}`, 2) !== 1) number++;
    this.#world = world;
    this.#key = `leased-${number}`;
  }

  static async found(world: ScenarioWorld): Promise<LeaseTrials> {
    world.fleet.drawLeaseRate = () => FASTEST_RATE;
    world.fleet.network.setConditions({ delayMs: 0.2 + world.drawMs(2), jitterMs: 0.2 });
    await world.found(5, () => OPTIONS);
    return new LeaseTrials(world);
  }

  /** The holder's clock runs at `rate` from the moment at which it is cut off. */
  async cutOff(rate: number): Promise<void> {
    const { leader, holder } = await this.#begin("a holder is cut off, and its wall clock is set back");
    this.#isolate(holder);
    driftingClockOf(holder.node).setRate(rate);
    holder.process.wallSkewMs -= STALL_MS;
    const tookMs = await this.#write(leader);
    this.#world.measure("write beside a lost holder (ms)", tookMs);
    this.#world.demand(tookMs < WRITE_DELAY_MS_MAX, "a lost holder delays a write by less than 0.5 s");
  }

  async stalls(): Promise<void> {
    const paused = await this.#begin("a holder is paused");
    this.#world.fleet.pause(paused.holder, STALL_MS);
    await this.#write(paused.leader);
    const { leader } = await this.#begin("the holders have a write, but do not know that it is committed");
    await this.#write(leader);
  }

  async suspend(): Promise<void> {
    const { leader, holder } = await this.#begin("a holder is suspended");
    driftingClockOf(holder.node).suspend(STALL_MS);
    this.#world.fleet.pause(holder, STALL_MS);
    await this.#write(leader);
    this.#world.demand(holder.node.groups.leases.clockFaults > 0, "a suspended holder reports its clock");
  }

  async expiry(): Promise<void> {
    const world = this.#world;
    const { leader, holder } = await this.#begin("the key expires while a holder is cut off");
    await world.settled(leader.node.cache.expire(this.#key, TTL_MS), "the expiry is set", LIMIT_MS);
    await world.pass(TTL_MS / 2);
    this.#isolate(holder);
    await world.pass(TTL_MS / 2);
    world.demand(this.#read(holder) == null, "a leased read returns no expired key");
  }

  async transfer(): Promise<void> {
    const { group, leader, holder, other } = await this.#begin("the leader hands over without a holder");
    this.#isolate(holder);
    this.#drive(leader, group, (raft) => raft.transferLeader(other.node.nodeId));
    await this.#write(other);
  }

  async electionAfterRestart(): Promise<void> {
    const { fleet } = this.#world;
    const { host } = (await this.#begin("a voter restarts")).other;
    fleet.kill(host.life as FleetLife, "killed");
    const restarted = fleet.boot(host, this.#world.livingSeeds(), OPTIONS);
    const { group, leader, holder, other } = await this.#begin(
      "it is elected at once, without the leader",
      restarted,
    );
    this.#isolate(leader);
    this.#drive(holder, group, (raft) => raft.forgetLeader());
    this.#drive(other, group, (raft) => raft.campaign());
    await this.#write(other);
  }

  async removal(): Promise<void> {
    const { group, leader, holder } = await this.#begin("a holder is removed without its knowledge");
    const steps = [{ type: "remove", node: holder.node.nodeId }] as const;
    this.#isolate(holder);
    this.#drive(leader, group, (raft) => raft.proposeMembership({ type: "simple", steps }));
    await this.#write(leader);
  }

  /** The holder stalls when it has stored the entry that takes the key from its shard, but has not applied it. */
  async reshard(target: number): Promise<void> {
    const world = this.#world;
    const { group, leader, holder } = await this.#begin(`the key moves to one of ${target} shards`);
    const { control, shards } = leader.node;
    const mapVersion = control.map?.version ?? 0;
    const ordered = control.system.propose(
      { type: "set-shard-target", target, isPaused: false, mapVersion },
      LIMIT_MS,
    );
    const hasMoved = (): boolean => {
      const fence = shards.machine(shardOfGroup(group))?.cache.fence;
      this.#read(holder, group);
      return fence?.isRetired === true || fence?.admits(this.#key) === false;
    };
    world.demand(await world.fleet.clock.runUntil(hasMoved, LIMIT_MS), "the key leaves its shard");
    world.fleet.pause(holder, STALL_MS);
    const replica = holder.node.shards.leased(shardOfGroup(group));
    const reply = replica?.read({ type: "get", key: this.#key });
    world.demand(reply === undefined, "a holder does not answer for a key that has left its shard");
    await this.#write(leader);
    await world.settled(ordered, "the order is confirmed", LIMIT_MS);
    await world.until("the change of shards ends", LIMIT_MS, () =>
      control.map?.split === undefined ? null : "not yet",
    );
  }

  async forcedRecovery(): Promise<void> {
    const world = this.#world;
    const { group, leader, holder, other } = await this.#begin("a replica is forced just after a partition");
    for (const life of [leader, holder]) this.#isolate(life);
    other.node.groups.force(group, () => world.fail("the survivor has a replica", other.name));
    world.measure("write after the recovery (ms)", await this.#write(other));
    for (const life of [leader, holder]) world.lose(life);
  }

  /** Heals the fleet, and reads until every replica of the key has a lease. `preferred` gets the role `other` if it is a follower. */
  async #begin(title: string, preferred?: FleetLife): Promise<Roles> {
    const world = this.#world;
    const { fleet, view } = world;
    fleet.network.heal();
    await world.pass(STALL_MS);
    await world.whole("the cluster is healthy", LIMIT_MS);
    await this.#write(world.reader());
    const group = groupOfShard(world.reader().node.router.shardOf(this.#key));
    const voters = (): FleetLife[] =>
      fleet.lives.filter(({ node }) => view.votersOf(group).includes(node.nodeId));
    // After a split or merge, a router's first request makes the shard confirm the layout.
    const reads = fleet.members.map(({ node }) => node.cache.consistentGet(this.#key));
    await world.settled(Promise.all(reads), "every node reads", LIMIT_MS);
    await world.until("all replicas answer under a lease", LIMIT_MS, () => {
      const holders = voters().filter((life) => this.#read(life) !== undefined);
      return holders.length === 3 ? null : `${holders.length} do`;
    });
    const leader = view.leaderOf(group) as FleetLife;
    const followers = world.random.shuffle(voters().filter((life) => life !== leader));
    const [holder, other] = (followers[0] === preferred ? followers.reverse() : followers) as [
      FleetLife,
      FleetLife,
    ];
    for (const life of fleet.lives)
      driftingClockOf(life.node).setRate(life === holder ? SLOWEST_RATE : FASTEST_RATE);
    world.say(`${title}: ${leader.name} leads, and ${holder.name} is the holder`);
    return { group, leader, holder, other };
  }

  /** Writes the next value and reads it everywhere, also on paused nodes as if they resumed now. Returns how long the write took. */
  async #write(through: FleetLife): Promise<number> {
    const world = this.#world;
    const value = String(++this.#value);
    const stale = through.node.cache
      .put(this.#key, value, { timeoutMs: LIMIT_MS })
      .then(() =>
        world.fleet.members.filter((life) => ![undefined, value].includes(this.#read(life) as string)),
      );
    const tookMs = await world.settled(stale, "a write is acknowledged", LIMIT_MS);
    const names = (await stale).map(({ name }) => name);
    world.demand(
      names.length === 0,
      "a leased read sees the write before it",
      () => `stale on ${names.join(", ")}`,
    );
    return tookMs;
  }

  #read({ node: { router } }: FleetLife, group?: GroupId): unknown {
    const shard = group === undefined ? router.shardOf(this.#key) : shardOfGroup(group);
    return router.readNow(shard, { type: "get", key: this.#key }, "lease");
  }

  #isolate(life: FleetLife): void {
    const { fleet } = this.#world;
    for (const peer of fleet.lives) if (peer !== life) fleet.network.partition(life.address, peer.address);
  }

  #drive(life: FleetLife, group: GroupId, action: (raft: Raft) => unknown): void {
    action(
      this.#world.view.replica(life, group)?.raft ?? this.#world.fail("a voter has a replica", life.name),
    );
    life.node.groups.markDirty(group);
  }
}
