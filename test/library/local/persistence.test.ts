/** What a persistent store does with damaged files, foreign directories and failing disks. */
// @tier main-timing
import fs, {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LocalStore, partOf } from "../../../src/library/local/index.ts";
import { folderBytes } from "../../support/folder-bytes.ts";
import { fillWithAllTypes } from "./all-types.ts";
import { checkInvariants } from "./invariants.ts";
import { contentsOfStore } from "./model.ts";
import { fillDisk, freeDisk } from "./small-disk.ts";

const MIB = 1 << 20;
let directory: string;
let opened: LocalStore[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "crema-local-"));
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  freeDisk();
  for (const store of opened) store.close();
  opened = [];
  rmSync(directory, { recursive: true });
});

async function open(options = {}): Promise<LocalStore> {
  opened.push(await LocalStore.open({ directory, fsync: "never", ...options }));
  return opened.at(-1);
}

const file = (kind: string, generation: number) =>
  join(directory, `${kind}-${String(generation).padStart(8, "0")}`);
const code = (name: string, others = {}) => expect.objectContaining({ code: `CREMA_${name}`, ...others });
const keysOf = (store) => [...store.keys()].sort().join("");

function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at] ^= 0x10;
  writeFileSync(path, bytes);
}

function spy(name: string) {
  const mock = vi.spyOn(fs, name);
  syncBuiltinESMExports();
  return mock;
}

function failWith(errorCode: string) {
  return () => {
    throw Object.assign(new Error(errorCode), { code: errorCode });
  };
}

/** Writes the keys a, b and c. Returns the log as a crash would leave it, and where each of its frames ends. */
async function crashedLog(fsync: string) {
  const store = await open({ fsync });
  const ends = ["a", "b", "c"].map((key) => store.set(key, "value") && statSync(file("log", 1)).size);
  const bytes = readFileSync(file("log", 1));
  store.close();
  writeFileSync(file("log", 1), bytes);
  rmSync(join(directory, "high-water"));
  return { bytes, ends };
}

test("a log that ends in the middle of a write loses only that write, and can be continued", async () => {
  const { bytes, ends } = await crashedLog("always");
  for (let length = ends[1]; length < ends[2]; length += 7) {
    writeFileSync(file("log", 1), bytes.subarray(0, length));
    rmSync(join(directory, "high-water"), { force: true });
    const store = await open();
    store.set("d", "value");
    store.close();
    expect(keysOf(await open())).toBe("abd");
    opened.at(-1).close();
  }
});

test("damage to any synced byte before the last write fails the start and changes no file", async () => {
  const { bytes, ends } = await crashedLog("always");
  for (let at = 0; at < ends[1]; at++) {
    flip(file("log", 1), at);
    await expect(open(), `byte ${at}`).rejects.toEqual(
      code("STORE_DAMAGED", { message: expect.stringContaining(file("log", 1)) }),
    );
    flip(file("log", 1), at);
    expect(readFileSync(file("log", 1)).equals(bytes)).toBe(true);
  }
});

test("after a close, damage to the last write is noticed too", async () => {
  (await open()).set("a", "value");
  const { size } = statSync(file("log", 1));
  opened[0].close();
  flip(file("log", 1), size - 1);
  await expect(open()).rejects.toEqual(code("STORE_DAMAGED"));
});

test("a hole in the unsynced end of a log, as a power loss leaves it, keeps the writes before it", async () => {
  const { bytes, ends } = await crashedLog("never");
  writeFileSync(file("log", 1), bytes.fill(0, ends[0], ends[1]));
  expect(keysOf(await open())).toBe("a");
});

/** Leaves snapshots 3 and 4, and logs 3 and 4. */
async function withSnapshots(): Promise<void> {
  const store = await open();
  for (const key of ["a", "b", "c"]) {
    store.set(key, "value");
    store.snapshot();
  }
  store.set("d", "value");
  store.close();
}

test.each([
  ["changed", () => flip(file("snapshot", 4), 70)],
  [
    "cut at the end of a frame",
    () => truncateSync(file("snapshot", 4), statSync(file("snapshot", 4)).size - 24),
  ],
  ["empty", () => truncateSync(file("snapshot", 4))],
])("a snapshot that is %s is replaced by the one before it, with a warning", async (_, damage) => {
  await withSnapshots();
  expect(readdirSync(directory).sort().join(" ").replaceAll("0000000", "")).toBe(
    "crema.json high-water log-3 log-4 reserve snapshot-3 snapshot-4",
  );
  damage();
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  expect(keysOf(await open())).toBe("abcd");
  expect(warn).toHaveBeenCalledOnce();
});

