/**
 * Fleets in a storm, one seed each: loss, reordering, broken links, one-way and two-way partitions, isolation, deaths
 * and departures under a load that is not idempotent. Afterwards the network heals, and then every acknowledged increment is there,
 * none is there twice, and all replicas are equal. `STORM_SEEDS=100 STORM_FIRST=5000` runs more of them.
 */
// @tier full-compute
import { expect, test } from "vitest";
import type { RaftGroup } from "../../../src/consensus/host/raft-group.ts";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { groupId } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

/** Seeds that once found something. 3022: a node isolated until it was removed. 7039: one removed before it knew it was in. */
const KNOWN_SEEDS = [3_022, 7_039, 3_020, 3_023];
const SEEDS =
  process.env.STORM_SEEDS === undefined
    ? KNOWN_SEEDS
    : Array.from(
        { length: Number(process.env.STORM_SEEDS) },
        (_, at) => Number(process.env.STORM_FIRST ?? 1) + at,
      );
const SHARDS = 4;
const KEYS = 12;
const STEPS = 14;
const NODES = 5;
/** Of a client between an answer and its next request. Shorter ones only cost time: what finds something is when a request meets a fault. */
const PAUSE_MS_MAX = 50;
const OPTIONS = { shards: SHARDS, deadGraceMs: 3_000 };

class Storm {
  readonly cluster: VirtualCluster;
  readonly random: Random;
  readonly story: string[] = [];
  readonly acknowledged = new Map<string, number>();
  /** Increments of which nobody can say whether they were applied. */
  readonly open = new Map<string, number>();
  /** What the clients of each node have asked for and had no answer to yet. */
  readonly #asked = new Map<VirtualMember, string[]>();
  #stopped = false;
  #machines = 0;

  constructor(seed: number) {
    this.cluster = new VirtualCluster(seed);
    this.random = new Random(seed, 0x570);
    this.cluster.network.setConditions({
      lossRate: this.random.nextFloat() * 0.1,
      duplicateRate: this.random.nextFloat() * 0.05,
      reorderRate: this.random.nextFloat() * 0.1,
      jitterMs: this.random.nextFloat() * 4,
    });
  }

  /** Nodes that run and that the cluster counts on. */
  get living(): readonly VirtualMember[] {
    return this.cluster.living.filter(({ node }) => !node.standing.isRemoved);
  }

