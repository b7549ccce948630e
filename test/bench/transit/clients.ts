/** One thread of `bench transit`: the quick or the slow clients of one interface. It reports how often each outcome occurred. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { createConnection } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parentPort, workerData } from "node:worker_threads";
import { Random } from "../../../src/foundation/base/random.ts";

const MIB = 2 ** 20;
const SIZES_MIB = [1, 1, 2, 4, 8, 15, 16, 17, 40, 100, 200, 512];
const KEYS = 12;
/** A slow client pauses this long for each 64 KiB, which makes about 2 MB a second. */
const SLOW_PAUSE_MS = 30;
const PIECE = Buffer.alloc(64 * 1024, "x");
const OPTIONS = { timeoutMs: 30_000 };

const { name, isSlow, putsLong, ready, caFile, number, clients, seconds } = workerData;
const { request } = caFile === undefined ? http : https;
const ca = caFile && readFileSync(caFile);
const login = caFile && { user: "app", password: "transit", serverCa: caFile, serverName: "127.0.0.1" };
/** A `CremaClient` writes at most this buffer. `put` copies its value at once, so all clients of the thread can use it. */
const source = Buffer.alloc((putsLong ? 512 : 17) * MIB);
const endpoint = (address: string) => ({ host: "127.0.0.1", port: Number(address.split(":").at(-1)) });
const pace = () => (isSlow ? sleep(SLOW_PAUSE_MS) : null);

/** Writes a value of `bytes`, with a number at its start that makes it unique. */
async function upload(stream, bytes: number): Promise<void> {
  for (let sent = 0; sent < bytes && !stream.destroyed; sent += PIECE.length, await pace()) {
    const piece = sent > 0 ? PIECE : Buffer.from(`${performance.now()}`.padEnd(PIECE.length, "x"));
    if (!stream.write(piece)) await new Promise((done) => stream.write("", done));
  }
}

/** Each returns a function that writes `bytes` to `key`, or reads it if `bytes` is 0, and resolves with the outcome. */
const OPENERS = {
  async redis() {
    const socket = createConnection(endpoint(ready.resp)).on("error", () => {});
    const chunks = socket[Symbol.asyncIterator]();
    const reply = async (): Promise<string> => {
      const { value: first } = await chunks.next();
      const [line] = first.toString("latin1", 0, 200).split("\r\n");
      if (!/^\$\d/.test(line)) return line.slice(0, 12);
      for (let left = line.length + Number(line.slice(1)) + 4 - first.length; left > 0; await pace())
        left -= (await chunks.next()).value.length;
      return "read";
    };
    socket.write("AUTH app transit\r\n");
    await reply();
    return async (key: string, bytes: number) => {
      if (bytes === 0) socket.write(`GET ${key}\r\n`);
      else {
        socket.write(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${bytes}\r\n`);
        await upload(socket, bytes);
        socket.write("\r\n");
      }
      return reply();
    };
  },
  async http() {
    return async (key: string, bytes: number) => {
      const method = bytes === 0 ? "GET" : "PUT";
      const headers = { "content-length": bytes };
      const sent = request({
        ...endpoint(ready.http),
        method,
        path: `/kv/${key}`,
        headers,
        auth: "app:transit",
        agent: false,
        ca,
      });
      const [[response]] = await Promise.all([
        once(sent, "response"),
        upload(
          sent.on("error", () => {}),
          bytes,
        ).then(() => sent.end()),
      ]);
      for await (const _ of response) await pace();
      return `${method} ${response.statusCode}`;
    };
  },
  async client() {
    const { CremaClient } = await import(pathToFileURL(resolve("lib/client.js")).href);
    const client = await CremaClient.connect({ nodes: [ready.cluster], requestTimeoutMs: 30_000, ...login });
    // A client opens its lasting connection with its first request.
    await client.contains("small:0");
    return async (key: string, bytes: number) => {
      try {
        if (bytes === 0) return (await client.getBytes(key, OPTIONS)) === null ? "absent" : "read";
        source.write(`${performance.now()}`);
        await client.put(key, source.subarray(0, bytes), OPTIONS);
        return "written";
      } catch (error) {
        return error.code;
      }
    };
  },
};

const outcomes: Record<string, number> = {};
// All clients log in before the load begins, so that a refused login fails the benchmark.
const opened = [];
while (opened.length < clients) opened.push(await OPENERS[name]());
parentPort.postMessage("connected");
await once(parentPort, "message");
const endMs = performance.now() + 1_000 * seconds;

async function work(random: Random): Promise<void> {
  for (let ask = opened.pop(); performance.now() < endMs; await sleep(100)) {
    const sizes = SIZES_MIB.filter((mib) => !putsLong || mib > 17);
    const bytes = random.nextBelow(2) === 0 ? 0 : sizes[random.nextBelow(sizes.length)] * MIB;
    let outcome = "disconnected";
    try {
      ask ??= await OPENERS[name]();
      outcome = await ask(`large:${random.nextBelow(KEYS)}`, bytes);
    } catch {
      // The node has closed the connection, and the client opens another.
      ask = null;
    }
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
}

for (let at = 0; at < clients; at++) void work(new Random(number, at));
// A program with a `CremaClient` is slow by blocking its event loop.
if (name === "client" && isSlow)
  setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500), 2_000);
await sleep(1_000 * seconds);
parentPort.postMessage(outcomes);