test.each([
  ["both snapshots are damaged", () => [3, 4].map((generation) => flip(file("snapshot", generation), 70))],
  ["the newest log is missing", () => rmSync(file("log", 4))],
  [
    "an older log that is needed was shortened",
    () => [rmSync(file("snapshot", 4)), truncateSync(file("log", 3), 32)],
  ],
  ["the snapshots are missing", () => [3, 4].map((generation) => rmSync(file("snapshot", generation)))],
])("the start fails if %s", async (_, damage) => {
  await withSnapshots();
  damage();
  await expect(open()).rejects.toEqual(code("STORE_DAMAGED"));
});

test("a snapshot that is written in steps, while everything changes, loads exactly", async () => {
  const store = await open({ snapshotLogBytes: 2 * MIB });
  const isRunning = () => readdirSync(directory).some((name) => name.endsWith(".tmp"));
  store.setMany(Array.from({ length: 9_000 }, (_, at) => [`key:${at}`, "v".repeat(250)]));
  store.clear();
  store.setMany(Array.from({ length: 6_000 }, (_, at) => [`key:${at}`, "v".repeat(250)]));
  for (let list = 0; list < 40; list++) store.list(`list:${list}`).push("first");
  let steps = 0;
  for (store.snapshot(); !isRunning();) store.set("pad", Buffer.alloc(20_000));
  for (; steps % 100 !== 0 || isRunning(); steps++) {
    store.list(`list:${steps % 40}`).push(String(steps));
    if (steps % 7 === 0) store.delete(`list:${steps % 33}`);
    store.set(`key:${steps * 3}`, String(steps));
  }
  expect(steps).toBeGreaterThan(1_000);
  const contents = contentsOfStore(store);
  store.close();
  expect(contentsOfStore(await open())).toEqual(contents);
});

test("a program that writes little in each run does not pile up logs", async () => {
  for (let run = 0; run < 12; run++) {
    const store = await open({ snapshotLogBytes: 1 });
    if (run === 0) store.setMany(Array.from({ length: 20 }, (_, at) => [`key:${at}`, Buffer.alloc(10_000)]));
    store.set("small", Buffer.alloc(run === 1 ? 200_000 : 1_000));
    store.set("small", "");
    store.close();
  }
  expect(readdirSync(directory).filter((name) => name.startsWith("log"))).toHaveLength(2);
});

test("keys expire while the store is closed, and a removed expiry stays removed", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const store = await open();
  store.setMany(
    ["a", "b", "c"].map((key) => [key, "value"]),
    { ttlMs: 100 },
  );
  store.persist("b");
  store.expire("c", 500);
  store.close();
  vi.setSystemTime(Date.now() + 200);
  expect(["a", "b", "c"].map((await open()).ttl, opened[1])).toEqual([null, Infinity, 300]);
});

test("with a smaller limit, a store evicts for good, or without eviction opens whole and only shrinks", async () => {
  const store = await open();
  store.setMany(Array.from({ length: 300 }, (_, at) => [`key:${at}`, Buffer.alloc(10_000)]));
  store.close();
  const whole = await open({ maxBytes: MIB });
  expect(() => whole.set("more", Buffer.alloc(60_000))).toThrow(code("CAPACITY"));
  expect([whole.delete("key:0"), whole.size]).toEqual([true, 299]);
  whole.close();
  const small = await open({ maxBytes: MIB, maxEntries: 200, eviction: "lru" });
  const { entries, memoryBytes } = small.stats();
  expect(memoryBytes).toBeLessThanOrEqual(MIB);
  checkInvariants(small);
  small.close();
  expect((await open()).size).toBe(entries);
});

test("of stores that open one directory together, at most one succeeds, also under a long path", async () => {
  const options = { directory: join(directory, "long".repeat(40)) };
  const results = await Promise.allSettled([open(options), open(options), open(options)]);
  const failures = results.filter(({ status }) => status === "rejected").map(({ reason }) => reason);
  expect(failures).toEqual(Array(3 - opened.length).fill(code("STORE_LOCKED")));
  expect(opened.length).toBeLessThanOrEqual(1);
  opened[0]?.close();
  await open(options);
  await expect(open(options)).rejects.toEqual(code("STORE_LOCKED"));
  expect(statSync(options.directory).mode & 0o777).toBe(0o700);
});

test.each([
  ["notes.tmp", "mine"],
  ["crema.json", '{"product":"crema-node","format":3}'],
  ["crema.json", '{"product":"crema-node/local","format":2}'],
  ["crema.json", "{"],
])("a directory with %s containing %s is refused and left alone", async (name, text) => {
  writeFileSync(join(directory, name), text);
  await expect(open()).rejects.toEqual(code("STORE_FORMAT"));
  expect(readdirSync(directory)).toEqual([name]);
});

test("a path that cannot be a directory is refused", async () => {
  writeFileSync(join(directory, "file"), "");
  await expect(open({ directory: join(directory, "file", "below") })).rejects.toEqual(
    code("STORE_UNWRITABLE"),
  );
});

