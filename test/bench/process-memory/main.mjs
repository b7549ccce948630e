/**
 * Resident memory and longest pauses of one node with Node.js' default heap. Needs Linux.
 *
 *     npm run bench -- memory SCENARIO [MILLIONS [VALUE_BYTES [NODE_FLAGS]]]
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { DaemonProcess } from "../../support/server-process.ts";

const PROGRAM = fileURLToPath(new URL("../../../lib/crema-node.js", import.meta.url));
const PIPELINED = 500;
/** A restart reads all data before the node is ready. */
const READY_WITHIN_MS = 600_000;
const IDLE_MS = 15_000;

const [scenario, millions = "1", valueBytes = "64", ...nodeFlags] = process.argv.slice(2);
const count = Number(millions) * 1e6;
const value = "v".repeat(Number(valueBytes));
const keyOf = (at) => `key:${String(at).padStart(12, "0")}`;
const scattered = (at) => Math.imul(at, 0x9e3779b1) >>> 0;
const hundred = (at, argsOf) => Array.from({ length: 100 }, (_, more) => argsOf(100 * at + more)).flat();
const fill = (node) => node.run("filled", count, (at) => ["SET", keyOf(at), value]);
const grow = (node, command, argsOf) =>
  node.run("filled", count / 100, (at) => [command, "large", ...hundred(at, argsOf)], 4);

const unlessGiven = (flag, value) => (nodeFlags.includes(flag) ? [] : [flag, value]);

const SCENARIOS = {
  keys: async () => fill(await start()),
  evict: async () =>
    fill(await start(...unlessGiven("--max-memory", "256mb"), ...unlessGiven("--eviction", "lru"))),
  async flush() {
    const node = await start();
    await fill(node);
    await node.run("flushed", 1, () => ["FLUSHALL"]);
    await node.idle();
  },
  async delete() {
    const node = await start();
    await fill(node);
    await node.run("nine in ten deleted", 0.9 * count, (at) => ["DEL", keyOf((at * 7_919) % count)]);
    await node.idle();
  },
  async restart() {
    const node = await start("--data-dir", folder);
    await fill(node);
    await node.kill();
    const again = await start("--data-dir", folder);
    await again.run("read back", count, (at) => ["EXISTS", keyOf(at)], PIPELINED, ":1");
    await again.idle();
  },
  zset: async () => grow(await start(), "ZADD", (at) => [String(scattered(at)), `member:${at}`]),
  list: async () => grow(await start(), "RPUSH", (at) => [keyOf(at).padEnd(value.length, "v")]),
  stream: async () => (await start()).run("filled", count, () => ["XADD", "large", "*", "field", value]),
};

async function start(...flags) {
  const ports = ["--port", "0", "--resp-port", "0", "--no-http", "--log-format", "json"];
  const execArgv = [...process.execArgv, "--import", new URL("probe.mjs", import.meta.url).href];
  const command = [process.execPath, ...execArgv, PROGRAM, ...ports, ...flags, ...nodeFlags];
  const onLine = (line) => line.startsWith("{") || console.log(line);
  const node = new DaemonProcess("the node", command, { env: process.env, channel: true, onLine });
  running.push(node);
  await node.untilReady(READY_WITHIN_MS);
  const report = async (what) => {
    node.child.send("report");
    console.log(what.padEnd(20), JSON.stringify((await once(node.child, "message"))[0]));
  };
  await report("ready");
  return {
    kill: () => node.kill(),
    idle: () => sleep(IDLE_MS).then(() => report(`${IDLE_MS / 1_000} s later`)),
    run: (what, ...load) => send(node.respPort, ...load).then(() => report(what)),
  };
}

/** Sends `total` commands whose replies are one line each, or a short string. */
async function send(port, total, commandOf, pipelined = PIPELINED, expected = "") {
  const socket = connect(port, "127.0.0.1");
  const lines = createInterface(socket)[Symbol.asyncIterator]();
  for (let first = 0; first < total; first += pipelined) {
    const commands = Array.from({ length: Math.min(pipelined, total - first) }, (_, at) =>
      commandOf(first + at),
    );
    const textOf = (args) =>
      `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
    socket.write(commands.map(textOf).join(""));
    for (let left = commands.length; left > 0;) {
      const { value: line } = await lines.next();
      if (line === undefined || line.startsWith("-") || !line.startsWith(expected)) {
        socket.destroy();
        throw new Error(`unexpected reply: ${line}`);
      }
      if (!line.startsWith("$")) left--;
    }
  }
  socket.destroy();
}

if (!Object.hasOwn(SCENARIOS, scenario) || !(count > 0)) {
  console.error(`usage: main.mjs ${Object.keys(SCENARIOS).join("|")} [MILLIONS [VALUE_BYTES [NODE_FLAGS]]]`);
  process.exit(2);
}
const running = [];
const folder = mkdtempSync(join(tmpdir(), "crema-memory-"));
try {
  await SCENARIOS[scenario]();
} finally {
  await Promise.all(running.map((node) => node.kill()));
  rmSync(folder, { recursive: true, force: true });
}
