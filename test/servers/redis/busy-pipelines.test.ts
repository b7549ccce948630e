// @tier full-timing
/** Pipelines with a long read, and on keys that other connections use. Redis is the control. */
import { describe, expect, test } from "vitest";
import { encodeRequest, OK } from "../../support/resp-client.ts";
import { controlledServers } from "./controlled-servers.ts";

const servers = controlledServers();
const KEYS = Array.from({ length: 8 }, (_, at) => `key-${at}`);

function send(client, commands) {
  client.write(commands.map((text) => encodeRequest(...text.split(" "))).join(""));
  return Promise.all(commands.map(() => client.reply()));
}

describe.skipIf(servers.isMissing).each(servers.all)("$name", (server) => {
  test("a ZRANGE of 200,000 members among writes costs none of them its reply", async () => {
    const fill = "for i = ARGV[1], ARGV[1] + 9999 do redis.call('ZADD', KEYS[1], i, i) end";
    for (let from = 0; from < 200_000; from += 10_000)
      await server.ask("EVAL", fill, "1", "board", `${from}`);
    const client = await server.connect(1);
    const writes = KEYS.map((key) => `SET text:${key} 1`);
    for (const round of [0, 1]) {
      const replies = await send(client, [
        ...writes,
        "ZRANGE board 0 -1",
        `ZADD board 0 new${round}`,
        ...writes,
      ]);
      expect(replies.splice(KEYS.length, 2).map((reply) => reply.length ?? reply)).toEqual([
        200_000 + round,
        1,
      ]);
      expect(replies).toEqual([...writes, ...writes].map(() => OK));
    }
  }, 60_000);

  test("pipelines on the same keys through all nodes succeed, and each reads its own writes", async () => {
    const [connections, rounds] = [9, 20];
    const sums = new Set();
    const work = async (_, at) => {
      const client = await server.connect(at);
      for (let round = 0; round < rounds; round++) {
        const replies = await send(client, [...KEYS.map((key) => `INCR ${key}`), `GET ${KEYS[0]}`]);
        expect(Number(replies.pop())).toBeGreaterThanOrEqual(replies[0]);
        for (const [position, sum] of replies.entries()) sums.add(`${position} ${sum}`);
      }
    };
    await Promise.all(Array.from({ length: connections }, work));
    expect(sums.size).toBe(connections * rounds * KEYS.length);
    expect(await server.ask("MGET", ...KEYS)).toEqual(KEYS.map(() => `${connections * rounds}`));
  }, 60_000);
});
