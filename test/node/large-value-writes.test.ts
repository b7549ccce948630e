/** Short commands that write a large value anew: a pipeline of them is applied in parts, and others are served in between. */
import { expect, test, vi } from "vitest";
import { promisedReply } from "../../src/contracts/promised-reply.ts";
import { decodeBatch } from "../../src/wire/log-op-codec.ts";
import { VirtualCluster } from "../support/virtual-cluster.ts";

const MIB = 1024 * 1024;
const WRITES = 30;

test("one log entry writes few megabytes anew, however short its commands are, and their order stays", async () => {
  const cluster = new VirtualCluster(47);
  const { node } = cluster.start(1);
  expect(await cluster.until(() => cluster.ready, 20_000)).toBe(true);
  const { router, shards } = node;
  const shard = router.shardOf("map");
  const machine = shards.machine(shard);
  if (machine === undefined) throw new Error("a node that is alone has every shard");
  const applied: number[] = [];
  const apply = machine.apply.bind(machine);
  vi.spyOn(machine, "apply").mockImplementation((index, data) => {
    applied.push(decodeBatch(data).commands.length);
    return apply(index, data);
  });
  /** All in one turn. */
  const pipelined = (value: string, offsetOf: (at: number) => number): Promise<unknown> => {
    const replies = Array.from({ length: WRITES }, (_, at) => {
      const command = {
        type: "set-range",
        key: "map",
        offset: offsetOf(at),
        value: `${value}${at}`,
      } as const;
      return promisedReply((sink) => router.write(shard, command, 5_000, sink));
    });
    return cluster.settle(Promise.all(replies), 5_000);
  };

  await pipelined("small", () => 0);
  expect(applied.at(-1)).toBe(WRITES);
  applied.length = 0;
  await pipelined("large", () => MIB);
  expect(applied.reduce((sum, commands) => sum + commands, 0)).toBe(WRITES);
  expect(Math.max(...applied)).toBeLessThanOrEqual(4);
  expect(machine.cache.query({ type: "get-range", key: "map", first: MIB, last: -1 }, null)).toBe(
    `large${WRITES - 1}`,
  );
  await node.close();
});
