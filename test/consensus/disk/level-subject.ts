/**
 * The LevelDB store as the conformance suite takes it: on a real folder, behind a database in whose way faults can be put. A
 * process that dies asks nothing more of its database and hears nothing more from it; what was under way is in the folder or not.
 */
import {
  closeSync,
  fstatSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { DEFAULT_DISK_OPTIONS, type DiskOptions } from "../../../src/consensus/disk/disk-options.ts";
import { LevelDatabase, logFiles, type RecordDatabase } from "../../../src/consensus/disk/level-database.ts";
import { LevelLogStore } from "../../../src/consensus/disk/level-log-store.ts";
import type { PayloadSizes } from "../../../src/consensus/disk/payload-files.ts";
import type { LogCleanupThresholds } from "../../../src/consensus/disk/store-size.ts";
import type { LogStore } from "../../../src/consensus/log-store/log-store.ts";
import type { StoredRecord } from "../../../src/consensus/log-store/store-record.ts";
import type { Random } from "../../../src/foundation/base/random.ts";
import type { LogStoreSubject } from "../../conformance/log-store.ts";

export type DiskState = "well" | "full" | "broken";

/** Replicas that leave a store only the constant part of its budget, so that it gives up fallbacks all the time. */
export const WITHOUT_DATA = { checkpointLogBytes: 0, dataBytes: () => 0, requestCheckpoint: () => {} };

/** These thresholds make a store tidy its log after a few small writes. */
export const EAGER = {
  dropBytesMin: 1,
  dropRecordsMin: 1,
  cleanBytesMin: 2_000,
  baseBytesMin: 2_000,
  compactBytesMin: 8_000,
};

/** Sizes at which about half of the records of a `StoreModel` go to payload files, a few to each file. */
export const SMALL_PAYLOADS: PayloadSizes = { recordBytesMin: 150, writeBytesMin: 150, fileBytes: 1_500 };

const PAGE_BYTES = 4_096;

/** A dead store cannot close its files. It stays reachable, because Node.js throws in whichever test runs when it collects an open file. */
const deadStores = new Set<LevelLogStore | null>();
process.once("exit", () => deadStores.clear());

/** What one folder holds, from life to life. */
export class LevelSubject implements LogStoreSubject {
  readonly root = mkdtempSync(join(tmpdir(), "crema-store-"));
  readonly options: DiskOptions;
  readonly messages: string[] = [];
  state: DiskState = "well";
  /** Whether the format of the folder admits payload files. */
  allowsPayloads = true;
  readonly logPath = join(this.root, "log");
  readonly checkpointsPath = join(this.root, "checkpoints");
  /** Called when a sync of everything begins; what it answers is called when that has ended. */
  onSync: () => () => void = () => () => {};
  #store: LevelLogStore | null = null;
  #database: FaultyDatabase | null = null;
  /** Bytes of each log file that are known to be on the disk. */
  readonly #syncedBytes = new Map<string, number>();

  /** The payload files whose names are known to be on the disk. */
  readonly #namedPayloads = new Set<string>();

  readonly #cleanup: Partial<LogCleanupThresholds> | undefined;
  readonly #payloadSizes: PayloadSizes | undefined;

  constructor(
    options: Partial<DiskOptions> = {},
    cleanup?: Partial<LogCleanupThresholds>,
    payloadSizes?: PayloadSizes,
  ) {
    this.#cleanup = cleanup;
    this.#payloadSizes = payloadSizes;
    this.options = { ...DEFAULT_DISK_OPTIONS, minFreeDiskBytes: 0, ...options };
  }

  open(): LevelLogStore {
    const { logPath, checkpointsPath, options } = this;
    const inner = new LevelDatabase(logPath, () => this.allowsPayloads, this.#payloadSizes);
    const database = new FaultyDatabase(inner, this);
    this.#database = database;
    this.#store = new LevelLogStore({
      database,
      logPath,
      checkpointsPath,
      options,
      ...(this.#cleanup === undefined ? {} : { cleanup: this.#cleanup }),
      log: (level, message) => this.messages.push(`${level}: ${message}`),
      hasSpace: async () => this.state !== "full",
    });
    return this.#store;
  }

  async settle(): Promise<void> {
    const store = this.#store;
    if (store === null) return;
    // A disk that is full is never idle: what can be waited for is that it was noticed.
    if (this.state === "full") await until(() => store.isStalled);
    else await store.idle();
  }

  async crash(_store?: LogStore): Promise<void> {
    await this.#database?.die();
    deadStores.add(this.#store);
    this.#store = null;
  }

  /**
   * The machine loses its power: of what was not synced each page is on the disk or not, whatever became of those before it, and a file may
   * be shorter than it was. A payload file keeps only what {@link watchPayloadSyncs} has seen synced.
   */
  async cutPower(random: Random): Promise<void> {
    await this.crash();
    for (const [log, size] of this.logSizes()) {
      const path = join(this.logPath, log);
      const synced = this.#syncedBytes.get(log) ?? 0;
      const file = openSync(path, "r+");
      for (let from = synced; from < size; from = (Math.floor(from / PAGE_BYTES) + 1) * PAGE_BYTES) {
        const length = Math.min(PAGE_BYTES - (from % PAGE_BYTES), size - from);
        if (random.nextBelow(4) === 0) writeSync(file, Buffer.alloc(length), 0, length, from);
      }
      closeSync(file);
      if (random.nextBelow(3) === 0) truncateSync(path, synced + random.nextBelow(size - synced + 1));
    }
    for (const file of this.payloadFiles()) {
      const path = join(this.logPath, file);
      if (this.#namedPayloads.has(file)) truncateSync(path, this.#syncedBytes.get(file) ?? 0);
      else rmSync(path, { force: true });
    }
    for (const file of this.#syncedBytes.keys()) if (file.endsWith(".log")) this.#syncedBytes.delete(file);
  }

  /** The names of the payload files, the oldest first. */
  payloadFiles(): string[] {
    return readdirSync(this.logPath)
      .filter((file) => file.endsWith(".payloads"))
      .sort((one, other) => Number.parseInt(one, 10) - Number.parseInt(other, 10));
  }

  /** Notes the syncs of payload files and of their folder, until the test ends. */
  async watchPayloadSyncs(): Promise<void> {
    const statOf = (file: string) => statSync(join(this.logPath, file), { throwIfNoEntry: false });
    for (const method of ["sync", "datasync"])
      await interceptFiles(method, async (handle, call) => {
        const folder = statOf(".");
        if (folder === undefined) return call();
        const { ino, size } = fstatSync(handle.fd);
        const files = this.payloadFiles();
        const synced = files.find((file) => statOf(file)?.ino === ino);
        await call();
        if (synced !== undefined) this.#syncedBytes.set(synced, size);
        if (ino === folder.ino) for (const file of files) this.#namedPayloads.add(file);
      });
  }

  logSizes(): readonly (readonly [log: string, bytes: number])[] {
    return logFiles(readdirSync(this.logPath)).flatMap((log) => {
      // A compaction may remove a log at any time.
      const found = statSync(join(this.logPath, log), { throwIfNoEntry: false });
      return found === undefined ? [] : [[log, found.size] as const];
    });
  }

  syncedLogs(sizes: ReturnType<LevelSubject["logSizes"]>): void {
    for (const [log, bytes] of sizes) this.#syncedBytes.set(log, bytes);
  }

  setFull(full: boolean): void {
    this.state = full ? "full" : "well";
  }

  setBroken(broken: boolean): void {
    this.state = broken ? "broken" : "well";
  }

  async dispose(): Promise<void> {
    this.state = "well";
    await this.#store?.close();
    rmSync(this.root, { recursive: true, force: true });
  }
}

/** Runs `around` in place of a method of all file handles, until the test ends. `call` runs the method, with other arguments if given. */
export async function interceptFiles(method: string, around): Promise<void> {
  const probe = await open(import.meta.filename);
  await probe.close();
  const prototype = Object.getPrototypeOf(probe);
  const original = prototype[method];
  prototype[method] = function (...given) {
    return around(this, (...other) => original.apply(this, other.length > 0 ? other : given), ...given);
  };
  onTestFinished(() => {
    prototype[method] = original;
  });
}

/** Passes everything on, unless the disk is not well, or its process is dead. */
class FaultyDatabase implements RecordDatabase {
  readonly #inner: RecordDatabase;
  readonly #subject: LevelSubject;
  #dead = false;

  constructor(inner: RecordDatabase, subject: LevelSubject) {
    this.#inner = inner;
    this.#subject = subject;
  }

  /** Nothing is asked of the disk any more, and nobody hears from it. */
  async die(): Promise<void> {
    this.#dead = true;
    await this.#inner.close();
  }

  open(): Promise<void> {
    return this.#pass(() => this.#inner.open());
  }

  async write(records: readonly StoredRecord[], sync: boolean): Promise<void> {
    await (this.#fault() ?? this.#pass(() => this.#inner.write(records, sync)));
    // LevelDB syncs the log to which it wrote.
    if (sync) this.#subject.syncedLogs(this.#subject.logSizes().slice(-1));
  }

  async sync(): Promise<void> {
    const sizes = this.#subject.logSizes();
    const ended = this.#subject.onSync();
    await (this.#fault() ?? this.#pass(() => this.#inner.sync()));
    this.#subject.syncedLogs(sizes);
    ended();
  }

  values(from: number): AsyncIterable<Uint8Array> {
    return this.#inner.values(from);
  }

  read(sequence: number): Promise<Uint8Array | undefined> {
    return this.#pass(() => this.#inner.read(sequence));
  }

  remove(from: number, to: number): Promise<void> {
    return this.#fault() ?? this.#pass(() => this.#inner.remove(from, to));
  }

  removePayloads(sequence: number): Promise<void> {
    return this.#pass(() => this.#inner.removePayloads(sequence));
  }

  bytesBefore(sequence: number): Promise<number> {
    return this.#pass(() => this.#inner.bytesBefore(sequence));
  }

  bufferedBytes(): Promise<number> {
    return this.#pass(() => this.#inner.bufferedBytes());
  }

  flush(): Promise<void> {
    return this.#pass(() => this.#inner.flush());
  }

  hasLongHistory(): Promise<boolean> {
    return this.#pass(() => this.#inner.hasLongHistory());
  }

  reopen(): Promise<void> {
    return this.#pass(() => this.#inner.reopen());
  }

  compact(sequence: number): Promise<void> {
    return this.#pass(() => this.#inner.compact(sequence));
  }

  close(): Promise<void> {
    return this.#pass(() => this.#inner.close());
  }

  #pass<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#dead) return never();
    return call().then(
      (result) => (this.#dead ? never<Result>() : result),
      (error: unknown) => (this.#dead ? never<Result>() : Promise.reject(error)),
    );
  }

  #fault(): Promise<void> | null {
    const { state } = this.#subject;
    if (state === "full") return Promise.reject(new Error("IO error: 000003.log: No space left on device"));
    if (state === "broken") return Promise.reject(new Error("IO error: 000003.log: Input/output error"));
    return null;
  }
}

function never<Result>(): Promise<Result> {
  return new Promise(() => {});
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}
