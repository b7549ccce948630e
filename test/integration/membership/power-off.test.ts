/** SIGPWR, which the systemd unit sends when its machine is powered off. */
import { expect, test } from "vitest";
import { testFolder } from "../durability/backup-process.ts";
import { TestCluster } from "../harness.ts";

test.each(["1", "2"])(
  "a machine with a disk and %s workers leaves at a power-off if the others can hold all copies",
  async (workers) => {
    const cluster = new TestCluster();
    const flags = { shards: "1", "replication-factor": "1", "dead-grace": "10m", "keep-majority": "true" };
    const first = cluster.launch({ ...flags, "data-dir": await testFolder(), machine: "a" });
    await first.untilReady();
    const second = await cluster.add({ ...flags, "data-dir": await testFolder(), machine: "b", workers });
    await fetch(`http://${second.ready.http}/kv/key`, { method: "PUT", body: "kept" });

    second.signal("SIGPWR");
    expect(await second.exited).toMatchObject({ code: 0 });
    expect((await first.status()).members.map(({ nodeId }) => nodeId)).toEqual([first.ready.nodeId]);
    expect(await first.httpText("/kv/key")).toBe("kept");
  },
);

test("one of three machines stays a member at a power-off", async () => {
  const cluster = new TestCluster();
  const flags = async () => ({ shards: "1", "dead-grace": "10m", "data-dir": await testFolder() });
  const first = cluster.launch(await flags());
  await first.untilReady();
  await cluster.add(await flags());
  const third = await cluster.add(await flags());
  await cluster.untilSettled();

  third.signal("SIGPWR");
  expect(await third.exited).toMatchObject({ code: 0 });
  expect((await first.status()).members.map(({ nodeId }) => nodeId)).toContain(third.ready.nodeId);
});
