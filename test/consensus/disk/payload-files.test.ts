/** Large records are written once, to payload files. No crash, full disk or damage makes a store return less than it confirmed without saying so. */
// @tier main-compute
import { randomBytes } from "node:crypto";
import { fstatSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Level } from "level";
import { expect, it, onTestFinished } from "vitest";
import { LOG_END_FILE } from "../../../src/consensus/disk/mark-file.ts";
import { parseFsync } from "../../../src/foundation/base/fsync-policy.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { folderBytes } from "../../support/folder-bytes.ts";
import { EAGER, interceptFiles, LevelSubject, SMALL_PAYLOADS, WITHOUT_DATA } from "./level-subject.ts";
import { StoreModel, stateText } from "./store-calls.ts";

const LARGE_BYTES = 100_000;
const DAMAGED = { code: "CREMA_STORE_DAMAGED" };

function newSubject(...parts: ConstructorParameters<typeof LevelSubject>): LevelSubject {
  const subject = new LevelSubject(...parts);
  onTestFinished(() => subject.dispose());
  return subject;
}

/** A store with one group, and the entries that it has confirmed. */
class Log {
  confirmed: string[] = [];

  static async start(options = {}): Promise<Log> {
    const subject = newSubject(options);
    const log = Object.assign(new Log(), { subject, store: subject.open() });
    await log.store.load();
    const model = new StoreModel();
    model.saveNode(log.store);
    model.begin(log.store, 1);
    await log.store.idle();
    return log;
  }

  async append(bytes = LARGE_BYTES): Promise<void> {
    const data = randomBytes(bytes);
    const entries = [{ kind: "data", index: this.confirmed.length + 2, term: 1, data }];
    const write = { group: 1, base: null, checkpoint: null, entries, hardState: null };
    await new Promise((resolve, reject) =>
      this.store.write([write], (error) => (error === null ? resolve(null) : reject(error))),
    );
    this.confirmed.push(data.toString("base64"));
  }

  /** Starts the store again, and returns its entries. */
  async reload(): Promise<string[]> {
    this.store = this.subject.open();
    const { groups, damaged } = await this.store.load();
    expect(damaged).toEqual([]);
    return groups[0].entries.map(({ data }) => Buffer.from(data).toString("base64"));
  }

  async expectWholeAfterCrash(): Promise<void> {
    await this.subject.crash(this.store);
    expect(await this.reload()).toEqual(this.confirmed);
  }

  pathsOf(suffix: string): string[] {
    const { logPath } = this.subject;
    return readdirSync(logPath).flatMap((file) => (file.endsWith(suffix) ? join(logPath, file) : []));
  }

