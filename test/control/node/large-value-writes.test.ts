/** Short commands on a long string cost what they touch, so a pipeline of them is applied at once. */
import { expect, test, vi } from "vitest";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { decodeBatch } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const MIB = 1024 * 1024;
const WRITES = 30;

test("writes to parts of a long string share a log entry, and their order stays", async () => {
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
  expect(applied).toEqual([WRITES]);
  expect(machine.cache.query({ type: "get-range", key: "map", first: MIB, last: -1 }, null)).toBe(
    `large${WRITES - 1}`,
  );
  await node.close();
});
