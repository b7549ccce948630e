// A service of NestJS at one node answers requests, and hears events, from all nodes.
import "reflect-metadata";
import { deepEqual } from "node:assert/strict";
import { Logger } from "@nestjs/common";
import { ClientRedis, ServerRedis } from "@nestjs/microservices";
import { firstValueFrom } from "rxjs";
import { hosts, until } from "./nodes.mjs";

Logger.overrideLogger(["error", "warn"]);
const heard = new Set();
const server = new ServerRedis(hosts[0]);
server.addHandler("double", async (number) => 2 * number);
server.addHandler("hello", async (from) => heard.add(from), true);
await new Promise((resolve, reject) => server.listen((error) => (error ? reject(error) : resolve())));
const clients = hosts.map((host) => new ClientRedis(host));
// The server does not wait until it has subscribed.
await until(
  () => heard.size === 3,
  () => Promise.all(clients.map((client, at) => firstValueFrom(client.emit("hello", at)))),
);
deepEqual(
  await Promise.all(clients.map((client, at) => firstValueFrom(client.send("double", at + 1)))),
  [2, 4, 6],
);
process.exit(0);
