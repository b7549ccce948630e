/** Libraries of functions: the recorded answers of Redis, and what is different where there are several shards. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, test } from "vitest";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";
import { printable, readTranscript } from "./transcript.ts";

const sections = readTranscript(new URL("functions-transcript.txt", import.meta.url));

describe("on one shard", () => {
  let fixture: RespDoorFixture;

  beforeAll(async () => {
    fixture = await openRespDoor({ shards: 1 });
  });

  afterAll(() => fixture.close());

  test.each([...sections])("%s: every reply is Redis' own, byte by byte", async (_, steps) => {
    const client = await fixture.connect();
    expect(steps.length).toBeGreaterThan(80);
    for (const { request, reply } of steps) {
      client.write(`${request}\r\n`);
      expect.soft(printable(await client.rawReply()), request).toBe(reply);
    }
  });
});

describe("over several shards", () => {
  let fixture: RespDoorFixture;

  beforeEach(async () => {
    fixture = await openRespDoor({ shards: 4 });
    return () => fixture.close();
  });

  const library = (name: string, body: string): string =>
    `#!lua name=${name}\nredis.register_function('${name}', function(keys, args) ${body} end)`;

  it("a library is known to all of them, and runs where its keys are", async () => {
    await fixture.ask("FUNCTION", "LOAD", library("put", "return redis.call('set', keys[1], args[1])"));
    for (const key of ["a", "b", "c", "d", "e", "f"]) {
      expect(await fixture.ask("FCALL", "put", "1", key, "x")).toMatchObject({ text: "OK" });
      expect(await fixture.ask("GET", key)).toBe("x");
    }
    expect(new Set(["a", "b", "c", "d", "e", "f"].map((key) => fixture.door.shardOf(key))).size).toBe(4);
  });

  it("a function that changes a variable of its library fails", async () => {
    const source =
      "#!lua name=count\nlocal count = 0\nredis.register_function('count', function() count = count + 1 return count end)";
    await fixture.ask("FUNCTION", "LOAD", source);
    expect((await fixture.ask("FCALL", "count", "0")).text).toContain("variable or table of its library");
  });

  it("libraries are changed inside a transaction, too", async () => {
    await fixture.ask("MULTI");
    await fixture.ask("FUNCTION", "LOAD", library("one", "return 1"));
    await fixture.ask("FCALL", "one", "1", "a");
    await fixture.ask("FUNCTION", "DELETE", "one");
    expect(await fixture.ask("EXEC")).toMatchObject(["one", 1, { text: "OK" }]);
    expect(await fixture.ask("FUNCTION", "LIST")).toEqual([]);
  });

  it("scripts are loaded inside a transaction, too, and keys measured behind it", async () => {
    await fixture.ask("MULTI");
    await fixture.ask("SCRIPT", "LOAD", "return 7");
    await fixture.ask("SET", "a", "x");
    await fixture.ask("MEMORY", "USAGE", "a");
    const [name, , bytes] = (await fixture.ask("EXEC")) as readonly unknown[];
    expect(bytes).toBe(await fixture.ask("MEMORY", "USAGE", "a"));
    expect(bytes).toBe(58);
    expect(await fixture.ask("EVALSHA", String(name), "1", "b")).toBe(7);
  });
});
