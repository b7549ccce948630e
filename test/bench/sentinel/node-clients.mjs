/** ioredis with BullMQ, or node-redis. See ../sentinel.ts. */
import { setTimeout as delay } from "node:timers/promises";

const [library, port] = process.argv.slice(2);
const name = "mymaster";
const sentinels = [{ host: "127.0.0.1", port: Number(port) }];

/** Each returns a function that adds a number, and resolves with the Redis port in use. */
const LIBRARIES = {
  async bullmq() {
    const [{ Queue, Worker }, { Redis }] = await Promise.all([import("bullmq"), import("ioredis")]);
    const connection = new Redis({ name, sentinels, maxRetriesPerRequest: null });
    const options = { connection, prefix: "{bull}" };
    const queue = new Queue("numbers", options);
    const work = async ({ data }) => console.log(`done ${data}`);
    const worker = new Worker("numbers", work, { ...options, lockDuration: 10_000, stalledInterval: 5_000 });
    for (const each of [connection, queue, worker]) each.on("error", console.error);
    return (number) => queue.add("job", number).then(() => connection.stream.remotePort);
  },
  async "node-redis"() {
    const { createSentinel } = await import("redis");
    const client = await createSentinel({ name, sentinelRootNodes: sentinels })
      .on("error", console.error)
      .connect();
    return async (number) => {
      await client.sAdd("node-redis", String(number));
      console.log(`done ${number}`);
      return client.getMasterNode()?.port;
    };
  },
};

const add = await LIBRARIES[library]();
for (let number = 1; ; number++) {
  console.log(
    await add(number).then(
      (used) => `sent ${number} ${used}`,
      (error) => `failed ${error}`,
    ),
  );
  await delay(50);
}