test("parts share a directory, which another number of parts or routing cannot open", async () => {
  mkdirSync(join(directory, "lost+found"));
  const parts = await Promise.all([0, 1].map((index) => open({ part: { index, count: 2 } })));
  parts[partOf("key", 2)].set("key", "value");
  for (const part of parts) part.close();
  for (const options of [
    {},
    { part: { index: 0, count: 3 } },
    { part: { index: 0, count: 2, routing: "session" } },
  ])
    await expect(open(options)).rejects.toEqual(code("STORE_FORMAT"));
  expect((await open({ part: { index: partOf("key", 2), count: 2 } })).get("key")).toBe("value");
});

test("`always` syncs once for each call, `interval` later, and `never` only at the close", async () => {
  const syncs = async (fsync: string) => {
    const store = await open({ fsync });
    const sync = spy("fdatasyncSync").mockClear();
    store.setMany([
      ["a", "1"],
      ["b", "2"],
    ]);
    store.delete("absent");
    const atOnce = sync.mock.calls.length;
    if (fsync.startsWith("interval"))
      await expect.poll(() => sync.mock.calls.length, { interval: 5 }).toBe(1);
    const later = sync.mock.calls.length;
    store.close();
    return [atOnce, later, sync.mock.calls.length > 0];
  };
  expect(await syncs("always")).toEqual([1, 1, true]);
  expect(await syncs("interval:10")).toEqual([0, 1, true]);
  expect(await syncs("never")).toEqual([0, 0, true]);
});

test("a full disk refuses writes until there is space, and then nothing is missing", async () => {
  const store = await open();
  const { writeSync } = fs;
  const write = spy("writeSync")
    .mockImplementation(failWith("ENOSPC"))
    .mockImplementationOnce((descriptor, bytes, offset, _, position) =>
      writeSync(descriptor, bytes, offset, 30, position),
    );
  expect(() => store.set("a", "value")).toThrow(code("DISK_FULL", { ambiguous: true }));
  expect(() => store.set("b", "value")).toThrow(code("DISK_FULL", { ambiguous: false, retryable: true }));
  write.mockImplementation(writeSync);
  store.set("c", "value");
  store.close();
  expect(keysOf(await open())).toBe("ac");
});

test("after a failed sync, writes are refused and reads go on, and the sync is not repeated", async () => {
  const store = await open({ fsync: "always" });
  store.set("a", "value");
  const sync = spy("fdatasyncSync").mockImplementationOnce(failWith("EIO"));
  expect(() => store.set("b", "value")).toThrow(code("STORE_UNWRITABLE", { ambiguous: true }));
  expect(() => store.set("c", "value")).toThrow(code("STORE_UNWRITABLE", { ambiguous: false }));
  expect([store.get("a"), store.get("c")]).toEqual(["value", null]);
  expect(() => store.close()).toThrow(code("STORE_UNWRITABLE"));
  const [[log]] = sync.mock.calls;
  expect(sync.mock.calls.filter(([descriptor]) => descriptor === log)).toHaveLength(1);
  expect((await open()).get("a")).toBe("value");
});

test("a snapshot that fails costs a warning and no write", async () => {
  const store = await open({ snapshotLogBytes: 1 });
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const { renameSync } = fs;
  spy("renameSync").mockImplementation((from, to) =>
    to.includes("snapshot") ? failWith("EIO")() : renameSync(from, to),
  );
  store.set("a", "value");
  store.maintain();
  expect(warn).toHaveBeenCalledOnce();
  expect(() => store.snapshot()).toThrow(code("STORE_UNWRITABLE"));
  store.set("b", "value");
  store.close();
  expect(keysOf(await open())).toBe("ab");
});

test("a cache keeps its directory within three times its limit", async () => {
  const store = await open({ maxBytes: 4 * MIB, eviction: "lru" });
  const size = () =>
    readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  let peak = 0;
  for (let at = 0; at < 1_500; at++) {
    store.set(`page:${at}`, Buffer.alloc(16_800));
    peak = Math.max(peak, size());
  }
  expect(peak).toBeLessThanOrEqual(12 * MIB);
  const keys = keysOf(store);
  store.close();
  expect(keysOf(await open())).toBe(keys);
});

test("the directory follows the data, far below the limit, through overwrites and deletions", async () => {
  const [keys, baseBytes] = [320, 64 * MIB];
  const store = await open({ maxBytes: 1_024 * MIB });
  const value = Buffer.alloc(MIB / 4);
  let peak = 0;
  for (let at = 0; at < 4 * keys; at++) {
    store.set(`page:${at % keys}`, value);
    peak = Math.max(peak, folderBytes(directory));
  }
  expect(peak).toBeLessThanOrEqual(3 * keys * value.length + baseBytes);
  for (let at = 4; at < keys; at++) store.delete(`page:${at}`);
  expect(folderBytes(directory)).toBeLessThanOrEqual(3 * 4 * value.length + baseBytes);
  store.close();
  expect(keysOf(await open())).toBe("page:0page:1page:2page:3");
}, 60_000);

