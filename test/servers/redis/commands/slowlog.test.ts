/** SLOWLOG, by a clock that goes as the test says. */

import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import type { RequestNotes } from "../../../../src/foundation/logging/request-log.ts";
import { SystemClock } from "../../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../../src/requests/traffic/request-meter.ts";
import { encodeRequest, OK, type RespTestClient, type Value } from "../../../support/resp-client.ts";
import { openRespDoor, type RespDoorFixture } from "../resp-fixture.ts";

const logged: string[] = [];
let nowMs = 0;
let fixture: RespDoorFixture;
let client: RespTestClient;

beforeAll(async () => {
  vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const requests: RequestNotes = {
    slow: (tookMs, describe, shardOf) => void logged.push(`${describe()}, shard ${shardOf()}: ${tookMs}`),
    failed() {},
    notLetIn() {},
  };
  const meter = new RequestMeter(new SystemClock(), { slowRequestMs: 100, slowRequestsKept: 3 }, requests);
  fixture = await openRespDoor({ more: { meter } });
});

beforeEach(async () => {
  client?.destroy();
  client = await fixture.connect();
  await client.ask("SLOWLOG", "RESET");
  await client.ask("CONFIG", "SET", "slowlog-log-slower-than", "100000", "slowlog-max-len", "3");
  logged.length = 0;
});

afterAll(async () => {
  await fixture.close();
  vi.restoreAllMocks();
});

/** Sends `requests` in one piece. The shards answer the n-th of them after `tookMs[n]`. */
async function askSlowly(requests: readonly (readonly string[])[], tookMs: readonly number[]): Promise<void> {
  const { door } = fixture;
  door.answers = "held";
  client.write(requests.map((args) => encodeRequest(...args)).join(""));
  await expect.poll(() => door.waiting).toBe(requests.length);
  let answers: readonly { readonly answer: () => void; readonly dueMs: number }[] = [];
  door.release((waiting) => {
    answers = waiting.map((answer, n) => ({ answer, dueMs: nowMs + (tookMs[n] ?? 0) }));
    return [];
  });
  for (const { answer, dueMs } of answers.toSorted((one, other) => one.dueMs - other.dueMs)) {
    nowMs = dueMs;
    answer();
    // What comes in one turn comes at one time.
    await new Promise(setImmediate);
  }
  door.answers = "at-once";
  for (const _ of requests) await client.reply();
}

/** The arguments of each entry. */
async function listed(): Promise<Value[]> {
  return ((await client.ask("SLOWLOG", "GET", "-1")) as Value[][]).map((entry) => entry[3] ?? null);
}

