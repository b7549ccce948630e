/**
 * The four interfaces of a node in virtual time, behind the calls of the typed API. A call rejects with an error that has `ambiguous`.
 * `lacks` names the calls that an interface does not have, each with the reason.
 */
import { Agent, request } from "node:http";
import { keyspacesOf } from "../../../src/control/node/node-keyspaces.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { CremaCache } from "../../../src/library/api/crema-cache.ts";
import { RejoiningClient } from "../../../src/library/client/rejoining-client.ts";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { openHttpServer } from "../../../src/servers/http/http-server.ts";
import { ReplyError } from "../../../src/streams/import/resp/reply-parser.ts";
import { FakeAdmin } from "../../servers/redis/fake-door.ts";
import { connectTo } from "../../support/simulated-redis.ts";

export const TIMEOUT_MS = 2_000;
const QUEUES = ["", ":default", ":mailers", ":low"];

const failure = (message, ambiguous) => Object.assign(new Error(message), { ambiguous });

function typed(source, { publish, eventual }) {
  const cache = new CremaCache(() => source);
  let controller = new AbortController();
  const options = () => ({ timeoutMs: TIMEOUT_MS, signal: controller.signal });
  return {
    cache,
    lacks: {},
    abort() {
      controller.abort();
      controller = new AbortController();
    },
    put: (key, value) => cache.put(key, value, options()),
    create: async (key, value) => (await cache.cas(key, 0, value, options())) !== null,
    increment: (key) => cache.increment(key, 1, options()),
    clear: () => cache.clear(options()),
    putAll: (keys, value) =>
      cache.transaction(
        keys.map((key) => ({ type: "put", key, value })),
        options(),
      ),
    consistentGet: (key) => cache.consistentGet(key, options()),
    get: async (key) => cache.peek(key) ?? cache.get(key, options()),
    push: (key, value) => cache.list(key).push(value),
    pop: (key) => cache.list(key).shift({ ...options(), waitMs: 300 }),
    watch: (prefix) => cache.watch(prefix),
    lock: (name) => cache.lock(name, options()),
    lease: () => cache.lease({ ttlMs: 3_000 }),
    range: (prefix, after) => cache.range({ prefix, after, limit: 3, ...options() }),
    getOrSet: (key, load) => cache.getOrSet(key, load, options()),
    publish,
    putEventual: (key, value) => eventual("contract").put(key, value, { timeoutMs: TIMEOUT_MS }),
    getEventual: (key) => eventual("contract").get(key),
  };
}

export function embedded({ node }) {
  return typed(node, {
    publish: (channel, message) => node.messageApi.publish(channel, message),
    eventual: (name) =>
      new EventualKeyspace(
        name,
        keyspacesOf(() => node),
      ),
  });
}

export async function client(cluster, machine) {
  const streams = cluster.network.streams(cluster.address(machine));
  const source = new RejoiningClient(
    { clock: cluster.clock.process(), random: cluster.random.fork(), streams, keyHash: await loadKeyHash() },
    { nodes: [cluster.address(1)], requestTimeoutMs: TIMEOUT_MS, defaultTtlMs: 0 },
  );
  await cluster.settle(source.current.connect(5_000));
  return typed(source.current, {
    publish: (channel, message) => source.publish(channel, message),
    eventual: (name) => source.eventual(name),
  });
}

export function redis(cluster, member) {
  const open = new Set();
  /** Each call has a connection of its own, and returns its last reply. */
  const ask = async (...commands) => {
    const connection = connectTo(cluster, member);
    open.add(connection);
    const reply = (await connection.ask(...commands))[commands.length - 1];
    open.delete(connection);
    connection.reset();
    if (reply === undefined) throw failure("the connection was lost", true);
    if (reply instanceof ReplyError) throw failure(reply.message, reply.message.startsWith("TIMEOUT"));
    return reply;
  };
  return {
    lacks: {
      abort: "Redis has no request that cancels another; a client closes its connection instead",
      watch: "keyspace notifications are messages, without positions",
      lock: "Redis clients build locks from writes and scripts",
      lease: "Redis has only the expiry of single keys",
      range: "SCAN has no order",
      getOrSet: "a load runs in the caller's program",
      putEventual: "a Redis client reaches a keyspace only through a prefix that is bound to it",
    },
    disconnect() {
      for (const connection of open) connection.reset();
    },
    put: (key, value) => ask(["SET", key, value]),
    create: async (key, value) => (await ask(["SET", key, value, "NX"])) !== null,
    increment: (key) => ask(["INCR", key]),
    clear: () => ask("FLUSHDB"),
    putAll: (keys, value) => ask("MULTI", ...keys.map((key) => ["SET", key, value]), "EXEC"),
    consistentGet: (key) => ask(["GET", key]),
    get: (key) => ask("READONLY", ["GET", key]),
    push: (key, value) => ask(["RPUSH", key, value]),
    pop: async (key) => (await ask(["BLPOP", ...QUEUES.map((queue) => key + queue), "0.3"]))?.[1] ?? null,
    publish: (channel, message) => ask(["PUBLISH", channel, message]),
  };
}

/** The server listens on loopback, so its requests advance only while real turns alternate with virtual time. */
export async function http({ node }) {
  const ignore = () => {};
  const server = await openHttpServer({
    host: "127.0.0.1",
    port: 0,
    shardApi: node.router,
    keyspaces: keyspacesOf(() => node),
    admin: new FakeAdmin(),
    respStats: null,
    requestTimeoutMs: TIMEOUT_MS,
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
  });
  const agent = new Agent({ keepAlive: true });
  const ask = (method, path, body, headers) =>
    new Promise((resolve, reject) => {
      const lost = (error) => reject(failure(error.message, true));
      const sent = request({ ...server.address, method, path, headers, agent }, (response) =>
        response.toArray().then((chunks) => {
          const [status, text] = [response.statusCode, Buffer.concat(chunks).toString()];
          if (status < 300 || status === 404 || status === 412) resolve({ status, text });
          else reject(failure(text, JSON.parse(text).ambiguous));
        }, lost),
      );
      sent.on("error", lost).end(body);
    });
  const read = async (path) => {
    const { status, text } = await ask("GET", path);
    return status === 404 ? null : text;
  };
  const onlyStrings = "the routes for programs read and write single strings";
  return {
    lacks: {
      abort: "HTTP has no request that cancels another; a client closes its connection instead",
      ...Object.fromEntries(
        ["increment", "clear", "putAll", "pop", "watch", "lock", "lease", "range", "getOrSet", "publish"].map(
          (call) => [call, onlyStrings],
        ),
      ),
    },
    disconnect: () => agent.destroy(),
    close() {
      agent.destroy();
      return server.close();
    },
    put: (key, value) => ask("PUT", `/kv/${key}`, value),
    create: async (key, value) =>
      (await ask("PUT", `/kv/${key}`, value, { "if-none-match": "*" })).status === 201,
    consistentGet: (key) => read(`/kv/${key}`),
    get: (key) => read(`/kv/${key}?consistency=local`),
    putEventual: (key, value) => ask("PUT", `/eventual/contract/${key}`, value),
  };
}
