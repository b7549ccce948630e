/**
 * Another object of a shared store writes in the middle of a read, as a thread would. A read of an expiring key asks for the
 * time after it has found the record and before it copies the value, and the write happens then.
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import { SharedStore } from "../../../src/library/local/index.ts";

const TTL = { ttlMs: 3_600_000 };
const text = (bytes) => (bytes === null ? null : Buffer.from(bytes).toString());

afterEach(() => void vi.restoreAllMocks());

/** Runs `write` during each of the next `times` readings of the clock, except its own. */
function disturb(write: () => void, times = 1): void {
  const nowMs = Date.now();
  let [left, isWriting] = [times, false];
  vi.spyOn(Date, "now").mockImplementation(() => {
    if (!isWriting && left-- > 0) {
      isWriting = true;
      write();
      isWriting = false;
    }
    return nowMs;
  });
}

const READS = {
  get: (store) => store.get("key"),
  getBytes: (store) => text(store.getBytes("key")),
  getView: (store) => text(store.getView("key")),
  getVersioned: (store) => store.getVersioned("key")?.value ?? null,
  getMany: (store) => store.getMany(["key"])[0],
  getPacked: (store) => text(store.getPacked(["key"]).at(0)),
  getInto(store) {
    const target = new Uint8Array(100);
    const length = store.getInto("key", target);
    return length < 0 ? null : text(target.subarray(0, length));
  },
};

describe.each([true, false])("with webAssembly %s", (webAssembly) => {
  function pair() {
    const reader = SharedStore.create({ maxBytes: 1 << 20, webAssembly });
    return [reader, SharedStore.attach(reader.handle)];
  }

  test.each(Object.entries(READS))(
    "%s returns no mixture of two values, nor the value of another key",
    (_, read) => {
      const [reader, writer] = pair();
      writer.set("key", "old", TTL);
      disturb(() => writer.set("key", "a newer", TTL));
      expect(read(reader)).toBe("a newer");
      disturb(() => {
        writer.clear();
        writer.set("foe", "secret", TTL);
      });
      expect(read(reader)).toBeNull();
    },
  );

  test("a collection is not decoded from memory that was reused", () => {
    const [reader, writer] = pair();
    writer.list("key").push("old");
    writer.expire("key", TTL.ttlMs);
    disturb(() => {
      writer.clear();
      writer.list("foe").push("secret");
    });
    expect(reader.list("key").slice()).toEqual([]);
  });
});

test("a read that is disturbed again and again takes the lock, and so ends", () => {
  const reader = SharedStore.create({ maxBytes: 1 << 20, lockTimeoutMs: 1 });
  const writer = SharedStore.attach(reader.handle);
  let writes = 0;
  writer.set("key", "0", TTL);
  const { words } = reader.core.engine.stripes[0].state;
  const isLocked = () => (words[0] & 1) === 1;
  disturb(() => isLocked() || writer.set("key", String(++writes), TTL), 1_000);
  expect([reader.get("key"), writes]).toEqual(["8", 8]);
});
