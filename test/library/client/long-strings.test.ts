/** Strings of more than 16 MiB on real sockets: clients with a user login, HTTP, the Redis port and a read replica. */
// @tier full-timing
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { buffer } from "node:stream/consumers";
import { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";
import { CremaReplica } from "../../../src/index.ts";
import { LoginCluster, SECRET } from "./login-cluster.ts";

test("every interface reads what another has written, within the rights of its user", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  const { servers } = await cluster.add({ httpPort: 0 });
  const [app, other] = [await cluster.connect("app"), await cluster.connect("other")];
  const redis = new Redis({ host: "127.0.0.1", port: servers.respAddress.port, password: "root" });
  onTestFinished(() => redis.disconnect());
  const http = async (method: string, key: string, headers = {}, body?: Buffer) => {
    const tls = { ca: readFileSync(cluster.authority.cert), servername: "cache.test", agent: false };
    const url = `https://127.0.0.1:${servers.httpAddress.port}/kv/${key}`;
    const [response] = await once(
      request(url, { ...tls, method, headers, auth: "default:root" }).end(body),
      "response",
    );
    return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
  };
  const value = randomBytes(17_000_000);

  const { version } = await app.put("app:a", value);
  expect(value.equals(await redis.getBuffer("app:a"))).toBe(true);
  const { headers } = await http("HEAD", "app:a");
  expect([headers.etag, headers["content-length"]]).toEqual([`"${version}"`, "17000000"]);
  const tail = await http("GET", "app:a", { range: "bytes=5-" });
  expect([tail.status, value.subarray(5).equals(tail.body)]).toEqual([206, true]);
  expect((await http("PUT", "app:b", {}, value)).status).toBe(201);
  expect(value.equals(await app.getBytes("app:b"))).toBe(true);

  const replica = cluster.keep(await CremaReplica.open({ replicaOf: cluster.addresses, secret: SECRET }));
  expect(value.equals(await replica.getBytes("app:b"))).toBe(true);

  await expect(other.put("app:a", value)).rejects.toMatchObject({
    code: "CREMA_NOT_ALLOWED",
    ambiguous: false,
  });
  await expect(other.getBytes("app:a")).rejects.toMatchObject({ code: "CREMA_NOT_ALLOWED" });
}, 60_000);
