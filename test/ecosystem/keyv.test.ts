/**
 * The store in Keyv itself. Keyv 6 is always tried. `.ci/install` adds Keyv 5 and Keyv's own test suite, whose newest release is
 * written for Keyv 5.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { Keyv as Keyv6 } from "keyv";
import * as vitest from "vitest";
import { CremaNode } from "../../src/index.ts";
import { KeyvCrema } from "../../src/library/adapters/keyv.ts";
import { ROOT } from "../architecture/imports.ts";
import { lacks } from "../support/requirements.ts";

const { afterAll, beforeAll, beforeEach, describe, expect, test } = vitest;
const isAll = !lacks(
  "Keyv 5 and its test suite",
  existsSync(join(ROOT, "test/ecosystem/hosts/node_modules/keyv")),
);
const load = createRequire(join(ROOT, "test/ecosystem/hosts/package.json"));
const RELEASES = isAll ? { 5: load("keyv").Keyv, 6: Keyv6 } : { 6: Keyv6 };

let node: CremaNode;
beforeAll(async () => {
  node = await CremaNode.open({ port: 0, shards: 16, defaultTtlMs: 600_000 });
});
afterAll(() => node.close());

async function listed(keyv) {
  const entries = [];
  for await (const entry of keyv.iterator()) entries.push(entry);
  return entries.sort();
}

describe.each(Object.entries(RELEASES))("Keyv %s", (release, Keyv) => {
  beforeEach(() => node.clear().then(() => {}));

  test.each([{}, { useKeyPrefix: false }])("keeps namespaces apart with the options %j", async (options) => {
    const [users, orders] = ["users", "orders"].map(
      (namespace) => new Keyv({ store: new KeyvCrema(node), namespace, ...options }),
    );
    await users.setMany(["17", "::1", "orders:17"].map((key) => ({ key, value: "user" })));
    await orders.set("17", "order");
    expect(await users.get(["17", "18"])).toEqual(["user", undefined]);
    expect(await listed(users)).toEqual([
      ["17", "user"],
      ["::1", "user"],
      ["orders:17", "user"],
    ]);
    await users.clear();
    expect([await listed(users), await listed(orders)]).toEqual([[], [["17", "order"]]]);
  });

  test("neither lists nor clears other namespaces without one of its own", async () => {
    const [plain, users] = [undefined, "users"].map(
      (namespace) => new Keyv({ store: new KeyvCrema(node), namespace, useKeyPrefix: false }),
    );
    await plain.setMany(["::1", "page:1"].map((key) => ({ key, value: "plain" })));
    await users.set("17", "user");
    expect((await listed(plain)).map(([key]) => key)).toEqual(["::1", "page:1"]);
    await plain.clear();
    expect([await plain.get(["::1", "page:1"]), await users.get("17")]).toEqual([
      [undefined, undefined],
      "user",
    ]);
  });

  test("keeps namespaces apart in a shared store", async () => {
    const store = new KeyvCrema(node);
    const [users, orders] = ["users", "orders"].map((namespace) => new Keyv({ store, namespace }));
    await Promise.all([users.set("17", "user"), orders.set("17", "order")]);
    expect([await users.get("17"), await orders.get("17")]).toEqual(["user", "order"]);
    const errors = [];
    users.on("error", ({ message }) => errors.push(message));
    await users.clear().catch(({ message }) => errors.push(message));
    // Keyv 5 tells a shared store only the namespace of the last Keyv.
    expect(errors).toEqual(release === "5" ? [expect.stringContaining("its own store")] : []);
    expect([await users.has("17"), await orders.has("17")]).toEqual([release === "5", true]);
  });

  test("reads what release 0.2.0 stored", async () => {
    await node.put("keyv:users:17", '{"value":"Ada"}');
    await node.put("keyv:18", '{"value":"Bob"}');
    const open = (namespace) => new Keyv({ store: new KeyvCrema(node), namespace });
    if (release === "5") expect(await open("users").get("17")).toBe("Ada");
    expect(await open(undefined).get("18")).toBe("Bob");
  });

  test("takes ttl: Infinity, and reports on each of many keys", async () => {
    const keyv = new Keyv({ store: new KeyvCrema(node), namespace: undefined });
    expect(await keyv.setMany([{ key: "a", value: 1, ttl: Number.POSITIVE_INFINITY }])).toEqual([true]);
    expect(await keyv.get("a")).toBe(1);
    // Keyv 6 passes no time-to-live for Infinity, so the default applies.
    if (release === "5") expect((await node.getVersioned("keyv:a")).ttlMs).toBeNull();
    expect(await keyv.deleteMany(["a", "b"])).toEqual(release === "5" ? true : [true, false]);
  });
});

describe.runIf(isAll).each(Object.entries(RELEASES))("the suite of Keyv in release %s", (release, Keyv) => {
  if (!isAll) return;
  const suite = load("@keyv/test-suite");
  describe.each(["a store each", "a shared store"])("with %s", (kind) => {
    let shared: KeyvCrema;
    beforeEach(async () => {
      // The suite's own calls of `clear` fail on a store that Keyv 5 instances share.
      await node.clear();
      shared = new KeyvCrema(node);
    });
    const store = () => (kind === "a store each" ? new KeyvCrema(node) : shared);
    const skipped = [
      // Keyv 6 returns an array here, whatever its store.
      release === "6" && ".deleteMany([keys]) with nonexistent keys resolves to false",
      // Keyv 5 does not tell a shared store which Keyv is being cleared.
      release === "5" && kind === "a shared store" && "namespaced clear only clears current namespace",
    ];
    const it = (name, body) => test.skipIf(skipped.includes(name))(name, body);
    for (const part of ["keyvApiTests", "keyvValueTests", "keyvNamespaceTest", "keyvIteratorTests"])
      describe(part, () => suite[part]({ ...vitest, it }, Keyv, store));
  });
});
