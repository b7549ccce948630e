/**
 * The byte path against the general path, on real nodes. The same bytes, valid or corrupt, go to a node that forwards them on the byte path
 * and to one with a `MONITOR` client, which rules that path out. Replies and stored data must be equal.
 */
import { deepStrictEqual, match, ok } from "node:assert";
import { once } from "node:events";
import { connect } from "node:net";
import { CremaNode } from "../../../src/index.ts";
import { shown } from "../inputs/checks.ts";
import { bytesOf, Dice, textOf } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

/** K: a key, V: a value, N: a number, T: a time that stays long when one of its digits changes. */
const COMMANDS = [
  ..."GET K,get K,SET K V,SET K V,sEt K N,SET K V NX,SET K V XX,SET K V EX T,SET K V px T,SET K V KEEPTTL,SET K V GET".split(
    ",",
  ),
  ..."SETEX K T V,PSETEX K T V,SETNX K V,GETDEL K,DEL K,DEL K K,UNLINK K,EXISTS K,EXPIRE K T,PEXPIRE K T,PERSIST K".split(
    ",",
  ),
  ..."INCR K,DECR K,INCRBY K N,DECRBY K N,MGET K K,HSET K V V,HGET K V,RPUSH K V,LPOP K,SET K,GET K V,SET K V EX V".split(
    ",",
  ),
  ..."HSET K N N N N,HSET K N V,HMGET K N N,SADD K N N,SCARD K,RPUSH K N N,LRANGE K N N,LRANGE K 0 -1".split(
    ",",
  ),
  ..."HSET small N N N N,HGETALL small,HDEL small N,SADD few N N,SMEMBERS few,ZINCRBY z N N,ZREVRANGE z 0 N WITHSCORES".split(
    ",",
  ),
  ..."MGET K,mget K K K K K,MGET,READONLY,READWRITE,MULTI,EXEC,EXEC V,DISCARD,WATCH K".split(","),
];
const NUMBERS = [
  "0",
  "1",
  "-1",
  "007",
  "+1",
  "1.5",
  "9007199254740993",
  "9223372036854775807",
  "-9223372036854775808",
];
/** Around the limits of in-place overwrites, batches and reads from a socket. */
const LENGTHS = [0, 1, 63, 64, 127, 128, 511, 512, 513, 1_000, 8_191, 8_193, 20_000, 70_000, 262_100];
const WORDS = ["*", "$", "\r\n", "*0\r\n", "$-1\r\n", "$0\r\n\r\n"];

/** A connection runs few requests at once until it has seen that their replies are small. */
const WARM_UP = bytesOf("PING\r\n".repeat(400));
const WARM_UP_REPLY_BYTES = "+PONG\r\n".length * 400;
const RESET = "connection reset";
const DIGEST = `EVAL "${[
  "local keys = redis.call('KEYS', '*') table.sort(keys)",
  "for at, key in ipairs(keys) do local isHash = redis.call('TYPE', key).ok == 'hash'",
  "local value = isHash and redis.call('HGETALL', key) or {redis.call('DUMP', key)}",
  "if redis.call('TYPE', key).ok == 'set' then value = redis.call('SMEMBERS', key) end table.sort(value)",
  "keys[at] = key .. tostring(redis.call('TTL', key) > 0) .. table.concat(value, ' ') end",
  "return redis.sha1hex(table.concat(keys, ' '))",
].join(" ")}" 0`;

let runs = 0;
let opening: ReturnType<typeof open> | null = null;

async function open() {
  const options = { port: 0, respPort: 0, shards: 1 };
  const [leader, alone] = [await CremaNode.open(options), await CremaNode.open(options)];
  const follower = await CremaNode.open({ ...options, seeds: [leader.clusterAddress] });
  const nodes = [leader, alone, follower];
  for (const node of nodes) await node.waitUntilReady();
  const monitor = connect({ port: alone.respAddress.port, host: "127.0.0.1" });
  monitor.write("MONITOR\r\n");
  await once(monitor, "data");
  monitor.resume();
  return { nodes, monitor, bytes: follower.respAddress.port, general: alone.respAddress.port };
}

