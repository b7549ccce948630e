/** Streams with the lengths that releases of Redis encode differently reach a real replica, and come back. */
import { expect, it } from "vitest";
import { TestCluster } from "../../integration/harness.ts";
import type { NodeProcess } from "../../integration/node-process.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { contents } from "./contents.ts";
import { clientAt, SERVERS, startRedis } from "./redis-process.ts";

it.skipIf(lacksPrograms(...SERVERS))(
  "a replica gets a stream with a value of 16,378 bytes, in its full sync and later",
  async () => {
    const node = (await new TestCluster().start(1, { shards: "2" }))[0] as NodeProcess;
    const crema = clientAt(node.respPort);
    await crema.xadd("stream", "1-1", "f", "trimmed");
    await crema.xadd("stream", "2-1", "f", "x".repeat(16_378), "y".repeat(2_097_146), "v");
    await crema.xadd("stream", "3-1", "f", "deleted");
    await crema
      .multi()
      .xgroup("CREATE", "stream", "g", 0)
      .xreadgroup("GROUP", "g", "c", "STREAMS", "stream", ">")
      .xtrim("stream", "MAXLEN", 2)
      .xdel("stream", "3-1")
      .expire("stream", 1_000)
      .exec();
    for (const [at, program] of SERVERS.entries()) {
      const replica = await startRedis(program);
      const redis = clientAt(replica.port);
      // Redis 6 cannot be a replica of Crema.
      if ((await redis.info("server")).includes("redis_version:6")) continue;
      await redis.replicaof("127.0.0.1", node.respPort);
      await expect.poll(() => redis.exists("stream")).toBe(1);
      await crema.restore(`copy${at}`, 0, (await redis.dumpBuffer("stream")) as Buffer);
      await expect.poll(() => redis.exists(`copy${at}`)).toBe(1);
      expect(await contents(replica.port)).toEqual(await contents(node.respPort));
      await replica.kill();
    }
  },
);
