/** A new replica needs the entries that were written while its snapshot travelled, also after the snapshot has arrived. */
import { expect, test, vi } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const OPTIONS = { shards: 1, snapshotBytesPerSecondMax: 256 * 1_024 };

test.each([
  ["entries", { logEntriesMax: 1_000, logBytesMin: 1_024 }],
  ["bytes", { logBytesMax: 3 * 1_024 ** 2, logBytesMin: 1_024 }],
])(
  "a replica needs one snapshot, although more %s than a log keeps are written meanwhile",
  async (_unit, host) => {
    const cluster = new VirtualCluster(1);
    const { node } = await cluster.startDurable(1, [], OPTIONS, { host });
    expect(await cluster.until(() => cluster.ready, 30_000)).toBe(true);
    for (let key = 0; key < 300; key++) await cluster.settle(node.cache.put(`key:${key}`, "v".repeat(5_000)));
    const group = node.groups.get(groupOfShard(0));
    const joined = await cluster.startDurable(2, [1], OPTIONS, { host });
    const { raft } = group;
    const started = vi.spyOn(raft, "snapshotStarted");
    const [firstIndex, firstBytes] = [raft.lastIndex, raft.bytesThrough(raft.lastIndex)];
    const write = async (count, isDone = () => false) => {
      for (let done = 0; done < count && !isDone(); done++) {
        void node.cache.put("busy", "v".repeat(2_000));
        await cluster.run(2);
      }
    };
    const hasCaughtUp = () => joined.node.groups.get(group.id)?.raft.applied > raft.applied - 20;

    await write(10_000, hasCaughtUp);
    expect([hasCaughtUp(), started.mock.calls.length]).toEqual([true, 1]);
    const writtenBytes = raft.bytesThrough(raft.lastIndex) - firstBytes;
    expect(raft.lastIndex - firstIndex > host.logEntriesMax || writtenBytes > host.logBytesMax).toBe(true);
    await write(200);
    expect(raft.logBytes).toBeLessThan(writtenBytes / 2);
  },
);
