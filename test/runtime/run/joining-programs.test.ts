/** Opening, leaving and recovering through the interface of a program, on real sockets. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { http, newFolder, openNode } from "../../library/read-replica/sources.ts";

test("an open that waits for its seeds says why, without a logger", async () => {
  const gone = await openNode({ shards: 1 });
  await gone.terminate();
  const abort = new AbortController();
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => abort.abort());
  onTestFinished(() => warn.mockRestore());
  const seed = expect.stringContaining(`:${gone.clusterAddress.port}`);
  const options = { port: 0, respPort: 0, httpPort: 0, seeds: [gone.clusterAddress] };
  await expect(CremaNode.open(options, { signal: abort.signal })).rejects.toMatchObject({
    code: "CREMA_ABORTED",
    message: seed,
  });
  expect(warn).toHaveBeenCalledWith(seed, { code: "CREMA_NOT_READY" });
});

test.each(["leave", "close"])(
  "%s() in a busy program finishes what it accepted, and refuses the rest",
  async (how) => {
    const other = await openNode({ shards: 1 });
    const node = await openNode({ seeds: [other.clusterAddress] });
    let acknowledged = 0;
    const loops = Array.from({ length: 8 }, async () => {
      for (;;) await node.increment("count", 1).then(() => acknowledged++);
    });
    const ended = Promise.allSettled(loops);
    await node[how]();
    expect((await ended).map(({ reason }) => reason.ambiguous)).toEqual(Array(8).fill(false));
    expect(await other.consistentGet("count")).toBe(String(acknowledged));
    await expect(node.join([other.clusterAddress])).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  },
);

test("with leaveOnStop, a stop removes a node with a disk from the cluster", async () => {
  const other = await openNode({ shards: 1 });
  const node = await openNode({ seeds: [other.clusterAddress], dataDir: newFolder(), leaveOnStop: true });
  await node.stop();
  expect((await other.status()).members.map(({ nodeId }) => nodeId)).toEqual([other.nodeId]);
});

test("a node that ran alone with a clock two days ahead removes no eventual keys from the cluster that it joins", async () => {
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 2 * 86_400_000);
  onTestFinished(() => clock.mockRestore());
  const lone = await openNode({ shards: 1 });
  await lone.eventual("flags").put("brought", "1");
  await lone.keyspaces.repair();
  clock.mockRestore();
  const member = await openNode({ shards: 1 });
  await member.put("written", "so this cluster stays");
  await member.eventual("flags").put("kept", "2");
  await lone.join([member.clusterAddress]);
  for (const node of [lone, member, lone, member]) await expect.poll(() => node.keyspaces.repair()).toBe(1);
  for (const node of [lone, member])
    expect(await Promise.all(["brought", "kept"].map((key) => node.eventual("flags").get(key)))).toEqual([
      "1",
      "2",
    ]);
});

test("writes that a recovery has discarded are reported until that is acknowledged, and can be read in the archive", async () => {
  const [dataDir, otherDir] = [newFolder(), newFolder()];
  const options = { shards: 1, gossip: "local" };
  const leader = await openNode({ ...options, dataDir });
  const standby = await openNode({ ...options, dataDir: otherDir, seeds: [leader.clusterAddress] });
  const ports = [leader, standby].map(({ clusterAddress }) => clusterAddress.port);
  await standby.stop();
  await leader.put("key", "discarded");
  await leader.terminate();
  const survivor = await openNode({ ...options, dataDir: otherDir, port: ports[1] }, false);
  await expect.poll(async () => (await survivor.recoveryPlan()).obstacle).toBeNull();
  await survivor.recover([leader.nodeId]);
  const back = await openNode({ ...options, dataDir, port: ports[0] });
  expect(await back.consistentGet("key")).toBeNull();
  const report = expect.objectContaining({ nodeId: leader.nodeId, shards: [[0, 0]], archived: true });
  await expect.poll(async () => (await survivor.status()).discarded).toEqual([report]);
  const response = await http(back, "/admin/recover/acknowledge", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: "{}",
  });
  expect(await response.json()).toEqual({ acknowledged: [report] });
  await expect.poll(async () => (await survivor.status()).discarded).toBeUndefined();

  await Promise.all([back.terminate(), survivor.terminate()]);
  const [archive] = readdirSync(join(dataDir, "archive"));
  const archived = await openNode({ ...options, dataDir: join(dataDir, "archive", archive) });
  expect(await archived.consistentGet("key")).toBe("discarded");
});
