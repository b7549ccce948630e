/** A virtual cluster with transfers between accounts, and consumers that check the total after every consistent event. */
import { expect } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import type { NodeOptions } from "../../../../src/foundation/config/options.ts";
import { loadKeyHash } from "../../../../src/foundation/sharding/key-hash.ts";
import type { Router } from "../../../../src/requests/routing/router.ts";
import { differenceOf } from "../../../../src/sim/shard-contents.ts";
import { CacheMachine } from "../../../../src/storage/shard/cache-machine.ts";
import { NO_RUNNER } from "../../../../src/storage/shard/scripts/script-runner.ts";
import { decodeBatch, encodeBatch } from "../../../../src/streams/changes/stream/batch-codec.ts";
import type { ChangeStream } from "../../../../src/streams/changes/stream/change-stream.ts";
import type { Changes } from "../../../../src/streams/changes/stream/changes.ts";
import { Mirror } from "../../../../src/streams/changes/stream/mirror.ts";
import type { StreamBatch, StreamEvent } from "../../../../src/streams/changes/stream/stream-batch.ts";
import type { StreamOptions } from "../../../../src/streams/changes/stream/stream-options.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const RUNNER = { ...NO_RUNNER, hashModulo: (await loadKeyHash()).modulo };

export const SHARDS = 4;
export const ACCOUNTS = Array.from({ length: 40 }, (_, number) => `account${number}`);

export async function startCluster(
  seed: number,
  options: Partial<NodeOptions> = {},
): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(seed);
  for (const number of [1, 2, 3])
    cluster.start(number, number === 1 ? [] : [1], { shards: SHARDS, ...options });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  return cluster;
}

/** Runs `clients` transfers at all times. Returns how to stop. */
export function transfer(cluster: VirtualCluster, router: Router, clients = 8): () => Promise<void> {
  let isStopped = false;
  const loops = Array.from({ length: clients }, async () => {
    while (!isStopped) {
      const keys = cluster.random.shuffle([...ACCOUNTS]).slice(0, 3);
      const steps = keys.map((key, at) => ({
        shard: router.shardOf(key),
        command: { type: "increment", key, by: at === 0 ? -2 : 1 } as const,
        query: null,
      }));
      await new Promise((resolve) => router.transact(steps, [], 5_000, { reply: resolve, fail: resolve }));
    }
  });
  return async () => {
    isStopped = true;
    await cluster.settle(Promise.all(loops));
  };
}

export class Follower {
  readonly mirror = new Mirror(() => new CacheMachine({}, null, RUNNER, SHARD_COMMANDS));
  readonly events: StreamEvent[] = [];
  readonly batches: StreamBatch[] = [];
  last: StreamBatch | null = null;
  /** States in which the total was checked. */
  checks = 0;
  failure: unknown = null;
  stream: ChangeStream;

  /** Opens a stream that continues the mirror. */
  follow(changes: Changes, options: Partial<StreamOptions> = {}): this {
    this.stream?.close();
    this.last = null;
    this.stream = changes.open({ from: this.mirror.position ?? "snapshot", ...options });
    this.#read(this.stream).catch((error) => {
      this.failure = error;
    });
    return this;
  }

  /** A new follower that stands where this one stood after `count` batches. */
  after(count: number): Follower {
    const other = new Follower();
    for (const batch of this.batches.slice(0, count)) {
      other.mirror.apply(batch);
      other.events.push(...batch.events);
    }
    return other;
  }

  snapshots(): string[] {
    return this.events.flatMap((event) => (event.type === "snapshot-begin" ? [event.reason] : []));
  }

  async reachCut(cluster: VirtualCluster): Promise<void> {
    const cut = this.stream.requestCut();
    const isReached = () => this.last?.position.isConsistent === true && this.last.cut >= cut;
    await cluster.until(() => isReached() || this.failure !== null, 60_000);
    expect(this.failure).toBeNull();
    expect(isReached()).toBe(true);
  }

  async expectEqual(cluster: VirtualCluster): Promise<void> {
    await this.reachCut(cluster);
    const { ids } = cluster.living[0].node.router.shardMap;
    expect(this.mirror.position.shards).toHaveLength(ids.length);
    for (const shard of ids) {
      const leader = cluster.living.find(({ node }) => node.shards.group(shard)?.isReadyLeader);
      expect(differenceOf(leader.node.shards.machine(shard).cache, this.mirror.shard(shard))).toBeNull();
    }
  }

  async #read(stream: ChangeStream): Promise<void> {
    for await (const received of stream) {
      if (stream !== this.stream) return;
      const batch = decodeBatch(encodeBatch(received, received.cut % 2 === 0));
      const { events, position } = batch;
      const isWhole = this.mirror.position?.isConsistent && position.isConsistent;
      this.mirror.position = position;
      for (const event of events) {
        this.mirror.applyEvent(event);
        this.events.push(event);
        if (isWhole) this.#check();
      }
      if (position.isConsistent) this.#check();
      this.last = batch;
      this.batches.push(batch);
    }
  }

  #check(): void {
    let total = 0;
    for (const shard of this.mirror.position.shards.keys())
      for (const value of this.mirror
        .shard(shardId(shard))
        .query({ type: "get-many", keys: ACCOUNTS }, null) as string[])
        total += Number(value);
    if (total !== 0) throw new Error(`a consistent state has a total of ${total}`);
    this.checks++;
  }
}