  async grow(): Promise<void> {
    this.cluster.start(++this.#machines, [], OPTIONS);
    await this.cluster.until(() => this.cluster.ready, 5_000);
    for (let node = 1; node < NODES; node++) this.cluster.start(++this.#machines, [1, 2, 3], OPTIONS);
    expect(await this.cluster.until(() => this.settled, 60_000)).toBe(true);
    for (const member of this.living) this.load(member);
  }

  get settled(): boolean {
    for (const member of this.cluster.living) if (member.node.standing.isRemoved) this.#retire(member);
    return this.cluster.ready && this.cluster.settledWith(3);
  }

  /** Two clients that increment random counters through `member` for as long as it lives. */
  load(member: VirtualMember): void {
    for (let client = 0; client < 2; client++) void this.#client(member);
  }

  async step(): Promise<void> {
    await this.#runWithResets(300 + this.random.nextBelow(2_500));
    const one = this.#pick();
    const other = this.#pick();
    const dice = this.random.nextBelow(10);
    if (dice < 4 && one !== other) {
      this.#tell(`partition ${name(one)} from ${name(other)}`);
      this.cluster.network.partition(one.address, other.address, this.random.nextBelow(2) === 0);
    } else if (dice < 6) {
      this.#tell(`isolate ${name(one)}`);
      for (const each of this.living)
        if (each !== one) this.cluster.network.partition(one.address, each.address);
    } else if (dice < 7) {
      this.#heal();
    } else if (this.living.length >= NODES) {
      await this.#replace(one, dice < 8 ? "kill" : "leave");
    }
  }

  async calm(): Promise<void> {
    this.#heal();
    this.cluster.network.setConditions({ lossRate: 0, duplicateRate: 0, reorderRate: 0 });
    this.#stopped = true;
    const calm = await this.cluster.until(() => this.settled, 120_000);
    expect(calm, this.story.join("\n")).toBe(true);
    await this.cluster.run(4_000);
  }

  async checkCounts(): Promise<void> {
    const via = this.#pick();
    for (const [key, count] of this.acknowledged) {
      const value = Number(await this.cluster.settle(via.node.cache.consistentGet(key)));
      expect(value, `${key} lost\n${this.story.join("\n")}`).toBeGreaterThanOrEqual(count);
      const most = count + (this.open.get(key) ?? 0);
      expect(value, `${key} doubled\n${this.story.join("\n")}`).toBeLessThanOrEqual(most);
    }
  }

  checkReplicas(): void {
    for (let shard = 1; shard <= SHARDS; shard++) {
      const replicas = this.living
        .map(({ node }) => node.groups.get(groupId(shard)))
        .filter((replica) => replica?.raft.configuration.voters.includes(replica.raft.self) === true);
      expect(replicas).toHaveLength(3);
      expect(new Set(replicas.map(stateOf)).size, `shard ${shard - 1} differs`).toBe(1);
    }
  }

  /** In memory mode two deaths at a time may cost a majority, which nothing brings back: one at a time, in peace. */
  async #replace(member: VirtualMember, how: "kill" | "leave"): Promise<void> {
    this.#heal();
    if (!(await this.cluster.until(() => this.settled, 60_000)) || !member.alive) return;
    this.#tell(`${how} ${name(member)}`);
    if (how === "kill") {
      this.#leaveOpen(member);
      this.cluster.kill(member, this.random.nextBelow(2) === 0 ? "killed" : "power-lost");
    } else {
      await this.cluster.settle(
        member.node.leave(async () => {}),
        40_000,
      );
      this.#retire(member);
    }
    const seeds = this.living.map((each) => Number(name(each).slice(1)));
    this.load(this.cluster.start(++this.#machines, seeds, OPTIONS));
  }

  /** Its clients end with it: whatever they had asked for may have been applied. */
  #leaveOpen(member: VirtualMember): void {
    for (const key of this.#asked.get(member) ?? []) add(this.open, key, 1);
  }

  #retire(member: VirtualMember): void {
    this.#leaveOpen(member);
    member.alive = false;
    member.clock.halt();
    this.#tell(`${name(member)} is no member any more`);
  }

  async #client(member: VirtualMember): Promise<void> {
    while (!this.#stopped && member.alive) {
      const key = `counter:${this.random.nextBelow(KEYS)}`;
      const asked = this.#asked.get(member) ?? [];
      this.#asked.set(member, [...asked, key]);
      try {
        await member.node.cache.increment(key, 1, { timeoutMs: 3_000 });
        add(this.acknowledged, key, 1);
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        if (error.ambiguous) add(this.open, key, 1);
      }
      const waiting = this.#asked.get(member) ?? [];
      waiting.splice(waiting.indexOf(key), 1);
      await new Promise<void>(
        (resolve) => void member.clock.setTimer(this.random.nextFloat() * PAUSE_MS_MAX, resolve),
      );
    }
  }

  /** Links break at random while time passes: what was on its way is sent again, and must not count twice. */
  async #runWithResets(durationMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
      await this.cluster.run(50);
      const { links } = this.#pick().node;
      links.channel(this.#pick().node.nodeId)?.destroy(new Error("reset by the storm"));
    }
  }

  #heal(): void {
    this.#tell("heal");
    this.cluster.network.heal();
  }

  #pick(): VirtualMember {
    const { living } = this;
    return living[this.random.nextBelow(living.length)] as VirtualMember;
  }

  #tell(what: string): void {
    this.story.push(`${this.cluster.clock.nowMs().toFixed(0)} ms: ${what}`);
  }
}

function name({ node }: VirtualMember): string {
  return node.options.name;
}

function add(counts: Map<string, number>, key: string, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}

function stateOf(replica: RaftGroup<unknown> | undefined): string {
  if (!(replica?.machine instanceof ShardMachine)) throw new Error("a shard has a shard machine");
  return `${replica.raft.applied} ${replica.machine.cache.digest()}`;
}

for (const seed of SEEDS) {
  test(`storm ${seed} loses nothing, doubles nothing, and ends in calm`, async () => {
    const storm = new Storm(seed);
    await storm.grow();
    for (let step = 0; step < STEPS; step++) await storm.step();
    await storm.calm();
    await storm.checkCounts();
    storm.checkReplicas();
  });
}
