import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";
import { OK } from "../../../support/resp-client.ts";

const use = useDoor();

test("RENAME moves value and expiry, and overwrites", async () => {
  await use.ask("SET {t}a 1 EX 100");
  await use.ask("SET {t}b 2");
  expect(await use.ask("RENAME {t}a {t}b")).toEqual(OK);
  expect(await use.ask("GET {t}b")).toBe("1");
  expect(await use.ask("TTL {t}b")).toBe(100);
  expect(await use.ask("EXISTS {t}a")).toBe(0);
});

test("RENAMENX leaves an existing key alone", async () => {
  await use.ask("MSET {t}a 1 {t}b 2");
  expect(await use.ask("RENAMENX {t}a {t}b")).toBe(0);
  expect(await use.ask("RENAMENX {t}a {t}c")).toBe(1);
});

test("a missing key cannot be renamed", async () => {
  expect(await use.ask("RENAME {t}absent {t}b")).toEqual(refusal("ERR no such key"));
});

test("a string moves to another shard with its expiry", async () => {
  const [a = "", b = "", c = ""] = use.spread("k", 3);
  await use.ask(`SET ${a} 1 EX 100`);
  await use.ask(`SET ${b} 2`);
  expect(await use.ask(`RENAMENX ${a} ${b}`)).toBe(0);
  expect(await use.ask(`RENAME ${a} ${b}`)).toEqual(OK);
  expect([await use.ask(`GET ${b}`), await use.ask(`TTL ${b}`), await use.ask(`EXISTS ${a}`)]).toEqual([
    "1",
    100,
    0,
  ]);
  expect(await use.ask(`RENAMENX ${b} ${c}`)).toBe(1);
  expect([await use.ask(`GET ${c}`), await use.ask(`TTL ${c}`)]).toEqual(["1", 100]);
  expect(await use.ask(`RENAME ${a} ${b}`)).toEqual(refusal("ERR no such key"));
});

test("a collection moves to another shard", async () => {
  const [a = "", b = ""] = use.spread("k", 2);
  await use.ask(`HSET ${b} f 1`);
  await use.ask(`EXPIRE ${b} 100`);
  expect(await use.ask(`RENAME ${b} ${a}`)).toEqual(OK);
  expect([await use.ask(`HGET ${a} f`), await use.ask(`TTL ${a}`), await use.ask(`EXISTS ${b}`)]).toEqual([
    "1",
    100,
    0,
  ]);
});
