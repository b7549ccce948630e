// A program that is no server of socket.io reaches the servers at all nodes.
import { createAdapter } from "@socket.io/redis-adapter";
import { Emitter } from "@socket.io/redis-emitter";
import { Redis } from "ioredis";
import { Server } from "socket.io";
import { hosts, until } from "./nodes.mjs";

const heard = new Set();
for (const host of hosts) {
  const server = new Server({ adapter: createAdapter(new Redis(host), new Redis(host)) });
  server.on("news", (from) => heard.add(`${from} to ${host.port}`));
}
const emitters = hosts.map((host) => new Emitter(new Redis(host)));
// The adapter does not say when it has subscribed.
await until(
  () => heard.size === 9,
  () => emitters.map((emitter, at) => emitter.serverSideEmit("news", at)),
);
process.exit(0);
