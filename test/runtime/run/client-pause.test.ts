/** CLIENT PAUSE through one member, as the Redis clients of another notice it. */
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { crema } from "../../integration/durability/backup-process.ts";
import { RespClient } from "../../support/resp-client.ts";

/** Longer than one timer of Node.js can wait. */
const LONG = 2 ** 32;
const OPTIONS = { port: 0, respPort: 0, httpPort: 0, shards: 2 };
let first: CremaNode;
let second: CremaNode;
let operator: RespClient;

beforeAll(async () => {
  first = await CremaNode.open(OPTIONS);
  second = await CremaNode.open({ ...OPTIONS, seeds: [first.clusterAddress] });
  await second.waitUntilReady();
  operator = await RespClient.open(first.respAddress.port);
}, 60_000);
afterEach(() => ask(operator, "CLIENT UNPAUSE"));
afterAll(() => Promise.all([first.terminate(), second.terminate()]));

const ask = (client: RespClient, line: string) => client.ask(...line.split(" "));

async function connect(node = second) {
  const client = await RespClient.open(node.respAddress.port);
  onTestFinished(() => client.close());
  return client;
}

async function untilBlocked(count: number, node = second) {
  const observer = await connect(node);
  await expect
    .poll(() => ask(observer, "INFO clients"), { timeout: 10_000 })
    .toContain(`blocked_clients:${count}\r`);
}

it("a pause fails the check with its origin, until crema ends it", async () => {
  const node = { ready: { http: `127.0.0.1:${second.httpAddress.port}` } };
  await ask(operator, `CLIENT PAUSE ${LONG}`);
  const held = ask(await connect(), "SET unpaused 1");
  expect(await crema(node, "status", "--check")).toMatchObject({
    code: 1,
    output: expect.stringMatching(/CLIENT PAUSE from 127\.0\.0\.1:\d+ through node .* all commands/),
  });
  expect(await crema(node, "clients", "--unpause")).toMatchObject({ code: 0 });
  expect(await held).toBe("OK");
  expect((await second.status()).problemList.map(({ kind }) => kind)).not.toContain("clients-paused");
});

it("WRITE holds whatever may write and what follows it, and serves reads and errors", async () => {
  const [reader, pipeline, transaction] = await Promise.all([connect(), connect(), connect()]);
  await Promise.all([ask(transaction, "MULTI"), ask(transaction, "INCR queued")]);
  await ask(operator, `CLIENT PAUSE ${LONG} WRITE`);
  await ask(operator, "CLIENT PAUSE 0 WRITE");
  const writes = [
    "PUBLISH news x",
    "PFCOUNT h",
    "EVAL return(1) 0",
    "FUNCTION FLUSH",
    "XGROUP CREATE s g 0 MKSTREAM",
  ];
  const others = Promise.all(writes.map(async (line) => ask(await connect(), line)));
  const held = Promise.all([ask(pipeline, "SET a 1"), ask(pipeline, "GET a"), ask(transaction, "EXEC")]);
  await untilBlocked(writes.length + 2);
  const readOnly = await reader.ask("SCRIPT", "LOAD", "#!lua flags=no-writes\nreturn 1");
  for (const line of [
    "EVAL_RO return(1) 0",
    `EVALSHA ${readOnly} 0`,
    "FUNCTION LIST",
    "MULTI",
    "MGET a queued",
  ])
    await ask(reader, line);
  expect(await ask(reader, "EXEC")).toEqual([[null, null]]);
  await expect(ask(reader, "SET a")).rejects.toThrow("wrong number");
  await ask(reader, "CLIENT UNPAUSE");
  expect(await held).toEqual(["OK", "1", [1]]);
  await others;
});

it("WRITE goes by the flags of functions and scripts that were loaded through another node", async () => {
  const register = (name, flags) =>
    `redis.register_function{function_name='${name}', callback=function() return 2 end, flags={${flags}}}`;
  await operator.ask(
    "FUNCTION",
    "LOAD",
    `#!lua name=lib\n${register("reads", "'no-writes'")} ${register("writes", "")}`,
  );
  const reads = await operator.ask("SCRIPT", "LOAD", "#!lua flags=no-writes\nreturn 2");
  const writes = await operator.ask("SCRIPT", "LOAD", "return 2");
  await ask(operator, `CLIENT PAUSE ${LONG} WRITE`);
  const held = Promise.all(
    ["FCALL writes 0", `EVALSHA ${writes} 0`].map(async (line) => ask(await connect(), line)),
  );
  const reader = await connect();
  for (const line of ["FCALL reads 0", "MULTI", "FCALL reads 0", `EVALSHA ${reads} 0`])
    await ask(reader, line);
  expect(await ask(reader, "EXEC")).toEqual([2, 2]);
  await untilBlocked(2);
  await ask(operator, "CLIENT UNPAUSE");
  expect(await held).toEqual([2, 2]);
});

it("no write takes effect after the reply, also within a transaction and beside a blocked command", async () => {
  const [writer, consumer] = await Promise.all([connect(), connect()]);
  const popped = ask(consumer, "BLPOP jobs 0");
  await untilBlocked(1);
  let isOver = false;
  const load = Array.from({ length: 32 }, async (_, at) => {
    while (!isOver)
      await ask(writer, at % 2 === 0 ? "INCR count" : "EVAL redis.call('incr','count') 4 w x y z");
  });
  await Promise.all(
    ["MULTI", `CLIENT PAUSE ${LONG} WRITE`, "SET own 1", "EXEC"].map((line) => ask(operator, line)),
  );
  const count = await ask(operator, "GET count");
  await untilBlocked(2);
  expect(await ask(operator, "MGET count own")).toEqual([count, "1"]);
  isOver = true;
  await Promise.all([ask(operator, "CLIENT UNPAUSE"), ask(operator, "LPUSH jobs 1"), popped, ...load]);
});

it("ALL holds reads until UNPAUSE, or until its time is over", async () => {
  const reader = await connect();
  await ask(operator, `CLIENT PAUSE ${LONG}`);
  const read = ask(reader, "EXISTS later");
  await ask(await connect(), "HELLO");
  await first.put("later", "x");
  await ask(operator, "CLIENT UNPAUSE");
  expect(await read).toBe(1);
  await ask(operator, "CLIENT PAUSE 200 ALL");
  expect(await ask(reader, "PING")).toBe("PONG");
});

it("a node that joins obeys the pause, and drops held writes when it stops", async () => {
  await ask(operator, `CLIENT PAUSE ${LONG} WRITE`);
  const third = await CremaNode.open({ ...OPTIONS, seeds: [first.clusterAddress], weight: 0 });
  onTestFinished(() => third.terminate());
  const dropped = expect(ask(await connect(third), "SET dropped 1")).rejects.toThrow();
  await untilBlocked(1, third);
  await Promise.all([third.stop(), dropped]);
  expect(await ask(operator, "GET dropped")).toBeNull();
});

it.each([
  ["-1", "negative"],
  ["1.5", "not an integer"],
  ["9223372036854775807", "out of range"],
  ["1 READ", "must be WRITE or ALL"],
  ["1 ALL ALL", "wrong number"],
])("refuses CLIENT PAUSE %s", (rest, error) =>
  expect(ask(operator, `CLIENT PAUSE ${rest}`)).rejects.toThrow(error),
);
