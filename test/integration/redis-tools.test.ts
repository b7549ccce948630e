/** What cluster clients and monitoring tools ask of nodes in this process. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { newFolder, openNode, redisOf } from "../library/read-replica/sources.ts";
import { waitUntil } from "./wait-until.ts";

async function scan(redis): Promise<string[]> {
  const keys = [];
  let cursor = "0";
  do {
    const [next, page] = await redis("SCAN", cursor);
    keys.push(...page);
    cursor = next;
  } while (cursor !== "0");
  return keys.sort();
}

it("splits the scan of cluster clients, and lists the named clients of other nodes to users who may see them", async () => {
  const aclFile = join(newFolder(), "users.acl");
  writeFileSync(aclFile, "user default on nopass ~* +@all\nuser local on nopass +@all\n", { mode: 0o600 });
  const first = await openNode({ aclFile, insecure: true });
  const second = await openNode({ seeds: [first.clusterAddress] });
  await first.config.set({ "cluster-enabled": "yes" });
  const [one, other, plain] = [await redisOf(first), await redisOf(second), await redisOf(second)];
  const keys = Array.from({ length: 60 }, (_, at) => `key:${at}`).sort();
  await one("MSET", ...keys.flatMap((key) => [key, "1"]));
  for (const redis of [one, other])
    await waitUntil("both nodes have slots", 10_000, async () => (await redis("CLUSTER SLOTS")).length === 2);
  expect([...(await scan(one)), ...(await scan(other))].sort()).toEqual(keys);
  expect(await scan(plain)).toEqual(keys);
  await first.config.set({ "scan-scope": "node" });
  expect(await scan(plain)).toEqual(await scan(other));
  await first.config.set({ "scan-scope": "cluster" });
  expect(await scan(one)).toEqual(keys);

  await other("CLIENT SETNAME worker");
  const lines = (await one("CLIENT LIST")).trim().split("\n");
  expect(lines).toEqual([
    expect.stringContaining("name= "),
    expect.stringMatching(`name=worker .* crema-node=${second.nodeId}$`),
  ]);
  expect(await one("CLIENT LIST TYPE pubsub")).toBe("");
  await one("AUTH local any");
  expect(await one("CLIENT LIST")).not.toContain("worker");
  expect(await one("CLIENT KILL ID", /^id=(\d+)/.exec(lines[1])[1])).toBe(0);
  await one("AUTH default any");
  await second.terminate();
  expect(await one("CLIENT LIST")).toMatch(/^id=\d+ [^\n]*\n$/);
});

it("counts expiring keys by database, and reports a save only once its checkpoints are written", async () => {
  const node = await openNode({ dataDir: newFolder() });
  const redis = await redisOf(node);
  for (const command of [
    "SET a 1 EX 100",
    "SET b 1 EX 300",
    "SET c 1 EX 5",
    "PERSIST c",
    "SELECT 3",
    "SET a 1 EX 900",
    "SET b 1 EX 9",
    "DEL b",
  ])
    await redis(command);
  const KEYSPACE =
    /db0:keys=3,expires=2,avg_ttl=(19\d{4}|200000)\r\ndb3:keys=1,expires=1,avg_ttl=(89\d{4}|900000)\r/;
  expect(await redis("INFO keyspace")).toMatch(KEYSPACE);
  await redis("DEBUG RELOAD");
  expect(await redis("INFO keyspace")).toMatch(KEYSPACE);

  await redis("SET d 1");
  const before = Math.floor(Date.now() / 1_000);
  const checkpoints = node.metrics().counters.checkpoints_total;
  expect(await redis("BGSAVE now")).toBe("-ERR syntax error");
  expect(await redis("BGSAVE")).toBe("Background saving started");
  await waitUntil("the save ends", 10_000, async () =>
    /rdb_bgsave_in_progress:0/.test(await redis("INFO persistence")),
  );
  expect(node.metrics().counters.checkpoints_total).toBeGreaterThan(checkpoints);
  expect(await redis("INFO persistence")).toMatch(/since_last_save:0\r.*bgsave_status:ok/s);
  expect(await redis("LASTSAVE")).toBeGreaterThanOrEqual(before);
  expect(await redis("MODULE LIST")).toEqual([]);
  expect(await (await redisOf(await openNode()))("BGSAVE")).toMatch(/^-ERR .*no data directory/);
});
