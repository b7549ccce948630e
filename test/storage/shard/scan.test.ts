import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import { outside, ShardDriver } from "./shard-driver.ts";

function scan(
  shard: ShardDriver,
  position: number,
  count: number,
  pattern: string | null = null,
): [number, string[]] {
  const reply = shard.machine.query({ type: "scan", position, count, pattern }, null);
  return reply as unknown as [number, string[]];
}

function scanAll(shard: ShardDriver, count: number, meanwhile: () => void = () => {}): string[] {
  const keys: string[] = [];
  let position = 0;
  do {
    const [next, found] = scan(shard, position, count);
    keys.push(...found);
    position = next;
    meanwhile();
  } while (position !== 0);
  return keys;
}

describe("scan", () => {
  it("returns every key once while nothing changes", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 100; key++) shard.set(`key-${key}`, "1");
    expect(scanAll(shard, 7)).toEqual(Array.from({ length: 100 }, (_, key) => `key-${key}`));
  });

  it("looks at `count` keys, matching or not", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 20; key++) shard.set(`key-${key}`, "1");
    const [position, keys] = scan(shard, 0, 10, "*-15");
    expect(keys).toEqual([]);
    expect(scan(shard, position, 10, "*-15")[1]).toEqual(["key-15"]);
  });

  it("looks at fewer keys when they are long, or hard to compare, and goes on behind them", () => {
    const shard = new ShardDriver();
    const long = Array.from({ length: 40 }, (_, at) => `${"a".repeat(60_000)}${at}`);
    for (const key of long) shard.set(key, "1");
    const [position, keys] = scan(shard, 0, 100);
    expect(keys).toEqual(long.slice(0, 18));
    expect(scan(shard, position, 100)[1]).toEqual(long.slice(18, 36));
    // Each `a` of a key is compared with all of the pattern.
    const [afterOne, found] = scan(shard, 0, 100, `*${"a".repeat(100)}b`);
    expect(found).toEqual([]);
    expect(scan(shard, afterOne, 1)[1]).toEqual([long[1]]);
  });

  it("ends at once on an empty shard", () => {
    expect(scan(new ShardDriver(), 0, 10)).toEqual([0, []]);
  });

  it("answers a position that was used before again, from where it was", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 20; key++) shard.set(`key-${key}`, "1");
    const [position] = scan(shard, 0, 5);
    const first = scan(shard, position, 5);
    expect(scan(shard, position, 5)).toEqual(first);
    expect(first[1][0]).toBe("key-5");
  });

  it("returns every key that is there from start to end, whatever happens to the others", async () => {
    const step = fc.record({
      kind: fc.constantFrom("set", "delete", "rename", "clear-others"),
      pick: fc.nat(60),
    });
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 40 }),
        fc.integer({ min: 1, max: 9 }),
        fc.array(step, { maxLength: 80 }),
        (stable, count, steps) => {
          const shard = new ShardDriver();
          for (let key = 0; key < 60; key++) {
            shard.set(`passing-${key}`, "1");
            if (key < stable) shard.set(`stable-${key}`, "1");
          }
          let at = 0;
          const found = scanAll(shard, count, () => {
            for (const { kind, pick } of steps.slice(at, at + 3)) {
              if (kind === "set")
                shard.set(pick % 2 === 0 ? `passing-${pick}` : `stable-${pick % stable}`, "2");
              else if (kind === "delete") shard.run({ type: "delete", keys: [`passing-${pick}`] });
              else if (kind === "rename") {
                const to = pick % 2 === 0 ? `stable-${pick % stable}` : `passing-${pick + 1}`;
                shard.run({ type: "rename", from: `passing-${pick}`, to, onlyIfAbsent: false });
              } else {
                shard.run({ type: "delete", keys: Array.from({ length: 60 }, (_, key) => `passing-${key}`) });
              }
            }
            at += 3;
          });
          for (let key = 0; key < stable; key++) expect(found).toContain(`stable-${key}`);
        },
      ),
      { numRuns: 200 },
    );
  });

  it("ends after as many calls as there were keys, however many are replaced meanwhile", () => {
    for (const replaced of [1, 5, 40]) {
      const shard = new ShardDriver();
      for (let key = 0; key < 100; key++) shard.set(`stable-${key}`, "1");
      for (let key = 0; key < 100; key++) shard.set(`job-${key}`, "1");
      let newest = 100;
      let calls = 0;
      const found = scanAll(shard, 5, () => {
        if (++calls > 41) throw new Error("it does not end");
        for (let change = 0; change < replaced; change++, newest++) {
          shard.set(`job-${newest}`, "1");
          shard.run({ type: "delete", keys: [`job-${newest - 100}`] });
        }
      });
      for (let key = 0; key < 100; key++) expect(found).toContain(`stable-${key}`);
    }
  });

  it("goes on at a replica that did not begin it, and misses nothing there", () => {
    const [one, other] = [new ShardDriver(), new ShardDriver()];
    for (const shard of [one, other]) for (let key = 0; key < 100; key++) shard.set(`key-${key}`, "1");
    const [position, first] = scan(one, 0, 30);
    const found = [...first];
    let next = position;
    for (let calls = 0; next !== 0; calls++) {
      if (calls > 20) throw new Error("it does not end");
      for (let key = 0; key < 9; key++) other.set(`new-${calls}-${key}`, "1");
      const [after, keys] = scan(other, next, 10);
      found.push(...keys);
      next = after;
    }
    for (let key = 0; key < 100; key++) expect(found).toContain(`key-${key}`);
  });

  it("that begins at the position of an older one tells what was created between them", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 10; key++) shard.set(`key-${key}`, "1");
    const [older] = scan(shard, 0, 5);
    shard.set("between", "1");
    const [newer] = scan(shard, 0, 5);
    expect(newer).toBe(older);
    expect(scan(shard, newer, 10)[1]).toContain("between");
  });

  it("tells no more after a clear: no key has stayed", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 10; key++) shard.set(`old-${key}`, "1");
    const [position] = scan(shard, 0, 5);
    shard.run({ type: "clear" });
    shard.set("new", "1");
    expect(scan(shard, position, 5)).toEqual([0, []]);
  });

  it("waits for the removal of expired keys and then goes on from the same position, skipping none", () => {
    const shard = new ShardDriver();
    for (let key = 0; key < 20; key++) shard.set(`key-${key}`, "1", { ttlMs: key % 3 === 0 ? 10 : 0 });
    const found: string[] = [];
    let position = 0;
    let removals = 0;
    shard.nowMs += 10;
    for (let ended = false; !ended;) {
      const reply = shard.machine.query({ type: "scan", position, count: 6, pattern: null }, shard.nowMs);
      if (reply instanceof ExpiredFirst) {
        removals++;
        shard.entry([outside({ type: "remove-expired", items: reply.items })]);
        continue;
      }
      const [next, keys] = reply as unknown as [number, string[]];
      found.push(...keys);
      position = next;
      ended = next === 0;
    }
    expect(found).toEqual(
      Array.from({ length: 20 }, (_, key) => `key-${key}`).filter((_, key) => key % 3 !== 0),
    );
    expect(removals).toBe(1);
  });
});
