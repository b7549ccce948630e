/** The data directory of a read replica, and its promotion. */
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { DataDirectory } from "../../../src/consensus/disk/data-directory.ts";
import { CremaClient } from "../../../src/crema-client.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";
import { newFolder, openNode, openReplica, redisOf } from "./sources.ts";

const REFUSED = (text: string) => ({
  code: "CREMA_PROMOTION_REFUSED",
  message: expect.stringContaining(text),
});

it("makes a cluster that others can join, with all data, rising versions and rising tokens", async () => {
  const source = await openNode({ keyHash: "crc16" });
  const lease = await source.lease({ ttlMs: 60_000 });
  await source.put("in the snapshot", "1", { lease });
  await source.put("detached", "1", { lease });
  const replica = await openReplica(source);
  await source.put("in the stream", "1", { lease });
  await source.put("detached", "2");
  const atSource = await redisOf(source);
  await atSource(
    "FUNCTION LOAD",
    "#!lua name=lib\nredis.register_function('seven', function() return 7 end)",
  );
  await atSource("RPUSH list", ...Array.from({ length: 3_000 }, (_, at) => `${at}`.padEnd(50)));
  await source.getOrSet("tagged", () => 1, { tags: ["tag"] });
  await source.put("long", "1", { ttlMs: 3_600_000 });
  const expiry = await atSource("PEXPIRETIME long");
  const { token } = await source.lock("lock");
  await expect(replica.promote({ port: 0 })).rejects.toMatchObject(REFUSED("its source is reachable"));
  await source.put("short", "1", { ttlMs: 2_500 });
  const { version } = await source.put("gone", "1");
  await source.delete("gone");
  await replica.catchUp();
  expect(await replica.get("in the stream")).toBe("1");
  await source.terminate();

  const { respAddress } = replica;
  const node = await replica.promote({ port: 0 });
  onTestFinished(() => node.terminate());
  expect(node.clusterId).not.toBe(source.clusterId);
  expect(node.respAddress).toEqual(respAddress);
  await expect(replica.get("long")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
  const joined = await openNode({ seeds: [node.clusterAddress] });
  await node.leave();
  const redis = await redisOf(joined);
  expect([await redis("LLEN list"), await redis("FCALL seven 0"), await redis("PEXPIRETIME long")]).toEqual([
    3_000,
    7,
    expiry,
  ]);
  expect(await redis("TTL long")).toBeGreaterThan(3_500);
  expect(await redis("TTL long")).toBeLessThanOrEqual(3_600);
  expect((await joined.put("gone", "2")).version).toBeGreaterThan(version);
  expect((await joined.lock("lock")).token).toBeGreaterThan(token);
  expect(await joined.invalidateTag("tag")).toBe(1);
  expect(await redis("MGET", "in the snapshot", "in the stream", "detached")).toEqual([null, null, "2"]);
  await waitUntil("the key expires", 10_000, async () => !(await joined.contains("short")));
});

it("promotes a partial copy only by force, and remains a replica if the node cannot start", async () => {
  const source = await openNode();
  await source.put("in:a", "1");
  const dataDir = newFolder();
  const replica = await openReplica(source, { replicaPrefixes: ["in:"], dataDir });
  await expect(replica.promote({ port: 0 })).rejects.toMatchObject(REFUSED("only the prefixes in:"));
  const taken = source.clusterAddress.port;
  await expect(replica.promote({ force: true, port: taken })).rejects.toMatchObject(REFUSED(`${taken}`));
  await source.put("in:a", "2");
  expect(await replica.consistentGet("in:a")).toBe("2");
  const node = await replica.promote({ force: true, port: 0 });
  await node.terminate();
  await expect(openReplica(source, { dataDir })).rejects.toThrow("belongs to a member of a cluster");
  expect(await (await openNode({ dataDir })).consistentGet("in:a")).toBe("2");
});

it("keeps its stored copy when the source is founded again, and refuses a directory that does not fit", async () => {
  const source = await openNode();
  await source.put("a", "1");
  const dataDir = newFolder();
  await (await openReplica(source, { dataDir })).close();
  await source.terminate();
  await expect(openNode({ dataDir })).rejects.toThrow("belongs to a read replica");
  await expect(openReplica(source, { dataDir, replicaPrefixes: ["a"] })).rejects.toThrow("holds all keys");

  const damaged = newFolder();
  cpSync(dataDir, damaged, { recursive: true });
  const snapshot = join(damaged, "copy", "1.snapshot");
  writeFileSync(snapshot, readFileSync(snapshot).subarray(0, -1));
  await expect(openReplica(source, { dataDir: damaged })).rejects.toMatchObject({
    code: "CREMA_STORE_DAMAGED",
  });

  // As a promotion leaves it that was not committed.
  mkdirSync(join(dataDir, "log"));
  const replica = await openReplica(await openNode(), { dataDir });
  expect(readdirSync(dataDir)).not.toContain("log");
  await waitUntil("the replica has noticed", 10_000, () => replica.status().state === "source-replaced");
  expect(replica.status().problems.join()).toContain("crema promote");
  expect(await replica.get("a")).toBe("1");
});

it("admits no client before its directory is that of a member", async () => {
  const replica = await openReplica(await openNode(), { dataDir: newFolder() });
  const [port] = await freePorts(1);
  const connect = () => CremaClient.connect({ nodes: [`127.0.0.1:${port}`], connectTimeoutMs: 1_000 });
  const { becomeMember } = DataDirectory.prototype;
  let early: unknown;
  const spy = vi.spyOn(DataDirectory.prototype, "becomeMember").mockImplementation(async function () {
    early = await connect().then((client) => client.close(), String);
    await becomeMember.call(this);
  });
  onTestFinished(() => spy.mockRestore());
  const node = await replica.promote({ force: true, port });
  onTestFinished(() => node.terminate());
  expect(early).toContain("being promoted");
  await (await connect()).close();
});
