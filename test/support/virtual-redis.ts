/** The real Redis server of a node in virtual time, with connections in memory. */
import { Duplex } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { openRespServer } from "../../src/servers/redis/resp-server.ts";
import { FakeAdmin, FakeDoor, FakeTuning } from "../servers/redis/fake-door.ts";
import { loneMessages } from "../servers/redis/lone-messages.ts";
import { encodeRequest, RespTestClient } from "./resp-client.ts";

/** Returns a function that opens a connection. A connection is a function that sends commands in one write, and resolves to their replies. */
export async function redisOf(node, limits = {}, changes = new FakeDoor({})) {
  const ignore = () => {};
  const server = await openRespServer({
    listen: async () => ({ host: "virtual", port: 0 }),
    shardApi: node.router,
    admin: Object.assign(new FakeAdmin(), { members: () => node.view.members() }),
    tuning: new FakeTuning(),
    ...loneMessages(changes),
    cremaVersion: "1.2.3",
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    requestTimeoutMs: 60_000,
    // Otherwise a new connection runs only a few requests at once.
    limits: { outputHighWaterBytes: 2 ** 36, outputBytesMax: 2 ** 40, ...limits },
  });
  return () => {
    const ends = [1, 0].map(
      (other) =>
        new Duplex({
          read: ignore,
          write(chunk, _encoding, done) {
            ends[other].push(Buffer.from(chunk));
            done();
          },
        }),
    );
    server.accept(ends[0]);
    const client = new RespTestClient(ends[1]);
    return async (...commands) => {
      const requests = commands.map((each) =>
        typeof each === "string" ? each.split(" ") : each.map(String),
      );
      client.write(requests.map((args) => encodeRequest(...args)).join(""));
      const replies = [];
      while (replies.length < commands.length) replies.push(await client.reply());
      return replies;
    };
  };
}

/** As `cluster.settle`. The server writes its replies in turns of the real event loop, so these alternate with virtual time. */
export async function serve(cluster, work, limitMs = 60_000) {
  let isSettled = false;
  void Promise.allSettled([work]).then(() => {
    isSettled = true;
  });
  for (let passedMs = 0; !isSettled; passedMs++) {
    if (passedMs > limitMs) throw new Error(`not settled within ${limitMs} virtual ms`);
    await setImmediate();
    await cluster.run(1);
  }
  return work;
}
