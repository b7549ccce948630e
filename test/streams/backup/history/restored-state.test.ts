import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { versionFloor } from "../../../../src/foundation/base/version-floor.ts";
import { collectionKindOf } from "../../../../src/storage/store/value-table.ts";
import { withOutline } from "../../../../src/streams/backup/history/outline.ts";
import { findRestorePoint } from "../../../../src/streams/backup/history/restore-point.ts";
import { StateReader } from "../../../../src/streams/backup/history/restored-state.ts";

const state = { shard: 0, sequence: 1, version: 1, expiresAtMs: 0 };
const set = (key, value) => ({ ...state, type: "set", key, value });
const run = (...args) => ({ ...state, type: "command", key: args[1], commands: [args], atMs: 0 });
const del = (key) => ({ ...state, type: "delete", key, reason: "deleted" });

/** The entries of a history, each with the number of the commit at which it was returned. */
async function restore(snapshot, commits) {
  const position = { cluster: "0".repeat(16), isConsistent: true, shards: [null] };
  const batch = (...events) => ({ type: "batch", batch: { events, position, cut: 0, asOfMs: 100 } });
  let read = 0;
  async function* history() {
    read = 0;
    yield batch(
      { type: "snapshot-begin", shard: 0, timeMs: 0 },
      { type: "snapshot", shard: 0, records: snapshot },
    );
    for (const record of commits) {
      read++;
      yield batch({ type: "commit", timeMs: 1, records: [record] });
    }
  }
  const entries = [];
  for await (const piece of new StateReader(
    history,
    (await findRestorePoint(history)).point,
    () => 0,
  ).pieces())
    entries.push(...piece.entries.map((entry) => ({ ...entry, read })));
  return entries;
}

it("a value is returned once, at its last record, and removed keys are not", async () => {
  const entries = await restore(
    [set("kept", "1"), set("appended", "a"), set("deleted", "1"), set("replaced", "1")],
    [
      run("APPEND", "replaced", "x"),
      set("replaced", "2"),
      run("APPEND", "appended", "b"),
      { ...state, type: "expire", key: "appended", expiresAtMs: 600 },
      del("deleted"),
      set("again", "old"),
      del("again"),
      run("APPEND", "again", "new"),
      { ...set("expired", "1"), expiresAtMs: 50 },
    ],
  );
  expect(entries).toEqual([
    { key: "kept", value: "1", remainingMs: null, read: 0 },
    { key: "replaced", value: "2", remainingMs: null, read: 2 },
    { key: "appended", value: "ab", remainingMs: 500, read: 4 },
    { key: "again", value: "new", remainingMs: null, read: 8 },
  ]);
});

it("a large collection that commands have built is returned in pieces, before the history ends", async () => {
  const members = Array.from({ length: 2_000 }, () => "x".repeat(1_000));
  const entries = await restore([], [run("RPUSH", "list", ...members), run("LPOP", "list"), del("other")]);
  let from = 0;
  for (const entry of entries) {
    expect([entry.from ?? 0, entry.read]).toEqual([from, 2]);
    from += collectionKindOf(entry.value).sizeOf(entry.value);
  }
  expect([from, entries.length > 1]).toEqual([1_999, true]);
});

it("a string that commands have built is whole up to 16 MiB, and in pieces beyond", async () => {
  const entries = await restore(
    [set("long", "a"), set("short", "a")],
    [
      run("SETRANGE", "long", `${2 ** 24}`, "b"),
      run("SETRANGE", "short", `${2 ** 20}`, "b"),
      run("APPEND", "long", "c"),
    ],
  );
  const [short, long] = ["short", "long"].map((name) => entries.filter(({ key }) => key === name));
  expect(short.map(({ value }) => [typeof value, value.length])).toEqual([["string", 2 ** 20 + 1]]);
  expect(long.map(({ from = 0 }) => from)).toEqual(Array.from({ length: 257 }, (_, at) => at * 2 ** 16));
  expect(long.map(({ value }) => value).join("") === `${"a".padEnd(2 ** 24, "\0")}bc`).toBe(true);
});

it("a second restore of a backup begins above the versions that the first has issued", () => {
  expect(versionFloor(7, 61_000)).toBeGreaterThan(versionFloor(7, 60_000) + 500_000);
  expect(versionFloor(7, -60_000)).toBe(versionFloor(7));
});

/** Restores as a node does, and returns the lengths that it measures, the entries that it writes, and how often it reads the history. */
async function restoreWithOutline(records) {
  const position = { cluster: "0".repeat(16), isConsistent: true, shards: [null] };
  let passes = 0;
  async function* stored() {
    passes++;
    for (const record of records) {
      const events = [{ type: "commit", transaction: null, timeMs: 1, records: [record] }];
      yield { type: "batch", batch: { events, position, cut: 0, asOfMs: 100 } };
    }
  }
  const history = withOutline(stored, async () => {});
  const reader = new StateReader(history, (await findRestorePoint(history)).point, () => 0);
  const entries = { outline: [], whole: [] };
  for (const detail of ["outline", "whole"])
    for await (const piece of reader.pieces(detail)) entries[detail].push(...piece.entries);
  const lengths = (list) => list.map(({ key, value }) => [key, value.length]);
  expect(lengths(entries.outline)).toEqual(lengths(entries.whole));
  return { entries: entries.whole, passes };
}

it("long strings are read twice, and measured exactly from their outline", async () => {
  const long = "x".repeat(1_000);
  const { entries, passes } = await restoreWithOutline([
    ...["plain", "appended", "bits"].map((key) => set(key, long)),
    set("short", "#7"),
    set("counter", "HYLL\x01".padEnd(16, "\0") + "\x3f".repeat(256)),
    run("APPEND", "appended", "y"),
    run("SETBIT", "bits", "8001", "1"),
    run("PFADD", "counter", "a"),
  ]);
  expect(passes).toBe(2);
  expect(entries.map(({ value }) => value)).toEqual([
    long,
    "#7",
    `${long}y`,
    `${long}@`,
    expect.stringMatching(/^HYLL/),
  ]);
});

it("a history whose outline would be large is read again", async () => {
  const noise = () => randomBytes(2 ** 20).toString("latin1");
  const records = Array.from({ length: 6 }, (_, at) => set(`${at}`, `HYLL${noise().slice(4)}`));
  expect((await restoreWithOutline(records)).passes).toBe(4);
});