test.each([
  ["close", "abcd"],
  ["clear", ""],
])("%s works on a disk where no file can grow", async (method, kept) => {
  await withSnapshots();
  const store = await open();
  const { writeSync, fstatSync } = fs;
  const write = spy("writeSync").mockImplementation((descriptor, bytes, offset, length, position) =>
    position + length > fstatSync(descriptor).size
      ? failWith("ENOSPC")()
      : writeSync(descriptor, bytes, offset, length, position),
  );
  expect(() => store.set("e", "value")).toThrow(code("DISK_FULL"));
  store[method]();
  store.close();
  write.mockImplementation(writeSync);
  expect(keysOf(await open())).toBe(kept);
});

test.each([
  ["renameSync", 0, "abcd"],
  ["rmSync", 0, ""],
  ["rmSync", 2, ""],
  ["writeSync", 0, ""],
  ["renameSync", 1, ""],
])("a clear that ends at %s after %i calls leaves all keys or none", async (name, calls, kept) => {
  await withSnapshots();
  const store = await open();
  const original = fs[name];
  let left = calls;
  spy(name).mockImplementation((...args) => (left-- === 0 ? failWith("EIO")() : original(...args)));
  expect(() => store.clear()).toThrow(code("STORE_UNWRITABLE", { ambiguous: true }));
  expect(() => store.close()).toThrow(code("STORE_UNWRITABLE"));
  (await open()).set("z", "value");
  opened.at(-1).close();
  expect(keysOf(await open())).toBe(`${kept}z`);
});

test.each([{}, { part: { index: 0, count: 1 } }])(
  "files of desktops and version control are left alone, with %j",
  async (options) => {
    const names = [".gitkeep", ".DS_Store", "Thumbs.db", "._crema.json"];
    for (const name of names) writeFileSync(join(directory, name), "");
    (await open(options)).clear();
    expect(readdirSync(directory)).toEqual(expect.arrayContaining(names));
  },
);

test("every key can be deleted on a full disk, across a restart, and the emptied store takes writes again", async () => {
  const keys = Array.from({ length: 1_000 }, (_, at) => `${at}`.padEnd(300));
  let store = await open();
  store.setMany(keys.map((key) => [key, "value"]));
  fillDisk(directory);
  expect(() => store.set("large", Buffer.alloc(100_000))).toThrow(code("DISK_FULL"));
  expect(keys.slice(0, 500).every((key) => store.delete(key))).toBe(true);
  expect([store.maintain(), store.stats().log.state]).toEqual([true, "disk-full"]);
  store.close();
  store = await open();
  expect(store.size).toBe(500);
  expect(keys.slice(500).every((key) => store.delete(key))).toBe(true);
  store.set("large", Buffer.alloc(100_000));
  expect(store.stats().log.state).toBe("ok");
  store.close();
  expect(keysOf(await open())).toBe("large");
});

test.each([true, false])(
  "keys that a failed write set or evicted stay deleted (space returns: %s)",
  async (hasSpace) => {
    const store = await open({ maxEntries: 2, eviction: "lru" });
    for (const key of "ab") store.set(key, "value");
    fillDisk(directory);
    expect(() => store.set("c", Buffer.alloc(100_000))).toThrow(code("DISK_FULL", { ambiguous: true }));
    expect([store.delete("a"), store.delete("c")]).toEqual([false, true]);
    if (hasSpace) freeDisk();
    store.close();
    expect(keysOf(await open())).toBe("b");
  },
);

test("the statistics of the log agree with its files", async () => {
  const store = await open();
  for (const key of "ab") store.set(key, "value");
  const { size } = statSync(file("log", 1));
  expect(store.stats().log).toEqual({
    state: "ok",
    appends: 2,
    appendedBytes: size - 32,
    syncs: 0,
    snapshots: 0,
    unsyncedBytes: size - 32,
    logBytes: size,
    snapshotBytes: 0,
    reserveBytes: statSync(join(directory, "reserve")).size,
  });
  store.snapshot();
  expect(store.stats().log).toMatchObject({
    syncs: 1,
    snapshots: 1,
    unsyncedBytes: 0,
    snapshotBytes: statSync(file("snapshot", 2)).size,
  });
  expect(new LocalStore().stats().log).toBeNull();
});

test("an imported part is durable", async () => {
  const whole = new LocalStore();
  fillWithAllTypes(whole);
  const [data] = whole.split(1, "session");
  (await open({ part: data.part })).importPart(data);
  opened[0].close();
  expect(keysOf(await open({ part: data.part }))).toBe(keysOf(whole));
});
