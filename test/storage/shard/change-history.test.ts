import { describe, expect, it } from "vitest";
import { allocate, isShared, release, retain } from "../../../src/foundation/base/buffers/buffer-pool.ts";
import { ChangeHistory } from "../../../src/storage/shard/change-history.ts";
import { drained, restored, ShardDriver } from "./shard-driver.ts";

describe("change history", () => {
  it("hands out every change after a revision, in order", () => {
    const shard = new ShardDriver();
    shard.set("a", "1");
    shard.set("b", "2");
    shard.run({ type: "delete", keys: ["a"] });
    expect(shard.machine.changesSince(0)).toEqual(shard.changes);
    expect(shard.machine.changesSince(2)).toEqual([{ revision: 3, type: "delete", key: "a", value: null }]);
    expect(shard.machine.changesSince(3)).toEqual([]);
    expect(shard.machine.changesSince(99)).toEqual([]);
  });

  it("says so when it does not reach back far enough", () => {
    const shard = new ShardDriver({ changeHistoryMax: 3 });
    for (let change = 1; change <= 5; change++) shard.set("key", String(change));
    expect(shard.machine.changesSince(1)).toBe("compacted");
    expect(shard.machine.changesSince(2)).toEqual(shard.changes.slice(2));
  });

  it("is bounded by bytes too, and a change too large for it is not kept", () => {
    const history = new ChangeHistory(100, 10, 0);
    history.record("put", "a", "12345");
    history.record("put", "b", "123");
    expect(history.since(0)).toHaveLength(2);
    history.record("put", "c", "");
    expect(history.since(0)).toBe("compacted");
    expect(history.since(1)).toHaveLength(2);
    history.record("put", "d", "1234567890");
    expect(history.since(3)).toBe("compacted");
    expect(history.since(4)).toEqual([]);
    history.record("clear", "", null);
    expect(history.since(4)).toEqual([{ revision: 5, type: "clear", key: "", value: null }]);
  });

  it("returns large values byte for byte with their events, among other changes and after older ones are dropped", () => {
    const history = new ChangeHistory(100, 200_000, 0);
    const changes = [];
    for (let round = 0; round < 6; round++)
      for (const length of [3, 4_096, 16_383, null, 16_384, 50_001]) {
        const value =
          length && Buffer.from(Array.from({ length }, (_, at) => (at + round) % 251)).toString("latin1");
        const [type, key, event] = [
          length ? "put" : "delete",
          `\xff${length}`,
          round % 2 ? "append" : undefined,
        ];
        const revision = history.record(type, key, value, event);
        changes.push({ revision, type, key, value, event });
        expect(history.since(Math.max(0, revision - 8))).toEqual(changes.slice(-8));
      }
    expect(history.since(0)).toBe("compacted");
  });

  it.for([
    { valueBytes: 40_000, retainsEntry: true },
    { valueBytes: 3_000, retainsEntry: false },
  ])(
    "keeps a SET of $valueBytes bytes beyond the log's release of its entry",
    ({ valueBytes, retainsEntry }) => {
      const history = new ChangeHistory(1, 200_000, 0);
      const data = allocate(64 * 1024).fill("v");
      history.recordSet(
        { data, keyStart: 5, keyBytes: 2, valueStart: 9, valueBytes },
        new DataView(data.buffer),
      );
      history.endEntry();
      expect(isShared(data)).toBe(retainsEntry);
      release(data);
      expect(history.since(0)).toEqual([
        { revision: 1, type: "put", key: "vv", value: "v".repeat(valueBytes) },
      ]);
      history.record("delete", "vv", null);
      expect(() => retain(data)).toThrow(/a released buffer/);
    },
  );

  it("begins anew at the revision of a restored snapshot", () => {
    const shard = new ShardDriver();
    for (let change = 1; change <= 5; change++) shard.set("key", String(change));
    const machine = restored(drained(shard.machine.beginSnapshot()));
    expect(machine.revision).toBe(5);
    expect(machine.changesSince(5)).toEqual([]);
    expect(machine.changesSince(4)).toBe("compacted");
  });
});

it("a history copies the puts of log entries, and returns them among other changes", () => {
  const history = new ChangeHistory(5, 20_000, 0);
  const entry = new Uint8Array(7_000);
  const changes = [];
  for (let revision = 1; revision <= 40; revision++) {
    const [key, value] = [`key${revision}`, String(revision % 10).repeat((revision * 997) % 6_000)];
    if (revision % 3 === 0) history.record("put", key, value);
    else {
      entry.set(Buffer.from(`..${key}.${value}`));
      history.recordPut(new DataView(entry.buffer), 2, key.length, key.length + 3, value.length);
    }
    changes.push({ revision, type: "put", key, value });
    if (revision % 7 === 0) {
      changes[revision - 1] = { revision, type: "delete", key: "other", value: null };
      history.overwrite(changes[revision - 1]);
    }
    if (revision === 20) history.scaleTo(2);
    const from = Math.max(0, revision - 3);
    expect(history.since(from)).toEqual(changes.slice(from));
  }
});
