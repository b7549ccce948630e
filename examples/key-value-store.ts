/**
 * A key-value store of your own with an HTTP interface: three programs, each of which takes writes at any time, and one that answers what only another one knows.
 * Two calls do the work: `eventual` keeps the values on all nodes, `serve` lets them ask each other.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { CremaNode } from "crema-node";

/** One program: a node, and an HTTP server on any free port. */
async function open(seeds: readonly string[]) {
  // A real store has a dataDir instead of inMemory.
  const node = await CremaNode.open({
    preset: "store",
    inMemory: true,
    port: 0,
    seeds,
    maxMemoryBytes: 64 * 2 ** 20,
  });
  const store = node.eventual("store");
  let requests = 0;
  node.serve("statistics", { requests: () => requests });

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const key = decodeURIComponent((request.url ?? "/").slice(1));
    requests++;
    if (key === "") {
      const counts = await node.service("statistics").callAll("requests", null);
      response.end(counts.map((each) => ("value" in each ? each.value : "?")).join(" "));
    } else if (request.method === "PUT") {
      await store.put(key, await text(request), { consistency: "all" });
      response.writeHead(204).end();
    } else if (request.method === "DELETE") {
      response.writeHead((await store.delete(key)) ? 204 : 404).end();
    } else {
      const value = await store.get(key, { consistency: "one" });
      response.writeHead(value === null ? 404 : 200).end(value ?? "");
    }
  }

  const server = createServer((request, response) => {
    answer(request, response).catch((error) => response.writeHead(503).end(String(error)));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return { node, server, url };
}

const first = await open([]);
const seed = `127.0.0.1:${first.node.clusterAddress.port}`;
const programs = [first, await open([seed]), await open([seed])];
const [one, two, three] = programs.map(({ url }) => url);

await fetch(`${one}greeting`, { method: "PUT", body: "hello" });
console.log("read through another one:", await (await fetch(`${two}greeting`)).text());
console.log("deleted:", (await fetch(`${three}greeting`, { method: "DELETE" })).status);
console.log("read again:", (await fetch(`${three}greeting`)).status);
const counts = (await (await fetch(`${one}`)).text()).split(" ").map(Number);
console.log(
  "requests of all:",
  counts.reduce((sum, count) => sum + count),
);

for (const { server } of programs) server.close();
await Promise.all(programs.map(({ node }) => node.close()));
