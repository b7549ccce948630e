/**
 * `npm run bench -- connection`: the processor time of three nodes for a pipeline of N and of 10 N of each command that needs a connection.
 * It fails if the cost of one command grows more than threefold with the length of the pipeline.
 */
import { once } from "node:events";
import { createConnection } from "node:net";
import { parseArgs } from "node:util";
import * as COMMANDS from "../../src/servers/redis/commands/all-commands.ts";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { sampleCpu } from "./machine.ts";

const GROWTH_MAX = 3;
/** A pipeline that takes less processor time than this is too short to be judged. */
const JUDGED_MS_MIN = 500;
/** `POSITION` opens a change stream on every shard, so its pipelines have only this share of the length. */
const POSITION_SHARE = 1 / 100;
const END = "end-of-pipeline";
const SCRIPT = '"return 1"';
const SHA = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
const LIBRARY = `"#!lua name=bench\\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}"`;

/** The commands of each pipeline, in which `#` stands for a number that counts up. */
const PIPELINES = [
  ...["", "P", "S"].flatMap((kind) => [
    [`${kind}SUBSCRIBE channel:#`],
    [`${kind}SUBSCRIBE channel:#`, `${kind}UNSUBSCRIBE channel:#`],
  ]),
  ["PUBLISH channel:# message"],
  ["SPUBLISH channel:# message"],
  ["PUBSUB NUMSUB channel:#"],
  ["WATCH key:#", "UNWATCH"],
  ["MULTI", "SET key:# 1", "EXEC"],
  ["MULTI", "DISCARD"],
  ...["EVAL", "EVAL_RO"].map((name) => [`${name} ${SCRIPT} 1 key:#`]),
  ...["EVALSHA", "EVALSHA_RO"].map((name) => [`${name} ${SHA} 1 key:#`]),
  ...["FCALL", "FCALL_RO"].map((name) => [`${name} one 1 key:#`]),
  [`SCRIPT EXISTS ${SHA}`],
  ["CLIENT SETNAME client-#"],
  ["CLIENT INFO"],
  ["CLIENT TRACKING ON BCAST PREFIX prefix:#:", "CLIENT TRACKING OFF"],
  ["READONLY", "READWRITE"],
  ...[
    "ACL WHOAMI",
    "AUTH default any",
    "CLUSTER KEYSLOT key:#",
    "COMMAND INFO get",
    "CONFIG GET maxclients",
    "DEBUG JMAP",
    "HELLO 2",
    "INFO server",
    "LASTSAVE",
    "LATENCY LATEST",
    "LOLWUT",
    "MEMORY USAGE key:#",
    "MODULE LIST",
    "PING",
    "POSITION",
    "REPLCONF listening-port 1",
    "RESET",
    "ROLE",
    "SLOWLOG LEN",
    "WAIT 0 1",
    "WAITAOF 0 0 1",
    "WAITPOS none 1",
  ].map((line) => [line]),
];
/** These end the connection's requests, or start one job for the whole node. */
const NOT_REPEATABLE = ["BGREWRITEAOF", "BGSAVE", "MONITOR", "PSYNC", "QUIT", "SYNC"];

expectBuilt();
exitInOrder();
const { count, only } = understood(() => {
  const { values } = parseArgs({
    options: { count: { type: "string", default: "2000" }, only: { type: "string", default: "" } },
  });
  return { count: wholeNumber("--count", values.count), only: new RegExp(values.only) };
}, "npm run bench -- connection [--count N] [--only PATTERN]");
const covered = new Set([...NOT_REPEATABLE, ...PIPELINES.flat().map((line) => line.split(" ")[0])]);
const missing = Object.keys(COMMANDS).filter((name) => !covered.has(name));
if (missing.length > 0) throw new Error(`there is no pipeline for ${missing.join(", ")}`);

const cluster = await startCrema({ nodes: 3, shards: 16, dataDirectory: null, profileDirectory: null });
try {
  await measure([`SCRIPT LOAD ${SCRIPT}`, `FUNCTION LOAD ${LIBRARY}`], 1);
  console.log(
    `| pipeline | µs each, ${count} | µs each, ${10 * count} | seconds, ${10 * count} |\n|---|---:|---:|---:|`,
  );
  for (const lines of PIPELINES.filter((each) => only.test(each.join()))) {
    const times = lines[0] === "POSITION" ? Math.ceil(count * POSITION_SHARE) : count;
    const label = lines.join(", ") + (times === count ? "" : ` (${times} and ${10 * times})`);
    // The first run lets V8 compile.
    await measure(lines, times);
    const [short, long] = [await measure(lines, times), await measure(lines, 10 * times)];
    const [shortUs, longUs] = [short.cpuMs / times, long.cpuMs / (10 * times)].map((ms) =>
      Math.round(1_000 * ms),
    );
    console.log(`| ${label} | ${shortUs} | ${longUs} | ${(long.wallMs / 1_000).toFixed(1)} |`);
    if (long.cpuMs > JUDGED_MS_MIN && longUs > GROWTH_MAX * shortUs) process.exitCode = 1;
  }
} finally {
  await cluster.close();
}

/** Sends `lines` `times` times on a new connection, and waits for all replies. */
async function measure(lines: readonly string[], times: number) {
  const socket = createConnection(cluster.ports[0], "127.0.0.1");
  await once(socket, "connect");
  const before = { atMs: performance.now(), cpuMs: cpuMs() };
  const pipeline = Array.from({ length: times }, (_, at) => lines.join("\r\n").replace(/#(?!!)/g, `${at}`));
  socket.write(`${pipeline.join("\r\n")}\r\nPING ${END}\r\n`);
  let tail = "";
  for await (const chunk of socket) {
    tail = (tail + chunk.toString("latin1")).slice(-2 * END.length);
    if (tail.includes(END)) return { wallMs: performance.now() - before.atMs, cpuMs: cpuMs() - before.cpuMs };
  }
  throw new Error(`the node closed the connection during ${lines}`);
}

function cpuMs(): number {
  return [...sampleCpu(cluster.pids).ofProcess.values()].reduce((sum, each) => sum + each, 0) * 1_000;
}
