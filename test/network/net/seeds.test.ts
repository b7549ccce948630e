/**
 * What users give as seeds: the address of another node as an object, or one of its other two ports.
 */
import { createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import type { Address } from "../../../src/foundation/base/address.ts";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { CremaNode } from "../../../src/index.ts";

async function started(): Promise<CremaNode> {
  const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, gossip: "local" });
  onTestFinished(() => node.close());
  return node;
}

/** What a node that has only `seed` says of it first. */
async function saidOf(seed: Address): Promise<string> {
  const stop = new AbortController();
  let said = "";
  const onLog = (_level: string, message: string): void => {
    if (!message.startsWith("seed ")) return;
    said ||= message;
    stop.abort();
  };
  const opening = CremaNode.open({ port: 0, seeds: [seed] }, { onLog, signal: stop.signal });
  await expect(opening).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  return said;
}

it("the address of a node is a seed as it is, at the start and later", async () => {
  const first = await started();
  const second = await CremaNode.open({ port: 0, gossip: "local", seeds: [first.clusterAddress] });
  onTestFinished(() => second.close());
  expect(second.clusterId).toBe(first.clusterId);
  const third = await started();
  await third.waitUntilReady();
  await third.join([first.clusterAddress]);
  expect(third.clusterId).toBe(first.clusterId);
});

it.each([[[{}]], [[null]], [[7946]], ["10.0.0.5:7946"]])("%j are no seeds", (seeds) => {
  expect(() => resolveNodeOptions({ seeds: seeds as never })).toThrow(TypeError);
  expect(() => resolveNodeOptions({ seeds: seeds as never })).toThrow("option seeds");
});

it("whoever gives the HTTP or the Redis port is told that the cluster port is meant", async () => {
  const { httpAddress, respAddress } = await started();
  if (httpAddress === null || respAddress === null) throw new Error("both are open");
  const [http, redis] = await Promise.all([saidOf(httpAddress), saidOf(respAddress)]);
  expect(http).toContain("an HTTP server is listening there. Use the node's cluster port (--port");
  expect(redis).toContain("a Redis server is listening there. Use the node's cluster port (--port");
});

it("a server that says nothing may not be a node, and that is said", async () => {
  const silent = createServer(() => {}).listen(0, "127.0.0.1");
  onTestFinished(() => void silent.close());
  await new Promise((resolve) => silent.once("listening", resolve));
  const address = silent.address();
  if (address === null || typeof address === "string") throw new Error("it has a port");
  expect(await saidOf({ host: "127.0.0.1", port: address.port })).toContain(
    "does not respond as a Crema node. Is it a cluster port (--port",
  );
});
