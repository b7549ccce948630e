/** Nodes behind port mappings: what clients are told, and how a node finds itself at an address that it cannot reach. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/crema-client.ts";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { CremaNode } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { RespClient } from "../../support/resp-client.ts";

async function open(options) {
  const node = await CremaNode.open({ port: 0, shards: 1, ...options });
  onTestFinished(() => node.terminate());
  return node;
}

async function redis({ port }) {
  const client = await RespClient.open(port);
  onTestFinished(() => client.close());
  return client;
}

async function listen(onSocket) {
  const server = createServer(onSocket).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return server;
}

/** A port at which nothing listens. */
async function closedPort(): Promise<number> {
  const server = await listen(() => {});
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

it.each(["Resp", "Sentinel", "Http"])("refuses to advertise a closed %s port", (name) => {
  expect(() => resolveNodeOptions({ [`advertise${name}Port`]: 1 })).toThrow(
    `needs ${name.toLowerCase()}Port`,
  );
});

it("every member tells clients the advertised ports", async () => {
  const mapped = (number: number) => ({
    respPort: 0,
    sentinelPort: 0,
    httpPort: 0,
    advertiseRespPort: 100 + number,
    advertiseSentinelPort: 200 + number,
    advertiseHttpPort: 300 + number,
  });
  const first = await open(mapped(1));
  const second = await open({ ...mapped(2), seeds: [first.clusterAddress] });
  const [client, sentinel] = await Promise.all([first.respAddress, first.sentinelAddress].map(redis));
  await sentinel.ask("CLIENT", "SETINFO", "LIB-NAME", "redis-py");
  const portsIn = (instances) => instances.map((fields) => fields[fields.indexOf("port") + 1]);
  await waitUntil("both members are ready", 20_000, async () => {
    const [replica = []] = await sentinel.ask("SENTINEL", "replicas", "mymaster");
    return replica[replica.indexOf("flags") + 1] === "slave";
  });

  const [, primary] = await sentinel.ask("SENTINEL", "get-master-addr-by-name", "mymaster");
  expect([primary, ...portsIn(await sentinel.ask("SENTINEL", "replicas", "mymaster"))].sort()).toEqual([
    "101",
    "102",
  ]);
  expect(portsIn(await sentinel.ask("SENTINEL", "sentinels", "mymaster"))).toEqual(["202"]);
  expect(await sentinel.ask("INFO")).toContain(`address=127.0.0.1:${primary}`);
  await client.ask("CONFIG", "SET", "cluster-enabled", "yes");
  expect((await client.ask("CLUSTER", "SLOTS")).map(([, , [, port]]) => port).sort()).toEqual([101, 102]);
  expect((await client.ask("CLUSTER", "NODES")).match(/:\d+@/g).sort()).toEqual([":101@", ":102@"]);
  expect(
    second
      .members()
      .map(({ httpPort }) => httpPort)
      .sort(),
  ).toEqual([301, 302]);
});

it.each(["127.0.0.1", "localhost"])(
  "a node founds and joins although it cannot reach the port that it advertises at %s",
  async (host) => {
    const port = await closedPort();
    const seeds = [`127.0.0.1:${port}`];
    const node = await open({ advertise: `${host}:${port}`, seeds });
    await node.join(seeds);
    await node.put("key", "value");
    expect(node.members()).toHaveLength(1);
  },
);

it("a client uses a node of its machine whose advertised address it cannot reach", async () => {
  const port = await closedPort();
  const node = await open({ port, advertise: `127.0.0.1:${await closedPort()}`, bootstrap: "force" });
  await node.put("key", "value");
  const client = await CremaClient.connect({ nodes: [`127.0.0.1:${port}`] });
  onTestFinished(() => client.close());
  expect(await client.consistentGet("key")).toBe("value");
});

it("a node does not found a second cluster if its advertised address leads to another node", async () => {
  const other = await open({});
  const mapping = await listen((socket) => {
    const inner = connect(other.clusterAddress.port, "127.0.0.1");
    for (const end of [socket, inner]) end.on("error", () => end.destroy());
    socket.pipe(inner).pipe(socket);
  });
  const advertise = `127.0.0.1:${mapping.address().port}`;
  const events: string[] = [];
  const giveUp = new AbortController();
  const hooks = { signal: giveUp.signal, onEvent: ({ type }) => events.push(type) };
  // It is never admitted, because the cluster cannot reach it.
  const opening = CremaNode.open({ port: 0, advertise, seeds: [advertise] }, hooks);
  await waitUntil("it meets the other node", 10_000, () => events.includes("member-joined"));
  giveUp.abort();
  await expect(opening).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  expect(events).not.toContain("founded");
});
