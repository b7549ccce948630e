/** What every implementation of the storage interface must do. The last test compares it with a plain `Map` under random operations. */

import { describe, expect, test } from "vitest";
import { databaseOf, nameIn } from "../../src/foundation/base/databases.ts";
import { Random } from "../../src/foundation/base/random.ts";
import { NO_MOMENT } from "../../src/storage/store/clock-marks.ts";
import { countLiving, type Keyspace, NEVER_MS } from "../../src/storage/store/keyspace.ts";
import { ENGINE_COSTS, entryBytes } from "../../src/storage/store/memory-cost.ts";
import { bytesOf as bytesOfValue, isString } from "../../src/storage/store/value-table.ts";
import { hashKind } from "../../src/storage/store/values/hash.ts";

export function keyspaceSuite(name: string, create: () => Keyspace): void {
  const filled = (...keys: string[]) => {
    const keyspace = create();
    for (const [at, key] of keys.entries()) keyspace.insert(key, `value of ${key}`, at + 1, at + 1, 0);
    return keyspace;
  };

  describe(`${name} as a keyspace`, () => {
    test.each(["", "k", "\0\xff", "k".repeat(65_535)])("returns what was stored under key %#", (key) => {
      const keyspace = create();
      for (const [at, value] of [
        "",
        "\xff\0",
        "v".repeat(300),
        "w".repeat(70_000),
        "x".repeat(2 ** 21),
      ].entries()) {
        const entry = keyspace.insert(key, value, 2 ** 52 + at, at + 1, 7);
        const found = keyspace.get(key);
        expect(found.value.toString() === value).toBe(true);
        expect([found.isString, found.valueBytes, found.hasExpiry]).toEqual([true, value.length, false]);
        expect([found.version, found.createdRevision, found.heat]).toEqual([2 ** 52 + at, at + 1, 7]);
        keyspace.remove(key, entry);
        expect([keyspace.get(key), keyspace.has(key)]).toEqual([undefined, false]);
      }
      expect([
        keyspace.size,
        keyspace.accountedBytes(ENGINE_COSTS),
        keyspace.keyBytes,
        keyspace.valueBytes,
      ]).toEqual([0, 0, 0, 0]);
    });

    test("an overwrite keeps position and expiry, and shows through every handle", () => {
      const keyspace = filled("a", "b", "c");
      const [first, second] = [keyspace.get("b"), keyspace.get("b")];
      keyspace.setExpiry("b", first, 500, 1_700_000_000_000);
      keyspace.replace("b", first, "longer".repeat(50), 9);
      first.heat = 3;
      expect([second.value, second.version, second.heat]).toEqual(["longer".repeat(50), 9, 3]);
      expect([keyspace.expiryOf(second), keyspace.momentOf(second)]).toEqual([500, 1_700_000_000_000]);
      expect(keysOf(keyspace.cursor())).toEqual(["a", "b", "c"]);
    });

    test("a cursor starts after a revision, skips removed keys and meets new ones", () => {
      const keyspace = filled("a", "b", "c", "d");
      const cursor = keyspace.cursor(1);
      expect(cursor.next() && cursor.key).toBe("b");
      for (const key of ["b", "c"]) keyspace.remove(key, keyspace.get(key));
      keyspace.insert("b", "again", 5, 5, 0);
      expect(keysOf(cursor)).toEqual(["d", "b"]);
      keyspace.insert("e", "late", 6, 6, 0);
      expect(cursor.next()).toBe(false);
    });

    test("a cursor of a database above 0 visits that database alone", () => {
      const keyspace = filled("a", nameIn(3, "a"), nameIn(4, "a"), nameIn(3, "b"));
      expect(keysOf(keyspace.cursor(0, 3))).toEqual([nameIn(3, "a"), nameIn(3, "b")]);
      expect([0, 3, 4, 5].map((database) => keyspace.sizeOf(database))).toEqual([1, 2, 1, 0]);
    });

    test("an expired key stays until it is removed, and is not counted as living", () => {
      const keyspace = filled("a", "b", "c");
      keyspace.setExpiry("a", keyspace.get("a"), 20);
      keyspace.setExpiry("b", keyspace.get("b"), 10);
      expect([keyspace.nextExpiryMs(), keyspace.countDue(9), keyspace.countDue(10)]).toEqual([10, 0, 1]);
      expect(keyspace.dueExpiries(15, 5)).toEqual([{ key: "b", expiresAtMs: 10 }]);
      expect([keyspace.size, countLiving(keyspace, 0, 20)]).toEqual([3, 1]);
    });

    test("a snapshot returns a collection as it was, although it is changed in place", () => {
      const keyspace = create();
      const fields = hashKind.create(1);
      fields.set("f", "old");
      const entry = keyspace.insert("h", fields, 1, 1, 0);
      const snapshot = keyspace.snapshot();
      changeField(keyspace, "h", entry, "new", 2);
      expect(snapshot.next().value.get("f")).toBe("old");
      expect([snapshot.next(), keyspace.get("h").value.get("f")]).toEqual([null, "new"]);
    });

    test("a closed snapshot keeps nothing", () => {
      const keyspace = filled("a", "b", "c");
      const snapshot = keyspace.snapshot();
      keyspace.remove("c", keyspace.get("c"));
      expect(snapshot.keptCount).toBe(1);
      snapshot.close();
      keyspace.remove("b", keyspace.get("b"));
      expect([snapshot.keptCount, snapshot.next()]).toEqual([0, null]);
    });

    test.each([
      { seed: 1, keys: 30, steps: 10_000 },
      { seed: 2, keys: 1_000, steps: 30_000 },
      { seed: 3, keys: 20_000, steps: 120_000 },
    ])("behaves like a Map with $keys keys, while snapshots and cursors run", ({ seed, keys, steps }) => {
      const model = new Model(create(), new Random(seed, 39), keys);
      for (let step = 0; step < steps; step++) model.step(step / steps);
      model.finish();
    });
  });
}

