/**
 * What every storage of eventual keyspaces must do, as claims about a storage that a factory opens. Run them under any test runner: a claim that does not hold
 * throws an `AssertionError`. What is NOT claimed: that a batch is stored whole or not at all when it fails.
 */
import assert from "node:assert/strict";
import type { EventualStorage, StoredChange } from "../../src/keyspaces/eventual/storage.ts";

export type { EventualStorage, StoredChange } from "../../src/keyspaces/eventual/storage.ts";

/** The storage under test, on a new, empty medium. */
export interface EventualStorageSubject {
  /** Opens the storage on the same medium, as a restarted process would. Called only after the previous one was closed. */
  open(): EventualStorage | Promise<EventualStorage>;
}

/** A conformance test. `check` takes a new subject, and throws if the claim in `title` does not hold. */
export interface EventualStorageClaim {
  readonly title: string;
  readonly check: (subject: EventualStorageSubject) => Promise<void>;
}

const MANY = 5_000;
const LARGE_BYTES = 3 * 1024 * 1024;

/** The conformance tests for an {@link EventualStorage}. */
export const EVENTUAL_STORAGE_CLAIMS: readonly EventualStorageClaim[] = [
  {
    title: "a fresh storage holds nothing",
    check: (subject) => expectStored(subject, {}),
  },
  {
    title: "what was stored is there in the next life, with the last value of each key",
    check: async (subject) => {
      await inOneLife(subject, [[put("a", "1"), put("b", "2")], [put("a", "3")]]);
      await expectStored(subject, { a: "3", b: "2" });
      await inOneLife(subject, [[put("b", "4"), put("c", "")]]);
      await expectStored(subject, { a: "3", b: "4", c: "" });
    },
  },
  {
    title: "what was removed is gone, and may come again",
    check: async (subject) => {
      await inOneLife(subject, [
        [put("a", "1"), put("b", "2")],
        [remove("a"), remove("never there")],
      ]);
      await expectStored(subject, { b: "2" });
      await inOneLife(subject, [[put("a", "5")]]);
      await expectStored(subject, { a: "5", b: "2" });
    },
  },
  {
    title: "within a batch and from batch to batch, the last change of a key counts",
    check: async (subject) => {
      await inOneLife(subject, [
        [put("a", "1"), remove("a"), put("a", "2"), put("b", "1")],
        [put("a", "3"), remove("b")],
        [put("b", "3"), put("b", "4")],
      ]);
      await expectStored(subject, { a: "3", b: "4" });
    },
  },
  {
    title: "keys and values are any bytes, and keys differ in every one of them",
    check: async (subject) => {
      const keys = Array.from({ length: 256 }, (_, byte) => Uint8Array.of(0, byte, 255));
      const storage = await opened(subject);
      await storage.write(keys.map((key) => ({ key, value: Uint8Array.of(key[1] ?? 0, 0) })));
      await storage.close();
      const stored = await contentsOf(subject);
      assert.equal(stored.size, keys.length);
      for (const key of keys) assert.equal(stored.get(hexOf(key)), hexOf(Uint8Array.of(key[1] ?? 0, 0)));
    },
  },
  {
    title: "many values and a large one are kept whole",
    check: async (subject) => {
      const large = new Uint8Array(LARGE_BYTES).fill(7);
      const storage = await opened(subject);
      await storage.write(Array.from({ length: MANY }, (_, at) => put(`key${at}`, `value${at}`)));
      await storage.write([{ key: bytes("large"), value: large }]);
      await storage.close();
      const stored = await contentsOf(subject);
      assert.equal(stored.size, MANY + 1);
      assert.equal(stored.get(hexOf(bytes(`key${MANY - 1}`))), hexOf(bytes(`value${MANY - 1}`)));
      assert.equal(stored.get(hexOf(bytes("large"))), hexOf(large));
    },
  },
  {
    title: "keys of 66,000 bytes that differ only at their end are kept apart",
    check: async (subject) => {
      const long = "k".repeat(66_000);
      await inOneLife(subject, [
        [put(`${long}a`, "1"), put(`${long}b`, "2"), put(`${long}c`, "3")],
        [remove(`${long}b`)],
      ]);
      await expectStored(subject, { [`${long}a`]: "1", [`${long}c`]: "3" });
    },
  },
  {
    title: "closing twice is closing once",
    check: async (subject) => {
      const storage = await opened(subject);
      await storage.write([put("a", "1")]);
      await storage.close();
      await storage.close();
      await expectStored(subject, { a: "1" });
    },
  },
];

/** Opened as a node does: it reads everything first. */
async function opened(subject: EventualStorageSubject): Promise<EventualStorage> {
  const storage = await subject.open();
  for await (const entry of storage.load()) assert.equal(entry.length, 2);
  return storage;
}

async function inOneLife(
  subject: EventualStorageSubject,
  batches: readonly (readonly StoredChange[])[],
): Promise<void> {
  const storage = await opened(subject);
  for (const batch of batches) await storage.write(batch);
  await storage.close();
}

async function contentsOf(subject: EventualStorageSubject): Promise<ReadonlyMap<string, string>> {
  const storage = await subject.open();
  const stored = new Map<string, string>();
  for await (const [key, value] of storage.load()) {
    assert.ok(!stored.has(hexOf(key)), "each key is loaded once");
    stored.set(hexOf(key), hexOf(value));
  }
  await storage.close();
  return stored;
}

async function expectStored(
  subject: EventualStorageSubject,
  wanted: Readonly<Record<string, string>>,
): Promise<void> {
  const entries = Object.entries(wanted).map(([key, value]) => [hexOf(bytes(key)), hexOf(bytes(value))]);
  assert.deepEqual([...(await contentsOf(subject))].sort(), entries.sort());
}

function put(key: string, value: string): StoredChange {
  return { key: bytes(key), value: bytes(value) };
}

function remove(key: string): StoredChange {
  return { key: bytes(key), value: null };
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function hexOf(value: Uint8Array): string {
  return Buffer.from(value).toString("hex");
}
