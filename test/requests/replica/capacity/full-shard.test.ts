// @tier main-compute
import { expect, onTestFinished, test, vi } from "vitest";
import { SEGMENTS_BYTES_MAX, SegmentPool } from "../../../../src/storage/store/engine/segment.ts";
import { fleet, KEYS } from "../../../control/reshard/split-fleet.ts";

test("a shard refuses growth before its engine runs out of addresses, and takes it again after a split", async () => {
  const { get } = Object.getOwnPropertyDescriptor(SegmentPool.prototype, "allocatedBytes");
  const spy = vi.spyOn(SegmentPool.prototype, "allocatedBytes", "get").mockImplementation(function () {
    return get.call(this) * (SEGMENTS_BYTES_MAX / 2 ** 20);
  });
  onTestFinished(() => spy.mockRestore());
  const { cluster, node, split } = await fleet(1, { options: { shards: 1 } });
  const put = (key, bytes = 8_000) => cluster.settle(node.cache.put(key, "x".repeat(bytes)));
  const fill = async () => {
    for (let at = 0; at < 200; at++) await put(`bulk-${at}`);
  };
  const refusal = {
    code: "CREMA_CAPACITY",
    ambiguous: false,
    message: expect.stringContaining("maximum size"),
  };
  await expect(fill()).rejects.toMatchObject(refusal);
  await cluster.run(10_000);
  await expect(put(KEYS[0])).rejects.toMatchObject(refusal);
  expect(cluster.members[0].log.filter((line) => line.includes("reached its maximum size"))).toHaveLength(1);
  await cluster.settle(node.cache.delete(KEYS[1]));
  await split(4);
  await fill();
});
