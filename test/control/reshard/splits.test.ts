import { expect, test } from "vitest";
import { expectKeys, fleet } from "./split-fleet.ts";

test.each([
  ["xxhash64", false],
  ["crc16", false],
  ["xxhash64", true],
])(
  "with %s (durable: %s), 2 shards become 16 under writes, none of which fails or is applied twice",
  async (keyHash, durable) => {
    const { cluster, node, split } = await fleet(1, { options: { keyHash }, durable });
    let isSplit = false;
    let longestMs = 0;
    const count = async ({ cache }, key) => {
      let sent = 0;
      while (!isSplit) {
        const beganMs = cluster.clock.nowMs();
        // Pipelined, so that a request that overtakes another shows.
        const counts = await Promise.all([1, 2, 3].map(() => cache.increment(key)));
        expect(counts.map(Number)).toEqual([++sent, ++sent, ++sent]);
        longestMs = Math.max(longestMs, cluster.clock.nowMs() - beganMs);
      }
    };
    const writers = cluster.members.flatMap((member, at) =>
      [0, 1, 2, 3].map((each) => count(member.node, `count-${at}-${each}`)),
    );
    await split(16);
    isSplit = true;
    await cluster.settle(Promise.all(writers));
    expect(node.control.map).toMatchObject({ shardCount: 16, foundingShards: 2 });
    expect(node.control.map.split).toBeUndefined();
    expect(longestMs).toBeLessThan(100);
    await expectKeys(cluster, 12);
  },
);