/** Sends `chunks`, waits for `awaitedBytes` of replies, closes the sending side, and returns all replies. */
async function exchange(port: number, chunks: readonly Buffer[], awaitedBytes = 0): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true, allowHalfOpen: true });
  let received = "";
  socket.on("data", (chunk) => {
    received += textOf(chunk);
  });
  const closed = new Promise((resolve) => socket.on("error", resolve).on("close", () => resolve(null)));
  socket.write(WARM_UP);
  while (received.length < WARM_UP_REPLY_BYTES) await once(socket, "data");
  received = "";
  for (const chunk of chunks)
    await new Promise((resolve) => socket.write(chunk, () => setImmediate(resolve)));
  while (received.length < awaitedBytes && !socket.readableEnded && !socket.destroyed)
    await new Promise((resolve) => setImmediate(resolve));
  socket.end();
  // A node that closes on a protocol error with input unread resets the connection, which may discard replies.
  return (await closed) === null ? received : RESET;
}

function drawPipeline(dice: Dice): string {
  const keys = [...dice.list(3, () => dice.bytes(dice.oneIn(10) ? 300 : 12)), "k", "{k}\xff"];
  const draw = {
    K: () => dice.pick(keys),
    V: () =>
      dice.oneIn(3) ? dice.bytes(40) : "v".repeat(dice.pick(LENGTHS.slice(0, dice.oneIn(8) ? undefined : 9))),
    N: () => dice.pick(NUMBERS),
    T: () => "555555555",
  };
  // An unusual command moves the running requests to the general path, and a write behind a read of its key is deferred.
  const few = [dice.pick(COMMANDS), dice.pick(["SET K V", "GET K", "MGET K K"])];
  const commands = dice.pick([COMMANDS, few, few.slice(0, 1), few.slice(1)]);
  const transactionOdds = dice.pick([1, 4, 1_000]);
  const drawLines = () =>
    dice.oneIn(transactionOdds)
      ? ["MULTI", ...dice.list(4, () => dice.pick(commands)), "exec"]
      : [dice.pick(commands)];
  return [dice.oneIn(3) ? ["READONLY"] : [], ...dice.list(transactionOdds === 1 ? 20 : 60, drawLines)]
    .flat()
    .map((line) => line.split(" ").map((word) => draw[word]?.() ?? word))
    .map((args) => `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`)
    .join("");
}

export const target: Target = {
  name: "byte-path",
  weight: 2,
  quickSeeds: 5,
  async run(seed) {
    opening ??= open();
    const { bytes, general } = await opening;
    const dice = new Dice(seed);
    const ask = (port: number, line: string) => exchange(port, [bytesOf(`${line}\r\n`)]);
    for (const port of [bytes, general]) await ask(port, "FLUSHALL");
    for (let round = 0; round < 20; round++) {
      const valid = drawPipeline(dice);
      const input = dice.oneIn(2) ? valid : dice.mutate(valid, WORDS);
      const expected = await exchange(general, [bytesOf(input)]);
      // The end of the input moves running requests to the general path, so it mostly comes after their replies.
      const awaitedBytes = expected === RESET || dice.oneIn(4) ? 0 : expected.length;
      const chunks = dice.oneIn(2) ? dice.chunks(input) : [bytesOf(input)];
      const replies = await exchange(bytes, chunks, awaitedBytes);
      if (input !== valid && [expected, replies].includes(RESET)) return;
      deepStrictEqual(replies, expected, `the replies differ for ${shown(input)}`);
      const digests = [await ask(bytes, DIGEST), await ask(general, DIGEST)];
      match(digests[0], /^\$40\r\n/);
      deepStrictEqual(digests[0], digests[1], `the data differs after ${shown(input)}`);
    }
    const taken = Number(/crema_byte_path_commands:(\d+)/.exec(await ask(bytes, "INFO stats"))?.[1]);
    ok(++runs < 5 || taken > 3 * runs, `only ${taken} commands of ${runs} seeds took the byte path`);
  },
  async close() {
    (await opening)?.monitor.destroy();
    for (const node of (await opening)?.nodes ?? []) await node.terminate();
    opening = null;
  },
};
