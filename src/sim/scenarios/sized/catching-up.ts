/** Replicas catch up with a full shard whose writers are faster than its snapshots. */
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { groupOfShard, shardId } from "../../../foundation/base/ids.ts";
import { PAGE_BYTES } from "../../../storage/store/collections/paged-string.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";
import { HealthyMajority } from "./healthy-majority.ts";
import { demandData, storeData } from "./stored-data.ts";

const KIB = 1_024;
const DATA_BYTES = 2_048 * KIB;
const OPTIONS = {
  maxMemoryBytes: 2_560 * KIB,
  evictionPolicy: "none",
  snapshotBytesPerSecondMax: 384 * KIB,
} as const;
const SHORT_LOGS = {
  logBytesMin: 8 * KIB,
  logBytesMax: 64 * KIB,
  logEntriesMax: 10_000,
  logEntriesMin: 4,
} as const;
/** A copy of this shard has a budget of about 680 KiB, of which the leader should hold little. */
const LEADER_LOG_BYTES_MAX = 320 * KIB;
/** Together the writers offer 500 KiB a second. */
const WRITERS = Object.freeze({ count: 5, valueBytes: 20 * KIB, intervalMs: 200 });
/** These writers send at a fixed rate, however late the replies are. */
const STEADY = Object.freeze({ bytesPerMs: 300, everyMs: 100, forMs: 12_000, timeoutMs: 2_000 });
const LIMIT_MS = 60_000;
const GROUP = groupOfShard(shardId(0));
const FULL_SHARD = { storage: "either", shards: [1], host: SHORT_LOGS } as const;

export const busyCopy: Scenario = {
  ...FULL_SHARD,
  name: "busy-copy",
  meaning:
    "writes outrun the copy for a new machine: one snapshot suffices, and writes are slowed but never fail",
  async run(world) {
    await fill(world, 2);
    const writers = new Writers(world, world.fleet.lives);
    world.workload.start();
    const leader = leaderOf(world);
    const { node } = world.bootNew(OPTIONS);
    const tookMs = await world.until("the new replica gets its vote", LIMIT_MS, () => {
      const { raft, lagging } = replicaOf(leader);
      const isSending = lagging.catchUps.get(node.nodeId)?.phase === "snapshot";
      world.demand(
        !isSending || raft.logBytes <= LEADER_LOG_BYTES_MAX,
        "the log travels beside the snapshot",
      );
      world.demand(node.bulk.counters.bytesReceived < 1.25 * DATA_BYTES, "one snapshot suffices");
      return raft.configuration.voters.includes(node.nodeId) ? null : "it is a learner";
    });
    world.measure("copied after (ms)", tookMs);
    await writers.stop();
    await demandData(world, "every key is kept");
  },
};

export const hopelessCopy: Scenario = {
  ...FULL_SHARD,
  name: "hopeless-copy",
  meaning:
    "a copy is far too slow for the writes: the writers go on, memory stays bounded, and the copy succeeds later",
  async run(world) {
    await fill(world, 2);
    // Either of them may lead when the copy begins.
    const senders = world.fleet.lives.map(({ node }) => node);
    for (const { bulk } of senders) bulk.bytesPerSecondMax = 16 * KIB;
    const writers = new Writers(world, world.fleet.lives);
    world.bootNew(OPTIONS);
    // The writers need 17 s at their own pace, and the copy may slow them for a few seconds.
    await world.until("the writers are not held back", 25_000, () => writers.lacking(4 * DATA_BYTES));
    const isAbandoned = senders.some(({ groups }) => groups.counters.catchUpsAbandoned > 0);
    world.demand(isAbandoned, "the backlog of the copy is bounded");
    await writers.stop();
    for (const { bulk } of senders) bulk.bytesPerSecondMax = DATA_BYTES;
    world.measure("copied after (ms)", await world.whole("the copy is made once it can be", LIMIT_MS));
    world.workload.start();
    await world.pass(1_000);
  },
};

export const slowFollower: Scenario = {
  ...FULL_SHARD,
  name: "slow-follower",
  meaning:
    "a follower's link is too slow for writers that do not wait for replies: no write fails, and reads of other keys stay prompt",
  async run(world) {
    await fill(world, 3);
    const leader = leaderOf(world);
    const slow = world.pick(world.fleet.lives.filter((life) => life !== leader));
    const healthy = world.fleet.lives.filter((life) => life !== slow);
    world.fleet.network.limitBandwidth(slow.address, STEADY.bytesPerMs * 0.65);
    const checker = new HealthyMajority(world);
    const value = new Uint8Array(STEADY.bytesPerMs * STEADY.everyMs);
    for (let step = 0; step < STEADY.forMs / STEADY.everyMs; step++) {
      const { cache } = world.pick(healthy).node;
      checker.write(cache.put(`steady-${step % 8}`, value, { timeoutMs: STEADY.timeoutMs }));
      checker.read(cache.consistentGet("unrelated"));
      await world.pass(STEADY.everyMs);
    }
    world.demand(leader.node.groups.counters.writesPaced > 0, "the follower slows the writers");
    world.measure("slowest read (ms)", await checker.judge());
    world.fleet.network.heal();
    await untilLevel(world, slow);
    world.workload.start();
    await world.pass(1_000);
  },
};

