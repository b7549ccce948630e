import { expect, test } from "vitest";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const MIB = 2 ** 20;

test.each([
  { limitMib: 0, keepsAll: true },
  { limitMib: 128, keepsAll: false },
])(
  "with a limit of $limitMib MiB, a shard keeps 900 kB of changes for watchers, and their log entries: $keepsAll",
  async ({ limitMib, keepsAll }) => {
    const cluster = new VirtualCluster(1);
    const { node } = cluster.start(1, [], { shards: 16, maxMemoryBytes: limitMib * MIB });
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    const shard = node.router.shardOf("key");
    const write = { type: "set-many", pairs: [["key", "v".repeat(30_000)]], onlyIfAllAbsent: false };
    for (let count = 0; count < 30; count++)
      await cluster.settle(promisedReply((sink) => node.router.write(shard, write, 5_000, sink)));
    const { cache } = node.shards.machine(shard);
    expect(cache.changesSince(0)).toHaveLength(30);
    expect(node.shards.group(shard).raft.logBytes > MIB / 4).toBe(keepsAll);
  },
);
