/** What a node without memory refuses by itself: parts of transactions, libraries, and commands of scripts. Other writes are refused by their shards. */
import { beforeEach, expect, test } from "vitest";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";

const REFUSED = { text: expect.stringMatching(/^OOM .*when used memory > 'maxmemory'/) };
const OK = { text: "OK" };
const WRITES = "redis.call('set', KEYS[1], 'x') return 1";

let fixture: RespDoorFixture;

beforeEach(async () => {
  fixture = await openRespDoor({ shards: 2 });
  return () => fixture.close();
});

function run(script: string) {
  return fixture.ask("EVAL", script, "1", "key");
}

test("a transaction is refused when a command that needs memory comes, or with EXEC", async () => {
  await fixture.ask("MULTI");
  fixture.tuning.isFull = true;
  expect(await fixture.ask("GET", "key")).toMatchObject({ text: "QUEUED" });
  expect(await fixture.ask("LPUSH", "key", "x")).toMatchObject(REFUSED);
  expect(await fixture.ask("EXEC")).toMatchObject({ text: expect.stringMatching(/^EXECABORT/) });

  fixture.tuning.isFull = false;
  await fixture.ask("MULTI");
  expect(await fixture.ask("SET", "key", "x")).toMatchObject({ text: "QUEUED" });
  fixture.tuning.isFull = true;
  expect(await fixture.ask("EXEC")).toMatchObject({
    text: expect.stringMatching(/^EXECABORT .*OOM command/),
  });
  expect(await fixture.ask("GET", "key")).toBeNull();

  await fixture.ask("MULTI");
  await fixture.ask("GET", "key");
  expect(await fixture.ask("EXEC")).toEqual([null]);
  await fixture.ask("MULTI");
  expect(await fixture.ask("DISCARD")).toMatchObject(OK);
});

test("a script goes on until it needs memory, unless its first line says otherwise", async () => {
  fixture.tuning.isFull = true;
  expect(await run(WRITES)).toMatchObject(REFUSED);
  expect(await run("return redis.call('get', KEYS[1])")).toBeNull();
  expect(await run("#!lua\nreturn 1")).toMatchObject(REFUSED);
  expect(await run("#!lua flags=no-writes\nreturn 1")).toBe(1);
  expect(await run(`#!lua flags=allow-oom\n${WRITES}`)).toBe(1);
  expect(await fixture.ask("GET", "key")).toBe("x");
  fixture.tuning.isFull = false;
  expect(await run(`#!lua\n${WRITES}`)).toBe(1);
});

test("a function that may write needs memory, or the flag allow-oom; and so does a library", async () => {
  const library = (name: string, flags: string): string =>
    `#!lua name=${name}\nredis.register_function{function_name='${name}', flags={${flags}}, callback=function(keys) ` +
    "return redis.call('exists', keys[1]) end}";
  await fixture.ask("FUNCTION", "LOAD", library("plain", ""));
  await fixture.ask("FUNCTION", "LOAD", library("allowed", "'allow-oom'"));
  await fixture.ask("FUNCTION", "LOAD", library("reading", "'no-writes'"));
  fixture.tuning.isFull = true;
  expect(await fixture.ask("FCALL", "plain", "1", "key")).toMatchObject(REFUSED);
  expect(await fixture.ask("FCALL", "allowed", "1", "key")).toBe(0);
  expect(await fixture.ask("FCALL", "reading", "1", "key")).toBe(0);
  expect(await fixture.ask("FUNCTION", "LOAD", library("more", ""))).toMatchObject(REFUSED);
  expect(await fixture.ask("FUNCTION", "DELETE", "plain")).toMatchObject(OK);
});
