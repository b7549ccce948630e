/** What tells people how a node is: MONITOR, LATENCY, MEMORY and DEBUG. */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type LongTurn, TurnWatch } from "../../../src/foundation/scheduler/turn-watch.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

let fixture: RespDoorFixture;
let onLong: (turn: LongTurn) => void;

beforeEach(async () => {
  const watch = new TurnWatch({ nowMs: () => 0, defer() {} } as never, 0, () => {});
  watch.onLong = (listener) => {
    onLong = listener;
  };
  fixture = await openRespDoor({
    turns: watch,
    more: { meter: new RequestMeter(new SystemClock(), { slowRequestMs: 60_000 }) },
  });
});

afterEach(() => fixture.close());

function refused(text: string): object {
  return expect.objectContaining({ text: expect.stringContaining(text) });
}

describe("MONITOR", () => {
  test("tells what others ask, quoted, without passwords and administration", async () => {
    const watcher = await fixture.connect();
    expect(await watcher.ask("MONITOR")).toMatchObject({ text: "OK" });
    await fixture.ask("CONFIG", "GET", "save");
    await fixture.ask("SET", "k", 'a"\r\n\xff');
    await fixture.ask("AUTH", "default", "secret");
    await fixture.ask("HELLO", "2", "AUTH", "default", "secret");
    await fixture.ask("ACL", "SETUSER", "eve", ">secret");
    await fixture.ask("MULTI");
    await fixture.ask("GET", "k");
    await fixture.ask("EXEC");
    const lines: string[] = [];
    for (let left = 6; left > 0; left--) lines.push(await watcher.rawReply());
    expect(lines.map((line) => line.replace(/^\+\d+\.\d{6} \[0 127\.0\.0\.1:\d+\] (.*)\r\n$/, "$1"))).toEqual(
      [
        '"SET" "k" "a\\"\\r\\n\\xff"',
        '"AUTH" "(redacted)" "(redacted)"',
        '"HELLO" "2" "AUTH" "(redacted)" "(redacted)"',
        '"MULTI"',
        '"GET" "k"',
        '"EXEC"',
      ],
    );
  });

  test("ends with RESET", async () => {
    const watcher = await fixture.connect();
    await watcher.ask("MONITOR");
    watcher.write("RESET\r\n");
    expect(await watcher.rawReply()).toBe("+RESET\r\n");
    await fixture.ask("GET", "k");
    expect(await watcher.ask("PING")).toMatchObject({ text: "PONG" });
  });
});

describe("LATENCY", () => {
  test("counts the requests of each command and subcommand by their time", async () => {
    await fixture.ask("CONFIG", "RESETSTAT");
    for (const key of ["a", "b"]) await fixture.ask("SET", key, "1");
    await fixture.ask("CLIENT", "ID");
    const [name, facts] = (await fixture.ask("LATENCY", "HISTOGRAM", "set", "none")) as [string, unknown[]];
    expect(name).toBe("set");
    expect(facts.slice(0, 3)).toEqual(["calls", 2, "histogram_usec"]);
    expect((facts[3] as number[]).at(-1)).toBe(2);
    expect(await fixture.ask("LATENCY", "HISTOGRAM", "client")).toMatchObject([
      "client|id",
      ["calls", 1, "histogram_usec", [expect.any(Number), 1]],
    ]);
  });

  test("remembers long turns and slow requests until they are reset", async () => {
    expect(await fixture.ask("LATENCY", "LATEST")).toEqual([]);
    await fixture.ask("CONFIG", "SET", "latency-monitor-threshold", "50");
    onLong({ beganMs: 0, tookMs: 49, work: "", times: 1, workMs: 49 });
    onLong({ beganMs: 0, tookMs: 70, work: "", times: 1, workMs: 70 });
    await fixture.ask("DEBUG", "SLEEP", "0.06");
    expect(await fixture.ask("LATENCY", "LATEST")).toMatchObject([
      ["event-loop", expect.any(Number), 70, 70],
      ["command", expect.any(Number), expect.any(Number), expect.any(Number)],
    ]);
    expect(await fixture.ask("LATENCY", "HISTORY", "event-loop")).toEqual([[expect.any(Number), 70]]);
    expect(await fixture.ask("LATENCY", "GRAPH", "event-loop")).toMatch(
      /^event-loop - high 70 ms, low 70 ms/,
    );
    expect(await fixture.ask("LATENCY", "DOCTOR")).toMatch(/event-loop: 1 samples, average 70 ms/);
    expect(await fixture.ask("LATENCY", "RESET")).toBe(2);
    expect(await fixture.ask("LATENCY", "HISTORY", "event-loop")).toEqual([]);
  });
});

describe("MEMORY and DEBUG", () => {
  test("tell what a key takes, and that there is none", async () => {
    await fixture.ask("SET", "k", "x".repeat(1_000));
    expect(await fixture.ask("MEMORY", "USAGE", "k")).toBe(1_057);
    expect(await fixture.ask("MEMORY", "USAGE", "none")).toBeNull();
    expect(await fixture.ask("DEBUG", "OBJECT", "k")).toMatchObject({
      text: expect.stringContaining("encoding:raw"),
    });
    expect(await fixture.ask("DEBUG", "OBJECT", "none")).toEqual(refused("no such key"));
  });

  test("refuse what would harm the node", async () => {
    expect(await fixture.ask("DEBUG", "RESTART")).toEqual(refused("unknown subcommand 'RESTART'"));
    expect(await fixture.ask("DEBUG", "SLEEP", "3600")).toEqual(refused("takes 0 to 10 seconds"));
    expect(await fixture.ask("PING")).toMatchObject({ text: "PONG" });
  });

  test("LOLWUT ends with the version", async () => {
    expect(await fixture.ask("LOLWUT")).toMatch(/\nCrema ver\. 1\.2\.3\n$/);
  });
});

describe("CLIENT KILL", () => {
  test("closes those that fit all options, and not who asks", async () => {
    const [one, other] = [await fixture.connect(), await fixture.connect()];
    await one.ask("SUBSCRIBE", "a");
    const id = String(await other.ask("CLIENT", "ID"));
    expect(await fixture.ask("CLIENT", "KILL", "TYPE", "pubsub", "ID", id)).toBe(0);
    expect(await fixture.ask("CLIENT", "KILL", "TYPE", "pubsub")).toBe(1);
    expect(await fixture.ask("CLIENT", "KILL", "USER", "default")).toBe(1);
    expect(await fixture.ask("CLIENT", "KILL", "USER", "nobody")).toEqual(refused("No such user"));
    expect(await fixture.ask("CLIENT", "KILL", "127.0.0.1:1")).toEqual(refused("No such client"));
    expect(await fixture.ask("PING")).toMatchObject({ text: "PONG" });
  });
});
