/** What other clients see of one client's requests, on Redis and on any number of shards. */
// @tier full-timing
import { describe, expect, test, vi } from "vitest";
import { encodeRequest, OK } from "../../support/resp-client.ts";
import { controlledServers } from "./controlled-servers.ts";

const { isMissing, all } = controlledServers();

async function pipeline(client, commands) {
  client.write(commands.map((command) => encodeRequest(...command.map(String))).join(""));
  const replies = [];
  while (replies.length < commands.length) replies.push(await client.reply());
  return replies;
}

/** Calls `step` until `observe` has ended, and returns what that returns. */
async function beside(step, observe) {
  let hasEnded = false;
  const repeating = (async () => {
    for (let round = 1; !hasEnded; round++) await step(round);
  })();
  try {
    return await observe();
  } finally {
    hasEnded = true;
    await repeating;
  }
}

async function times(count, observe) {
  const seen = [];
  while (seen.length < count) seen.push(await observe());
  return seen;
}

const named = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}:${at}`);
const ascends = (numbers) => numbers.every((number, at) => at === 0 || number >= numbers[at - 1]);

describe.skipIf(isMissing).each(all)("$name", { timeout: 120_000 }, (server) => {
  const blocked = async (count) =>
    vi.waitFor(async () => {
      const infos = await Promise.all(
        server.ports.map(async (_, node) =>
          String(await (await server.connect(node)).ask("INFO", "clients")),
        ),
      );
      expect(infos.reduce((sum, info) => sum + Number(/blocked_clients:(\d+)/.exec(info)[1]), 0)).toBe(count);
    });

  test.each([
    [3, "GET"],
    [3, "MGET"],
    [24, "GET"],
    [24, "MGET"],
    [24, "HGET"],
  ])("a pipeline of %i writes is seen in order by %s", async (count, way) => {
    const [writer, reader] = await Promise.all([server.connect(0), server.connect(1)]);
    const keys = named(`row-${count}-${way}`, count);
    const field = way === "HGET" ? ["f"] : [];
    const backwards = keys.toReversed();
    const reads = way === "MGET" ? [["MGET", ...backwards]] : backwards.map((key) => [way, key, ...field]);
    const seen = await beside(
      (round) =>
        pipeline(
          writer,
          keys.map((key) => [way === "HGET" ? "HSET" : "SET", key, ...field, round]),
        ),
      () => times(40, async () => (await pipeline(reader, reads)).flat().map(Number)),
    );
    expect(seen.filter((rounds) => !ascends(rounds))).toEqual([]);
    expect(seen.at(-1)[0]).toBeGreaterThan(0);
  });

  test.each(["GET", "STRLEN", "HGETALL"])(
    "%s does not see the response to a write behind it",
    async (way) => {
      const clients = await Promise.all([server.connect(0), server.connect(0), server.connect(1)]);
      const sawOther = async (client, read, written) => {
        const write = way === "HGETALL" ? ["HSET", written, "f", "1"] : ["SET", written, "1"];
        const [seen] = await pipeline(client, [[way, read], write]);
        return seen !== null && seen !== 0 && seen.length !== 0;
      };
      const seen = [];
      for (let round = 0; round < 60; round++) {
        const [left, right] = named(`{crossed}:${way}:${round}`, 2);
        const other = clients[1 + (round % 2)];
        seen.push(await Promise.all([sawOther(clients[0], left, right), sawOther(other, right, left)]));
      }
      expect(seen.filter(([one, other]) => one && other)).toEqual([]);
    },
  );

  test("a read of a key that has just expired is not newer than the read behind it", async () => {
    const [writer, reader] = await Promise.all([server.connect(0), server.connect(1)]);
    const seen = await beside(
      (round) =>
        pipeline(writer, [
          ["SET", "{brief}:data", round],
          ["SET", "{brief}:flag", round, "PX", 1],
        ]),
      () =>
        times(400, () =>
          pipeline(reader, [
            ["GET", "{brief}:flag"],
            ["GET", "{brief}:data"],
          ]),
        ),
    );
    expect(seen.filter((rounds) => !ascends(rounds.map(Number)))).toEqual([]);
  });

  test("EXISTS never finds a key that was deleted before another one was created", async () => {
    const [writer, reader] = await Promise.all([server.connect(0), server.connect(1)]);
    const keys = named("token", 8);
    const move = async (round) => {
      await writer.ask("DEL", keys[(round - 1) % keys.length]);
      await writer.ask("SET", keys[round % keys.length], "1");
    };
    const counts = await beside(move, () => times(80, () => reader.ask("EXISTS", ...keys)));
    expect(Math.max(...counts)).toBe(1);
  });

  test("a request that fails in a long pipeline affects no other", async () => {
    const client = await server.connect();
    const keys = named("mixed", 12);
    const commands = keys.flatMap((key) => [
      ["SET", key, "text"],
      ["INCR", key],
      ["SET", key],
      ["APPEND", key, "!"],
      ["GET", key],
    ]);
    const replies = (await pipeline(client, commands)).map((reply) => reply.text?.split(" ")[0] ?? reply);
    expect(replies).toEqual(keys.flatMap(() => ["OK", "ERR", "ERR", 5, "text!"]));
  });

  test("EXEC finds a watched key that is about to expire, or aborts", async () => {
    const client = await server.connect();
    const results = [];
    for (let at = 0; at < 20; at++) {
      const credit = `credit:${at}`;
      await client.ask("SET", credit, "1000000", "PX", "20");
      for (;;) {
        const [, left] = await pipeline(client, [
          ["WATCH", credit],
          ["GET", credit],
        ]);
        if (left === null) break;
        const done = (
          await pipeline(client, [["MULTI"], ["DECR", credit], ["INCR", `orders:${at}`], ["EXEC"]])
        ).at(-1);
        if (done !== null) results.push(Number(left) - done[0]);
        if (done?.[0] < 0) break;
      }
      await client.ask("UNWATCH");
    }
    expect(new Set(results)).toEqual(new Set([1]));
  });

  test.each([0, 24_000])(
    "KEYS and DBSIZE count a key once that is being renamed, beside %i others",
    async (others) => {
      const [renamer, reader] = await Promise.all([server.connect(0), server.connect(1)]);
      await reader.ask("FLUSHALL");
      const names = named("moving", 8);
      const pairs = [names[0], ...named("other", others)].flatMap((key) => [key, "1"]);
      expect(await reader.ask("MSET", ...pairs)).toEqual(OK);
      const seen = await beside(
        (round) => renamer.ask("RENAME", names[(round - 1) % names.length], names[round % names.length]),
        () =>
          times(others === 0 ? 20 : 3, async () => {
            const [some, every, size] = await pipeline(reader, [
              ["KEYS", "moving:*"],
              ["KEYS", "*"],
              ["DBSIZE"],
            ]);
            return `${some.length} ${every.length - others} ${size - others}`;
          }),
      );
      expect(new Set(seen)).toEqual(new Set(["1 1 1"]));
    },
  );

  test.each(["FLUSHALL", "FLUSHDB"])("%s leaves all of an MSET or nothing", async (flush) => {
    const [writer, flusher] = await Promise.all([server.connect(0), server.connect(1)]);
    const keys = named("pair", 16);
    const left = await times(30, async () => {
      await Promise.all([writer.ask("MSET", ...keys.flatMap((key) => [key, "1"])), flusher.ask(flush)]);
      return writer.ask("EXISTS", ...keys);
    });
    expect(left.filter((count) => count % keys.length !== 0)).toEqual([]);
  });

  test("commands with 25,000 keys are atomic", async () => {
    const [writer, reader] = await Promise.all([server.connect(0), server.connect(1)]);
    const keys = named("many", 25_000);
    const ends = [keys[0], keys.at(-1)];
    const seen = [];
    await beside(
      async (round) => seen.push(new Set(await reader.ask("MGET", ...(round % 8 === 0 ? keys : ends))).size),
      async () => {
        for (const value of ["1", "2"]) {
          expect(await writer.ask("MSET", ...keys.flatMap((key) => [key, value]))).toEqual(OK);
          expect(await writer.ask("EXISTS", ...keys)).toBe(keys.length);
        }
        expect(await writer.ask("DEL", ...keys)).toBe(keys.length);
      },
    );
    expect(new Set(seen)).toEqual(new Set([1]));
  });

  test.each([
    ["BRPOP", "LPUSH", []],
    ["BZPOPMIN", "ZADD", ["1"]],
  ])("%s on many keys takes turns with a client that waits on one", async (pop, push, score) => {
    const [producer, many, one] = await Promise.all([0, 1, 2].map((node) => server.connect(node)));
    const queue = `queue-${pop}`;
    const served = [];
    const work = async (name, client, keys) => {
      for (;;) {
        const [, job] = await client.ask(pop, ...keys, "0");
        if (job.startsWith("stop")) return;
        served.push(name);
      }
    };
    const workers = [work("many", many, [...named(queue, 6), queue]), work("one", one, [queue])];
    for (let job = 0; job < 20; job++) {
      await blocked(2);
      await producer.ask(push, queue, ...score, `${job}`);
      await vi.waitFor(() => expect(served).toHaveLength(job + 1), { timeout: 10_000, interval: 5 });
    }
    await producer.ask(push, queue, ...score, "stop1", ...score, "stop2");
    await Promise.all(workers);
    // A client that is counted as blocked may not have its place yet, and can so miss a turn.
    expect(served.filter((name) => name === "many").length).toBeGreaterThanOrEqual(7);
    expect(served.filter((name) => name === "one").length).toBeGreaterThanOrEqual(7);
  });
});
