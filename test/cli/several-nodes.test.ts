/**
 * Commands that were given several nodes, some of which are dead or hang, and what is never sent to a second one.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ClusterHttp } from "../../cli/operator/cluster-http.ts";
import { httpAddresses } from "../../cli/operator/http-addresses.ts";
import { UsageError } from "../../cli/usage-error.ts";
import { exampleStatus } from "./example-status.ts";

type Answer = (request: IncomingMessage, response: ServerResponse) => void;

let servers: Server[];
let seen: string[];

beforeEach(() => {
  servers = [];
  seen = [];
});

afterEach(async () => {
  for (const server of servers) {
    server.closeAllConnections();
    if (!server.listening) continue;
    server.close();
    await once(server, "close");
  }
});

/** A door that lives, and gives `answer` to everything but the question whether it does. */
async function door(name: string, answer: Answer): Promise<string> {
  return await listening((request, response) => {
    request.resume();
    if (request.url === "/healthz") {
      response.end('{"status":"ok"}');
      return;
    }
    seen.push(`${name}: ${request.method} ${request.url}`);
    answer(request, response);
  });
}

async function listening(answer: Answer): Promise<string> {
  const server = createServer(answer);
  servers.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the test server is not listening");
  return `127.0.0.1:${address.port}`;
}

/** Where nobody listens any more. */
async function deadDoor(): Promise<string> {
  const address = await listening(() => {});
  const server = servers.at(-1);
  server?.close();
  if (server !== undefined) await once(server, "close");
  return address;
}

const status: Answer = (_request, response) => void response.end(JSON.stringify(exampleStatus()));
const done: Answer = (_request, response) => void response.writeHead(204).end();
const hangUp: Answer = (_request, response) => void response.destroy();

describe("a command that was given several nodes", () => {
  it("asks the first one that lives", async () => {
    const [dead, first, second] = [
      await deadDoor(),
      await door("first", status),
      await door("second", status),
    ];
    const cluster = new ClusterHttp([dead, first, second]);
    expect(await cluster.status()).toEqual(exampleStatus());
    await cluster.status();
    expect(cluster.address).toBe(first);
    expect(seen).toEqual(["first: GET /status", "first: GET /status"]);
  });

  it("does not wait for one that accepts connections and says nothing", async () => {
    const [hanging, living] = [await listening(() => {}), await door("living", done)];
    await new ClusterHttp([hanging, living]).set("k", "v", null);
    expect(seen).toEqual(["living: PUT /kv/k"]);
  });

  it("repeats a question elsewhere, and never what changes something", async () => {
    const [dying, living] = [await door("dying", hangUp), await door("living", status)];
    expect(await new ClusterHttp([dying, living]).status()).toEqual(exampleStatus());
    expect(seen).toEqual(["dying: GET /status", "living: GET /status"]);
    seen = [];
    await expect(new ClusterHttp([dying, living]).set("k", "v", null)).rejects.toThrow(
      `http://${dying} closed the connection (ECONNRESET)\nThe command may have taken effect`,
    );
    expect(seen).toEqual(["dying: PUT /kv/k"]);
  });

  it("sends an order elsewhere when the node died before there was a connection", async () => {
    const [dying, living] = [await door("dying", status), await door("living", done)];
    const cluster = new ClusterHttp([dying, living]);
    await cluster.status();
    const [server] = servers;
    server?.closeAllConnections();
    server?.close();
    await cluster.set("k", "v", null);
    expect(seen).toEqual(["dying: GET /status", "living: PUT /kv/k"]);
  });

  it("names all that were tried, and why in vain", async () => {
    const [dead, other] = [
      await deadDoor(),
      await listening((_request, response) => void response.writeHead(404).end()),
    ];
    await expect(new ClusterHttp([dead, other]).status()).rejects.toThrow(
      `none of 2 nodes responded:\n  ${dead} cannot be reached (ECONNREFUSED)\n  ${other} is not a Crema node (HTTP 404)`,
    );
  });
});

describe("--http and CREMA_HTTP", () => {
  it.each([
    [undefined, undefined, ["127.0.0.1:7980"]],
    [undefined, "", ["127.0.0.1:7980"]],
    [undefined, "a:1,b:2", ["a:1", "b:2"]],
    ["http://a:1/, b ,[::1]:3,a:1", "c:1", ["a:1", "b:7980", "[::1]:3"]],
  ])("%j and %j are %j", (flag, environment, addresses) => {
    expect(httpAddresses(flag, environment)).toEqual(addresses);
  });

  it.each([
    ["a:b:c", undefined, "--http: 'a:b:c' is not host:port"],
    ["a:1,,b:2", undefined, "--http: '' in 'a:1,,b:2' is not host:port"],
    [undefined, "a:1,b:x", "CREMA_HTTP: 'b:x' in 'a:1,b:x' is not host:port"],
  ])("%j and %j are refused", (flag, environment, message) => {
    expect(() => httpAddresses(flag, environment)).toThrow(new UsageError(message));
  });
});
