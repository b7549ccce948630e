/** Up to a million mixed keys move from a Redis under writes to three nodes, one of which is killed. */
// @tier long
import { expect, it } from "vitest";
import { TestCluster } from "../../integration/harness.ts";
import type { NodeProcess } from "../../integration/node-process.ts";
import { amount } from "../../support/amount.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { Importer, runImport } from "./importer.ts";
import { clientAt, startRedis } from "./redis-process.ts";

const SERVER = "redis-server-8";
const KEYS = amount(30_000, 1_000_000);
const LIMIT_MS = 900_000;

/** Writes to the keys from ARGV[1] on, and none of it may be applied twice. Of twenty keys ten are strings; every third key expires. */
const WRITE = `
for n = tonumber(ARGV[1]), ARGV[1] + ARGV[2] - 1 do
  local key, kind = 'key:' .. n, n % 20
  if kind < 5 then redis.call('INCRBY', key, n)
  elseif kind < 10 then redis.call('APPEND', key, 'value of key ' .. n)
  elseif kind < 13 then redis.call('HSET', key, 'name', key); redis.call('HINCRBY', key, 'visits', 1)
  elseif kind < 15 then redis.call('RPUSH', key, 'a', n, 'c')
  elseif kind < 17 then redis.call('SADD', key, 'a', n, redis.call('SCARD', key))
  elseif kind < 19 then redis.call('ZINCRBY', key, 1.5, 'a'); redis.call('ZADD', key, n, 'b')
  else redis.call('XADD', key, '*', 'n', n) end
  if n % 3 == 0 then redis.call('EXPIRE', key, 86400) end
end`;

it.skipIf(lacksPrograms(SERVER))(
  `${KEYS} keys under writes arrive without a difference while a node is killed`,
  { timeout: 2 * LIMIT_MS },
  async () => {
    const source = await startRedis(SERVER);
    const redis = clientAt(source.port);
    for (let from = 0; from < KEYS; from += 10_000) await redis.eval(WRITE, 0, from, 10_000);
    const cluster = new TestCluster();
    const [victim, survivor] = (await cluster.start(3, { shards: `${amount(6, 16)}` })) as [
      NodeProcess,
      NodeProcess,
    ];
    const crema = clientAt(survivor.respPort);
    const startedAtMs = performance.now();
    const note = (text: string): void =>
      void process.stdout.write(`${((performance.now() - startedAtMs) / 1_000).toFixed(0)} s: ${text}\n`);

    let rounds = 0;
    const pending = new Set<Promise<unknown>>();
    const writer = setInterval(() => {
      const round = rounds++;
      const write = redis
        .multi()
        .eval(WRITE, 0, (round * 7_919) % (KEYS - 20), 20)
        .incr("rounds")
        .set(`short:${round}`, 1, "PX", 200)
        .exec();
      pending.add(write);
      void write.then(() => pending.delete(write));
    }, 1_000 / amount(12, 50));
    try {
      // The importer writes through the node that it was given first.
      const importer = new Importer(victim, [source.url, "--follow"]);
      await importer.until("a third is copied", async () => (await crema.dbsize()) > KEYS / 3, LIMIT_MS);
      await victim.kill();
      note("killed the importer's node");
      await importer.untilFollowing(1, LIMIT_MS);
      note("copied");
      await importer.until(
        "it has caught up",
        async () => Number(await crema.get("rounds")) > rounds - 25,
        LIMIT_MS,
      );
      note("caught up");
      const verified = await new Importer(survivor, [source.url, "--verify", "--json"]).ended;
      note(`verified under writes: ${verified.output.replace(/\s+/g, " ")}`);
      expect(JSON.parse(verified.output)).toMatchObject({
        differences: 0,
        changing: expect.toSatisfy((count) => count <= 1),
      });
      expect(JSON.parse(verified.output).keys).toBeGreaterThanOrEqual(KEYS);
      note(importer.output);
    } finally {
      clearInterval(writer);
    }
    await Promise.all(pending);
    const finished = await runImport(survivor, source.url, "--finish");
    note(`${rounds} rounds of writes; ${finished.output.trim().split("\n").at(-1)}`);
    expect(finished.code).toBe(0);
    expect([await crema.get("rounds"), await crema.dbsize()]).toEqual([`${rounds}`, KEYS + 1]);
    expect(await crema.ttl(`key:${KEYS - 1 - ((KEYS - 1) % 3)}`)).toBeLessThanOrEqual(86_400);
    expect(await redis.info("stats")).toContain("sync_full:1\r");
  },
);