function keysOf(cursor): string[] {
  const keys = [];
  while (cursor.next()) keys.push(cursor.key);
  return keys;
}

function changeField(keyspace, key, entry, text, version): void {
  const bytesBefore = entry.valueBytes;
  keyspace.willChange(key, entry);
  entry.value.set("f", text);
  keyspace.changed(key, entry, bytesBefore, version);
}

/** A stored value as text: a string, or the one field of a hash. */
const shown = (value) => (isString(value) ? value.toString() : `hash ${value.get("f")}`);

/** Much faster than `expect` in a loop of this length. */
function same(actual, expected, what): void {
  if (actual !== expected) expect(actual, what).toEqual(expected);
}

const VALUE_BYTES = [0, 3, 8, 20, 64, 64, 64, 100, 250, 900];
const RARE_VALUE_BYTES = [3_000, 20_000, 300_000, 1_100_000];

/** Applies random operations to a keyspace and to a `Map` of immutable records, which keeps the order of creation too. */
export class Model {
  records = new Map();
  revision = 0;
  snapshots = [];
  cursors = [];
  /** Handles that are held across other operations. */
  handles = new Map();

  constructor(keyspace, random, keys) {
    Object.assign(this, { keyspace, random, keys });
  }

  /** `progress`, 0 to 1: the keyspace grows, shrinks to almost nothing, and grows again. */
  step(progress) {
    const { keyspace, random } = this;
    const number = random.nextBelow(this.keys);
    const key = nameIn(number % 7 === 0 ? 1 + (number % 3) : 0, `${"k".repeat(number % 23)}${number}`);
    const record = this.records.get(key);
    const entry = this.handles.get(key) ?? keyspace.get(key);
    this.check(key, entry, record);
    const choice = random.nextBelow(100);
    const isShrinking = progress > 0.4 && progress < 0.7;
    if (record === undefined) {
      if (!isShrinking || choice < 5) this.insert(key);
    } else if (choice < (isShrinking ? 80 : 10)) this.remove(key, entry);
    else this.change(key, entry, record);
    this.readOn();
    if (random.nextBelow(20) === 0) for (let call = 0; call < 100; call++) keyspace.maintain();
  }

  value() {
    const { random } = this;
    const sizes = random.nextBelow(1_000) === 0 ? RARE_VALUE_BYTES : VALUE_BYTES;
    const bytes = sizes[random.nextBelow(sizes.length)] + random.nextBelow(3);
    const text = `${this.revision}\xfe`.padEnd(bytes, "\0.").slice(0, bytes);
    if (random.nextBelow(8) > 0) return text;
    const fields = hashKind.create(this.revision);
    fields.set("f", text);
    return fields;
  }

  insert(key) {
    const [value, revision] = [this.value(), ++this.revision];
    const entry = this.keyspace.insert(key, value, revision, revision, 0);
    if (this.random.nextBelow(20) === 0) this.handles.set(key, entry);
    const times = { expiresAtMs: NEVER_MS, momentMs: NO_MOMENT };
    this.records.set(key, {
      key,
      text: shown(value),
      version: revision,
      createdRevision: revision,
      ...times,
    });
  }

  remove(key, entry) {
    this.keyspace.remove(key, entry);
    this.records.delete(key);
    this.handles.delete(key);
  }

  change(key, entry, record) {
    const { keyspace, random } = this;
    const version = ++this.revision;
    const choice = random.nextBelow(4);
    if (choice === 0) {
      const expiresAtMs = random.nextBelow(4) === 0 ? NEVER_MS : random.nextBelow(1_000_000);
      const momentMs = expiresAtMs === NEVER_MS || version % 2 === 0 ? NO_MOMENT : 2 ** 41 + expiresAtMs;
      keyspace.setExpiry(key, entry, expiresAtMs, momentMs);
      this.records.set(key, { ...record, expiresAtMs, momentMs });
    } else if (choice === 1 && !entry.isString) {
      const text = "f".repeat(random.nextBelow(80));
      changeField(keyspace, key, entry, text, version);
      this.records.set(key, { ...record, text: `hash ${text}`, version });
    } else {
      const value = this.value();
      keyspace.replace(key, entry, value, version);
      this.records.set(key, { ...record, text: shown(value), version });
    }
  }

