/** `join()` with everything that the option `seeds` takes. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { formatAddress } from "../../../src/index.ts";
import { newFolder, openNode } from "../../library/read-replica/sources.ts";

const openTwo = () => Promise.all([openNode({ shards: 1 }), openNode({ shards: 1 })]);

test("a node joins through a list of an address and a built-in provider", async () => {
  const [first, second] = await openTwo();
  const file = join(newFolder(), "seeds");
  writeFileSync(file, `${formatAddress(first.clusterAddress)}\n`);
  await second.join([`${formatAddress(second.clusterAddress)}, file:${file}`]);
  expect(second.clusterId).toBe(first.clusterId);
});

test("a program's provider is asked until it lists another node, and stays open", async () => {
  const [first, second] = await openTwo();
  const list = vi
    .fn()
    .mockResolvedValueOnce([second.clusterAddress])
    .mockResolvedValue([first.clusterAddress]);
  const close = vi.fn();
  await second.join([{ name: "lagging", list, close }]);
  expect(second.clusterId).toBe(first.clusterId);
  expect(close).not.toHaveBeenCalled();
});

test("a join whose providers give no other node says why, and changes nothing", async () => {
  const node = await openNode({ shards: 1 });
  const { clusterId } = node;
  const answers = {
    "listed no other node": async () => [node.clusterAddress],
    "access denied": () => Promise.reject(new Error("access denied")),
    "no answer in time": () => new Promise(() => {}),
    "is not the address of a node": async () => ["no address"],
  };
  for (const [reason, list] of Object.entries(answers))
    await expect(node.join([{ name: "cloud", list }], 100)).rejects.toMatchObject({
      code: "CREMA_TIMEOUT",
      message: expect.stringContaining(reason),
      ambiguous: false,
    });
  for (const seed of ["aws:nothing", "no address", "provider://x"])
    await expect(node.join([seed])).rejects.toThrow(TypeError);
  expect(node.clusterId).toBe(clusterId);
});