  get payloadBytes(): number {
    return this.pathsOf(".payloads").reduce((sum, path) => sum + statSync(path).size, 0);
  }
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

it("a large record is stored once, outside LevelDB, and a small one inside it", async () => {
  const log = await Log.start();
  await log.append(20_000);
  expect(log.payloadBytes).toBe(0);
  for (let count = 0; count < 10; count++) await log.append();
  await log.expectWholeAfterCrash();
  expect(log.payloadBytes).toBeGreaterThan(10 * LARGE_BYTES);
  expect(folderBytes(log.subject.logPath)).toBeLessThan(11 * LARGE_BYTES);
  expect((await log.store.reread(1)).entries).toHaveLength(11);
});

it("a log has no payload files until its format admits them, and then holds both forms", async () => {
  const log = await Log.start();
  log.subject.allowsPayloads = false;
  await log.append();
  await log.expectWholeAfterCrash();
  expect(log.subject.payloadFiles()).toEqual([]);
  log.subject.allowsPayloads = true;
  await log.append();
  expect(log.subject.payloadFiles()).toHaveLength(1);
  await log.expectWholeAfterCrash();
});

it("a log with deferred syncs writes no payload files", async () => {
  const log = await Log.start({ fsync: parseFsync("never") });
  await log.append();
  expect(log.subject.payloadFiles()).toEqual([]);
});

it("a log that changes its format and policy of syncs keeps its records, and deletes its outdated payload files", async () => {
  const subject = newSubject({}, EAGER, SMALL_PAYLOADS);
  const [random, model] = [new Random(1, 5), new StoreModel()];
  const written = new Set<string>();
  for (const [life, policy] of "always always never always always interval:5 always".split(" ").entries()) {
    subject.allowsPayloads = life > 0;
    Object.assign(subject.options, { fsync: parseFsync(policy) });
    const store = subject.open();
    expect(stateText(await store.load())).toBe(model.state);
    if (life === 0) model.saveNode(store);
    store.limitSizeTo(WITHOUT_DATA);
    for (let call = 0; call < 100; call++) {
      await model.call(store, random);
      if (random.nextBelow(3) === 0) await store.idle();
      for (const file of subject.payloadFiles()) written.add(file);
    }
    await store.idle();
    await subject.crash(store);
  }
  expect(stateText(await subject.open().load())).toBe(model.state);
  expect(subject.payloadFiles().length).toBeLessThan(written.size / 3);
  expect(subject.messages).toEqual([]);
}, 60_000);

it.each([
  ["writev", 0],
  ["datasync", 0],
  ["sync", 0],
  ["writev", 2],
  ["datasync", 2],
])("a power cut before %s, after %i large writes, loses only the unconfirmed one", async (method, count) => {
  const log = await Log.start();
  await log.subject.watchPayloadSyncs();
  for (let at = 0; at < count; at++) await log.append();
  const reached = Promise.withResolvers();
  let isArmed = true;
  await interceptFiles(method, (handle, call) => {
    if (!isArmed) return call();
    const { ino } = fstatSync(handle.fd);
    const watched = method === "sync" ? [log.subject.logPath] : log.pathsOf(".payloads");
    if (!watched.some((path) => statSync(path).ino === ino)) return call();
    isArmed = false;
    onTestFinished(() => handle.close());
    reached.resolve(null);
    return new Promise(() => {});
  });
  void log.append();
  await reached.promise;
  await log.subject.cutPower(new Random(1, 1));
  expect(await log.reload()).toEqual(log.confirmed);
  await log.append();
  await log.subject.cutPower(new Random(1, 2));
  expect(await log.reload()).toEqual(log.confirmed);
});

it.each([0, 2])(
  "a disk that fills up within a payload, after %i others, delays that write",
  async (count) => {
    const log = await Log.start();
    for (let at = 0; at < count; at++) await log.append();
    const bytesBefore = log.payloadBytes;
    let isFull = true;
    await interceptFiles("writev", (_handle, call, parts) =>
      isFull ? call([parts[0].subarray(0, 5_000)]) : call(),
    );
    await interceptFiles("writeFile", (_handle, call) =>
      isFull ? Promise.reject(systemError("ENOSPC")) : call(),
    );
    const appended = log.append();
    await expect.poll(() => log.store.isStalled).toBe(true);
    await expect.poll(() => log.payloadBytes).toBe(bytesBefore);
    expect(log.confirmed).toHaveLength(count);
    isFull = false;
    await appended;
    await log.append();
    await log.expectWholeAfterCrash();
  },
);

it("a write that the system takes in two parts is stored whole", async () => {
  const log = await Log.start();
  await interceptFiles("writev", (_handle, call, parts) => call([parts[0].subarray(0, 5_000)]));
  await log.append();
  await log.append();
  await log.expectWholeAfterCrash();
});

it("a failed sync of a payload file stops the store, and keeps what it had confirmed", async () => {
  const log = await Log.start();
  await log.append();
  let isBroken = true;
  await interceptFiles("datasync", (_handle, call) =>
    isBroken ? Promise.reject(systemError("EIO")) : call(),
  );
  await expect(log.append()).rejects.toThrow("EIO");
  isBroken = false;
  await expect(log.append(10)).rejects.toThrow("EIO");
  await log.expectWholeAfterCrash();
});

it.each([
  ["is missing", (path) => rmSync(path)],
  ["has lost its last byte", (path) => truncateSync(path, statSync(path).size - 1)],
  ["is empty", (path) => truncateSync(path, 0)],
  ["holds only zeros", (path) => writeFileSync(path, Buffer.alloc(statSync(path).size))],
])("a store whose payload file %s is refused at every start", async (_name, damage) => {
  const log = await Log.start();
  await log.append();
  await log.append();
  await log.store.close();
  damage(log.pathsOf(".payloads")[0]);
  rmSync(join(log.subject.root, LOG_END_FILE));
  for (let start = 0; start < 2; start++) {
    await expect(log.reload()).rejects.toMatchObject(DAMAGED);
    await log.store.close();
  }
});

it("a flipped bit in a payload costs the group its data, but not its promises", async () => {
  const log = await Log.start();
  await log.append();
  await log.store.close();
  const [path] = log.pathsOf(".payloads");
  const bytes = readFileSync(path);
  bytes[LARGE_BYTES / 2] ^= 1;
  writeFileSync(path, bytes);
  const { groups, damaged } = await log.subject.open().load();
  expect(groups).toEqual([]);
  expect(damaged).toMatchObject([{ group: 1, tombstone: { term: 1, lastIndex: 2 } }]);
});

it("a store with a damaged reference is refused", async () => {
  const log = await Log.start();
  await log.append();
  await log.store.close();
  const level = new Level(log.subject.logPath, { keyEncoding: "view", valueEncoding: "view" });
  const [[key, reference]] = await level.iterator({ reverse: true, limit: 1 }).all();
  reference[reference.length - 1] ^= 1;
  await level.put(key, reference);
  await level.close();
  await expect(log.reload()).rejects.toMatchObject(DAMAGED);
});

it("a log that has lost its last references is refused, and once the loss is accepted their payloads do not return", async () => {
  const log = await Log.start();
  await log.append();
  const [path] = log.pathsOf(".log");
  const { size } = statSync(path);
  await log.append();
  await log.store.close();
  truncateSync(path, size);
  await expect(log.reload()).rejects.toMatchObject(DAMAGED);
  await log.store.close();
  rmSync(join(log.subject.root, LOG_END_FILE));
  log.confirmed.pop();
  expect(await log.reload()).toEqual(log.confirmed);
  await log.append();
  await log.expectWholeAfterCrash();
});

it("a payload file that no record refers to is deleted after a start", async () => {
  const log = await Log.start();
  await log.append();
  await log.store.close();
  writeFileSync(join(log.subject.logPath, "2.payloads"), randomBytes(1_000));
  await log.reload();
  await log.append();
  await expect.poll(() => log.subject.payloadFiles()).toEqual(["1.payloads", "3.payloads"]);
  await log.expectWholeAfterCrash();
});