  check(key, entry, record, keyspace = this.keyspace) {
    same(keyspace.has(key), record !== undefined, "has");
    same(entry === undefined, record === undefined, "get");
    if (entry === undefined) return;
    const { value, version, createdRevision } = entry;
    const times = { expiresAtMs: keyspace.expiryOf(entry), momentMs: keyspace.momentOf(entry) };
    this.compare({ key, value, version, createdRevision, ...times }, record);
    same(entry.hasExpiry, record.expiresAtMs !== NEVER_MS, "hasExpiry");
  }

  compare(found, record) {
    for (const field of ["key", "version", "createdRevision", "expiresAtMs", "momentMs"])
      same(found?.[field], record?.[field], field);
    if (found !== null) same(shown(found.value) === record.text, true, `value of ${found.key}`);
  }

  /** Starts, advances and ends snapshots and cursors. */
  readOn() {
    const { keyspace, random } = this;
    if (random.nextBelow(this.keys) === 0) {
      this.checkTotals();
      if (this.snapshots.length < 2)
        this.snapshots.push({
          snapshot: keyspace.snapshot(),
          expected: [...this.records.values()].reverse(),
          // With a copy, the snapshot is read in blocks.
          copy: random.nextBelow(2) === 0 ? keyspace.createEmpty() : null,
        });
      const [after, database] = [random.nextBelow(this.revision + 1), random.nextBelow(2) * 2];
      if (this.cursors.length < 3)
        this.cursors.push({
          cursor: keyspace.cursor(after, database),
          after,
          database,
          model: this.records.values(),
        });
    }
    this.snapshots = this.snapshots.filter((each) => random.nextBelow(2) === 0 || this.readSnapshot(each));
    this.cursors = this.cursors.filter((each) => random.nextBelow(2) === 0 || this.moveCursor(each));
  }

  readSnapshot({ snapshot, expected, copy }) {
    const block = copy === null ? null : snapshot.nextBlock(1 + this.random.nextBelow(300));
    if (block !== null) {
      const lastCreated = copy.loadBlock(block, this.revision, 0);
      snapshot.releaseBlocks();
      for (let left = block.keys; left > 0; left--) {
        const record = expected.pop();
        this.check(record.key, copy.get(record.key), record, copy);
        if (left === 1) same(lastCreated, record.createdRevision, "last revision of a block");
      }
      return true;
    }
    const found = snapshot.next();
    this.compare(found, expected.pop());
    return found !== null;
  }

  moveCursor({ cursor, after, database, model }) {
    let record = model.next().value;
    const isVisited = ({ key, createdRevision }) =>
      createdRevision > after && (database === 0 || databaseOf(key) === database);
    while (record !== undefined && !isVisited(record)) record = model.next().value;
    same(cursor.next(), record !== undefined, "the cursor has a next key");
    if (record !== undefined) this.check(cursor.key, cursor.entry, record);
    return record !== undefined;
  }

  checkTotals() {
    const { keyspace } = this;
    const records = [...this.records.values()];
    const bytesOf = ({ key, expiresAtMs }) =>
      entryBytes(ENGINE_COSTS, key, bytesOfValue(keyspace.get(key).value), expiresAtMs !== NEVER_MS);
    same(keyspace.size, records.length, "size");
    same(keyspace.sizeOf(2), records.filter(({ key }) => databaseOf(key) === 2).length, "size of a database");
    same(
      keyspace.accountedBytes(ENGINE_COSTS),
      records.reduce((sum, record) => sum + bytesOf(record), 0),
      "accounted bytes",
    );
    const earliest = records.reduce((least, { expiresAtMs }) => Math.min(least, expiresAtMs), NEVER_MS);
    same(keyspace.nextExpiryMs() ?? NEVER_MS, earliest, "earliest expiry");
    const nowMs = this.random.nextBelow(1_000_000);
    const due = records.filter(({ expiresAtMs }) => expiresAtMs <= nowMs);
    const listed = (items) =>
      items
        .map(({ key, expiresAtMs }) => `${key} ${expiresAtMs}`)
        .sort()
        .join();
    same(keyspace.countDue(nowMs), due.length, "count of due keys");
    same(listed(keyspace.dueExpiries(nowMs, records.length)), listed(due), "due keys");
  }

  finish() {
    for (const each of this.snapshots) while (this.readSnapshot(each));
    for (const each of this.cursors) while (this.moveCursor(each));
    this.checkTotals();
    expect(keysOf(this.keyspace.cursor())).toEqual([...this.records.keys()]);
  }
}