describe("SLOWLOG", () => {
  test("GET tells id, time, microseconds, arguments, address and name of what took long", async () => {
    await client.ask("CLIENT", "SETNAME", "till-4");
    await askSlowly([["SET", "k", "v"]], [100.5]);
    await askSlowly([["GET", "k"]], [99]);
    const [entry, ...others] = (await client.ask("SLOWLOG", "GET")) as Value[][];
    const { localAddress, localPort } = client.socket;
    expect(others).toEqual([]);
    expect(entry).toEqual([
      expect.any(Number),
      expect.any(Number),
      100_500,
      ["SET", "k", "v"],
      `${localAddress}:${localPort}`,
      "till-4",
    ]);
    expect(Math.abs(Number(entry?.[1]) - Date.now() / 1_000)).toBeLessThan(60);
  });

  test("what only waited behind a slow request of the same pipeline is not slow", async () => {
    // A linearizable read that is answered before an earlier one would run again.
    await client.ask("READONLY");
    await askSlowly(
      [
        ["GET", "slow"],
        ["GET", "quick"],
        ["GET", "also-slow"],
      ],
      [400, 5, 200],
    );
    expect(await listed()).toEqual([
      ["GET", "also-slow"],
      ["GET", "slow"],
    ]);
  });

  test("the latest are kept and told first, with ids that go on", async () => {
    for (let n = 0; n < 5; n++) await askSlowly([["GET", `${n}`]], [100]);
    expect(await client.ask("SLOWLOG", "LEN")).toBe(3);
    const entries = (await client.ask("SLOWLOG", "GET", "2")) as Value[][];
    expect(entries.map((entry) => entry[3])).toEqual([
      ["GET", "4"],
      ["GET", "3"],
    ]);
    expect(await client.ask("SLOWLOG", "RESET")).toEqual(OK);
    expect(await client.ask("SLOWLOG", "GET")).toEqual([]);
    await askSlowly([["GET", "5"]], [100]);
    const [next] = (await client.ask("SLOWLOG", "GET")) as Value[][];
    expect(Number(next?.[0])).toBe(Number(entries[0]?.[0]) + 1);
  });

  test("long requests are shortened as Redis does", async () => {
    const keys = Array.from({ length: 32 }, (_, n) => `${n}`);
    await askSlowly([["DEL", ...keys.map((key) => `{t}${key}`)]], [100]);
    await askSlowly([["DEL", ...keys.slice(1).map((key) => `{t}${key}`)]], [100]);
    await askSlowly([["SET", "k".repeat(128), "v".repeat(129)]], [100]);
    const [long, whole, cut] = (await listed()) as string[][];
    expect(long).toEqual(["SET", "k".repeat(128), `${"v".repeat(128)}... (1 more bytes)`]);
    expect(whole?.at(-1)).toBe("{t}31");
    expect(cut).toHaveLength(32);
    expect(cut?.slice(-2)).toEqual(["{t}29", "... (2 more arguments)"]);
  });

  test("passwords are left out", async () => {
    await client.ask("CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "10");
    await client.ask("SLOWLOG", "RESET");
    await client.ask("AUTH", "default", "secret");
    await client.ask("HELLO", "2", "SETNAME", "auth", "AUTH", "default", "secret");
    await client.ask("CONFIG", "SET", "requirepass", "secret");
    expect((await listed()).toReversed().slice(1)).toEqual([
      ["AUTH", "(redacted)", "(redacted)"],
      ["HELLO", "2", "SETNAME", "auth", "AUTH", "(redacted)", "(redacted)"],
      ["CONFIG", "SET", "requirepass", "(redacted)"],
    ]);
  });

  test("its commands are told without what clients wrote", async () => {
    await client.ask("SLOWLOG", "RESET");
    await client.ask("CLIENT", "SETNAME", "secret");
    await askSlowly([["SET", "secret", "value"]], [150]);
    expect(fixture.server.services.slowLog.commands()).toEqual([
      {
        time: expect.stringMatching(/^\d{4}-.+Z$/),
        command: "set",
        tookMs: 150,
        address: `${client.socket.localAddress}:${client.socket.localPort}`,
      },
    ]);
  });

  test("CONFIG says from when on a request is kept, and how many are", async () => {
    const settings = async () => (await client.ask("CONFIG", "GET", "slowlog*")) as string[];
    expect(await settings()).toEqual(["slowlog-log-slower-than", "100000", "slowlog-max-len", "3"]);
    await askSlowly([["GET", "a"]], [100]);
    await askSlowly([["GET", "b"]], [100]);
    await client.ask("CONFIG", "SET", "slowlog-log-slower-than", "-1", "slowlog-max-len", "1");
    await askSlowly([["GET", "c"]], [5_000]);
    expect(await listed()).toEqual([["GET", "b"]]);
    expect(await settings()).toEqual(["slowlog-log-slower-than", "-1", "slowlog-max-len", "1"]);
  });

  test("the log hears of the command, its client and its shard, and of no key", async () => {
    const id = await client.ask("CLIENT", "ID");
    const from = `from client ${id} at ${client.socket.localAddress}:${client.socket.localPort}`;
    await askSlowly([["SET", "secret", "value"]], [150]);
    await askSlowly([["DEL", "{secret}1", "{secret}2"]], [150]);
    const shard = fixture.door.shardOf("secret");
    expect(logged).toEqual([`set ${from}, shard ${shard}: 150`, `del ${from}, shard ${shard}: 150`]);
  });
});
