import { once } from "node:events";
import { connect, createServer } from "node:net";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { FlatNode } from "./flat-node.ts";
import { firstParts, PARTS } from "./parts.ts";

async function listening(onSocket = undefined) {
  const server = createServer({ noDelay: true, pauseOnConnect: true }, onSocket).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return server;
}

async function socketPair() {
  const server = await listening();
  const dialled = connect({ host: "127.0.0.1", port: server.address().port, noDelay: true }).pause();
  const [[accepted]] = await Promise.all([once(server, "connection"), once(dialled, "connect")]);
  return [dialled, accepted];
}

/** Returns one client for each of three nodes. */
async function clientsOf(parts) {
  const { modulo } = await loadKeyHash();
  const [[ab, ba], [ac, ca], [bc, cb]] = await Promise.all([socketPair(), socketPair(), socketPair()]);
  const nodeOf = (...peers) => new FlatNode(peers, firstParts(parts), modulo);
  const nodes = [nodeOf(null, ab, ac), nodeOf(ba, null, bc), nodeOf(ca, cb, null)];
  onTestFinished(() => nodes.forEach((node) => void node.close()));
  await expect.poll(() => nodes.every((node) => node.isReady)).toBe(true);
  const servers = await Promise.all(nodes.map((node) => listening((socket) => node.serve(socket))));
  const options = { protocol: 2, enableReadyCheck: false, disableClientInfo: true };
  const clients = servers.map((server) => new Redis(server.address().port, "127.0.0.1", options));
  onTestFinished(() => clients.forEach((client) => void client.disconnect()));
  return clients;
}

it.each([0, 1, PARTS.length - 1, PARTS.length])(
  "with %i parts, pipelines through any node get the replies of a single server",
  async (parts) => {
    const clients = await clientsOf(parts);
    const random = new Random(parts, 1);
    const model = new Map();
    for (let round = 0; round < 60; round++) {
      const pipeline = clients[round % clients.length].pipeline();
      const expected = Array.from({ length: 40 }, (_, at) => {
        const key = `key:${random.nextBetween(0, 11)}`;
        if (random.nextBetween(0, 2) !== 0) {
          pipeline.get(key);
          return [null, model.get(key) ?? null];
        }
        model.set(key, `${round}.${at}`.padEnd(2 ** random.nextBetween(0, 13), "x"));
        pipeline.set(key, model.get(key), "EX", 3_600);
        return [null, "OK"];
      });
      expect(await pipeline.exec()).toEqual(expected);
    }
  },
);

it("waits for the rest of a value that is received in two pieces", async () => {
  const [client] = await clientsOf(0);
  const values = Array.from({ length: 50 }, (_, at) => String(at).padEnd(10_000, "x"));
  await client.pipeline(values.map((value, at) => ["set", `key:${at}`, value])).exec();
  expect(await Promise.all(values.map((_, at) => client.get(`key:${at}`)))).toEqual(values);
});

it("refuses other commands, and keys that the user may not use", async () => {
  const [client] = await clientsOf(PARTS.length);
  await expect(client.del("key:1")).rejects.toThrow("unsupported");
  await expect(client.get("secret")).rejects.toThrow("NOPERM");
});