export const copyOfALargeValue: Scenario = {
  ...FULL_SHARD,
  name: "copy-of-a-large-value",
  meaning:
    "short writes replace the pages of a large value during its copy: the leader does not keep that value twice",
  async run(world) {
    await world.found(1, () => OPTIONS);
    const leader = leaderOf(world);
    const writeAt = async (offset: number, value: string): Promise<void> => {
      const command = { type: "set-range", key: "large", offset, value } as const;
      const written = new Promise((reply, fail) =>
        leader.node.router.write(shardId(0), command, 5_000, { reply, fail }),
      );
      await world.settled(written, "a write is answered", LIMIT_MS);
      await written;
    };
    for (const offset of [0, DATA_BYTES / 2]) await writeAt(offset, "x".repeat(DATA_BYTES / 2));
    const { node } = world.bootNew(OPTIONS);
    const copyOf = () => replicaOf(leader).lagging.catchUps.get(node.nodeId);
    await world.until("the copy begins", LIMIT_MS, () =>
      (copyOf()?.sentBytes ?? 0) > 0 ? null : "nothing is sent",
    );
    const copy = copyOf();
    let offset = 0;
    for (; offset < DATA_BYTES && copyOf() === copy && copy?.phase === "snapshot"; offset += PAGE_BYTES) {
      await writeAt(offset, "y");
      await world.pass(4);
    }
    world.demand(offset < 0.75 * DATA_BYTES, "former values stay within the budget of their copy");
    world.measure("replaced during one copy (KiB)", offset / KIB);
    await world.whole("the copy is made", LIMIT_MS);
    world.workload.start();
    await world.pass(1_000);
  },
};

export const fullFollowerReturns: Scenario = {
  ...FULL_SHARD,
  name: "full-follower-returns",
  meaning:
    "a full follower is cut off: a short gap needs no snapshot, and after a long one it never holds two states",
  async run(world) {
    await fill(world, 3);
    const leader = leaderOf(world);
    const follower = world.pick(world.fleet.lives.filter((life) => life !== leader));
    const { bulk, capacity } = follower.node;
    const before = bulk.counters.bytesReceived;
    const receivedBytes = (): number => bulk.counters.bytesReceived - before;
    await missWrites(world, follower, 5 * SHORT_LOGS.logBytesMax);
    await untilLevel(world, follower);
    world.demand(receivedBytes() < DATA_BYTES / 2, "a short gap is filled from the log");

    await missWrites(world, follower, DATA_BYTES);
    world.workload.start();
    await world.until("a long gap is filled by a snapshot", LIMIT_MS, () =>
      receivedBytes() > DATA_BYTES / 2 ? null : `${receivedBytes()} bytes have arrived`,
    );
    world.demand(
      capacity.held.bytes + receivedBytes() <= OPTIONS.maxMemoryBytes,
      "the old state makes room for the new one",
    );
    // The last replica with data can then lead only with the vote of the emptied one.
    if (world.random.nextBelow(2) === 0) world.lose(leaderOf(world));
    world.measure("caught up after (ms)", await untilLevel(world, follower));
    world.workload.stop();
    if (world.fleet.lives.length < 3) world.bootNew(OPTIONS);
    await demandData(world, "every key is kept");
  },
};

async function fill(world: ScenarioWorld, machines: number): Promise<void> {
  await world.found(machines, () => OPTIONS);
  await storeData(world, DATA_BYTES);
  await world.whole("all replicas have the data", LIMIT_MS);
}

/** Cuts `follower` off while `bytes` are written. */
async function missWrites(world: ScenarioWorld, follower: FleetLife, bytes: number): Promise<void> {
  const others = world.fleet.lives.filter((life) => life !== follower);
  const { network } = world.fleet;
  for (const { address } of others) network.partition(follower.address, address);
  const writers = new Writers(world, others);
  await world.until("the others take the writes", LIMIT_MS, () => writers.lacking(bytes));
  await writers.stop();
  // The connections would otherwise deliver the entries that they hold.
  for (const { address } of others) network.breakStreams(follower.address, address, "reset");
  network.heal();
}

function untilLevel(world: ScenarioWorld, follower: FleetLife): Promise<number> {
  const commit = Math.max(...world.fleet.lives.map((life) => replicaOf(life).raft.commit));
  return world.until("the follower catches up", LIMIT_MS, () =>
    replicaOf(follower).raft.applied >= commit ? null : "it is behind",
  );
}

function replicaOf({ node }: FleetLife): RaftGroup<unknown> {
  return node.groups.get(GROUP) as RaftGroup<unknown>;
}

function leaderOf(world: ScenarioWorld): FleetLife {
  return (
    world.fleet.lives.find((life) => replicaOf(life).isLeader) ?? world.fail("the shard has a leader", "")
  );
}

/** Clients that overwrite one key each, and wait for every reply. */
class Writers {
  readonly #world: ScenarioWorld;
  readonly #running: Promise<PromiseSettledResult<void>[]>;
  #writtenBytes = 0;
  #isStopped = false;

  constructor(world: ScenarioWorld, lives: readonly FleetLife[]) {
    this.#world = world;
    this.#running = Promise.allSettled(
      Array.from({ length: WRITERS.count }, (_, at) => this.#write(world.pick(lives), `busy-${at}`)),
    );
  }

  /** Returns null once `bytes` have been acknowledged. */
  lacking(bytes: number): string | null {
    return this.#writtenBytes >= bytes ? null : `${this.#writtenBytes} of ${bytes} bytes are written`;
  }

  /** Stops the writers, and ends the run if any write has failed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#world.settled(this.#running, "every write is answered", LIMIT_MS);
    for (const result of await this.#running)
      if (result.status === "rejected") this.#world.fail("no write fails", String(result.reason));
  }

  async #write({ node }: FleetLife, key: string): Promise<void> {
    const value = new Uint8Array(WRITERS.valueBytes);
    while (!this.#isStopped) {
      const due = new Promise<void>((resolve) => this.#world.later(WRITERS.intervalMs, resolve));
      await node.cache.put(key, value);
      this.#writtenBytes += value.length;
      await due;
    }
  }
}
