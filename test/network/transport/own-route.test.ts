import { expect, test } from "vitest";
import { OwnRoute } from "../../../src/network/transport/own-route.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const PUBLIC = "203.0.113.1";

async function routeOf(behindName: readonly string[], worker = undefined) {
  const cluster = new VirtualCluster(1);
  const route = new OwnRoute({
    clock: cluster.clock.process(),
    resolver: { resolve: async ({ port }) => behindName.map((host) => ({ host, port })) },
    advertised: { host: "a.example", port: 17_947 },
    bound: { host: "10.0.0.1", port: 7947 },
    worker,
  });
  await cluster.run(1);
  return { cluster, route };
}

test("the workers of a machine are found at their consecutive ports, and nobody else", async () => {
  const { route } = await routeOf([PUBLIC], { number: 2, count: 3 });
  const local = (port: number, host = PUBLIC) => route.localAddressOf({ host, port })?.port;
  expect([17_945, 17_946, 17_947, 17_948, 17_949].map((port) => local(port))).toEqual([
    undefined,
    7946,
    7947,
    7948,
    undefined,
  ]);
  expect([local(17_947, "A.example"), local(17_947, "203.0.113.2")]).toEqual([7947, undefined]);
});

test("a name for several machines does not make their addresses this node's", async () => {
  const { route } = await routeOf([PUBLIC, "203.0.113.2"]);
  expect(route.localAddressOf({ host: PUBLIC, port: 17_947 })).toBeNull();
});

test("a dial that the router drops reaches the node itself, long before it would time out", async () => {
  const { cluster, route } = await routeOf([PUBLIC]);
  const bound = { host: "10.0.0.1", port: 7947 };
  const advertised = { host: PUBLIC, port: 17_947 };
  cluster.network.partition(bound, advertised);
  const streams = route.streams(cluster.network.streams(bound));
  const seen: unknown[] = [];
  streams.onConnection = (incoming) => {
    incoming.onData = (bytes) => seen.push([...bytes]);
  };
  const connection = streams.connect(advertised, 5_000);
  connection.onOpen = () => connection.write(Uint8Array.of(7));
  connection.onClose = () => seen.push("closed");
  await cluster.run(400);
  expect(seen).toEqual([[7]]);
  await cluster.run(10_000);
  connection.destroy();
  await cluster.run(10);
  expect(seen).toEqual([[7], "closed"]);
});
