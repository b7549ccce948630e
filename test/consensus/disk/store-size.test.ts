/** A log store follows the size of its data, and a damaged checkpoint still has a fallback. */
// @tier main-compute
import { randomBytes } from "node:crypto";
import { appendFileSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { FreeSpace } from "../../../src/consensus/disk/free-space.ts";
import { configurationOf } from "../../../src/consensus/raft/configuration.ts";
import { parseFsync } from "../../../src/foundation/base/fsync-policy.ts";
import { folderBytes } from "../../support/folder-bytes.ts";
import { LevelSubject } from "./level-subject.ts";
import { SELF, StoreModel } from "./store-calls.ts";

const KIB = 1024;
const ENTRY_BYTES = 64 * KIB;
const DATA_BYTES = 4_096 * KIB;
const LIMITS = { baseBytesMin: 512 * KIB, dropBytesMin: 256 * KIB, compactBytesMin: 256 * KIB };
const PAYLOAD_SIZES = { recordBytesMin: 4 * KIB, writeBytesMin: ENTRY_BYTES, fileBytes: 256 * KIB };
/** The constant part of the budget, garbage below the limit, and partly used tables. */
const CONSTANT_BYTES = 1_536 * KIB;
/** The size that the manual asks for, without the minimum of free space. */
const DOCUMENTED_DISK_BYTES = 3 * DATA_BYTES + 160 * KIB * KIB;
const LARGE_DISK_BYTES = KIB ** 3;

let subject: LevelSubject;
afterEach(() => subject.dispose());

/** Stands in for the replicas of a node, which take a checkpoint only when the store requests one. */
class Replicas {
  checkpointLogBytes = 0;
  sizes: number[];
  lastIndexes: number[];
  usedBytes = 0;
  peakBytes = 0;
  diskBytes = DOCUMENTED_DISK_BYTES;
  #requested = new Set<number>();

  static async start(groups: number, options = {}): Promise<Replicas> {
    subject = new LevelSubject(options, LIMITS, PAYLOAD_SIZES);
    const replicas = Object.assign(new Replicas(), {
      store: subject.open(),
      sizes: Array(groups).fill(DATA_BYTES / groups),
      lastIndexes: Array(groups).fill(1),
    });
    const spare = vi.spyOn(FreeSpace.prototype, "spareBytes", "get");
    spare.mockImplementation(() => replicas.diskBytes - replicas.usedBytes);
    onTestFinished(() => spare.mockRestore());
    await replicas.store.load();
    const model = new StoreModel();
    model.saveNode(replicas.store);
    for (let group = 0; group < groups; group++) model.begin(replicas.store, group);
    replicas.store.limitSizeTo(replicas);
    return replicas;
  }

  dataBytes = (group: number) => this.sizes[group] ?? null;
  requestCheckpoint = (group: number) => void this.#requested.add(group);

  async append(group: number): Promise<void> {
    const index = ++this.lastIndexes[group];
    const entries = [{ kind: "data", index, term: 1, data: randomBytes(ENTRY_BYTES) }];
    const hardState = { term: 1, vote: null, commit: index };
    await called((done) =>
      this.store.write([{ group, base: null, checkpoint: null, entries, hardState }], done),
    );
    await this.settle();
  }

  /** Writes `times` the data, to the groups in turn. */
  async overwrite(times: number, groups = this.sizes.length): Promise<void> {
    for (let at = 0; at < (times * DATA_BYTES) / ENTRY_BYTES; at++) await this.append(at % groups);
  }

  async settle(): Promise<void> {
    await this.store.idle();
    for (const group of this.#requested) await this.checkpoint(group);
    this.usedBytes = folderBytes(subject.root);
    this.peakBytes = Math.max(this.peakBytes, this.usedBytes);
  }

  async checkpoint(group: number): Promise<void> {
    // The log is measured while the store is idle. A new checkpoint can start a flush, during which LevelDB holds its buffer twice.
    // The documented limit has `DATABASE_BYTES` for that, which is more than this whole store.
    const logBytes = folderBytes(subject.root) - folderBytes(subject.checkpointsPath);
    const kept = await called((done) => this.writer(group).finish(done));
    this.peakBytes = Math.max(this.peakBytes, logBytes + folderBytes(subject.checkpointsPath));
    const base = { index: this.lastIndexes[group], term: 1, configuration: configurationOf([SELF]) };
    this.#requested.delete(group);
    await called((done) => this.store.checkpoint(group, base, kept, done));
    await this.store.idle();
  }

  writer(group: number) {
    const writer = this.store.beginCheckpoint(group);
    void writer.write(randomBytes(this.sizes[group]));
    return writer;
  }

  /** Kills the process, and expects the next start to find every group with its last entry. */
  async expectWholeAfterCrash(): Promise<void> {
    await subject.crash(this.store);
    const { groups, damaged } = await subject.open().load();
    expect(damaged).toEqual([]);
    const ends = groups
      .sort((one, other) => one.group - other.group)
      .map(({ base, entries }) => base.index + entries.length);
    expect(ends).toEqual(this.lastIndexes);
  }
}

function called(call): Promise<unknown> {
  return new Promise((resolve, reject) =>
    call((error, result) => (error === null ? resolve(result) : reject(error))),
  );
}

/** The checkpoint files and copies of a group, the newest checkpoint first. */
function filesOf(group: number): string[] {
  return readdirSync(subject.checkpointsPath)
    .filter((file) => file.startsWith(`group-${group}-`))
    .sort(
      (one, other) =>
        Number.parseInt(other.split("-")[2], 10) - Number.parseInt(one.split("-")[2], 10) ||
        one.length - other.length,
    );
}

function damageNewest(group: number): void {
  const path = join(subject.checkpointsPath, filesOf(group)[0]);
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(path, bytes);
  // The clock of a file system may be too coarse to show the write.
  utimesSync(path, 0, 0);
}

describe.each(["always", "never"])("with --fsync %s", { timeout: 60_000 }, (policy) => {
  const fsync = parseFsync(policy);

  it.each([1, 16])("%i groups that are overwritten stay within three times their data", async (groups) => {
    const replicas = await Replicas.start(groups, { fsync });
    await replicas.overwrite(5);
    expect(replicas.peakBytes).toBeLessThan(3 * DATA_BYTES + CONSTANT_BYTES);
    for (let group = 0; group < groups; group++) damageNewest(group);
    await replicas.expectWholeAfterCrash();
  });

  it("a store checkpoints less often on a disk with room, and shrinks when another program takes it", async () => {
    const replicas = await Replicas.start(4, { fsync });
    const checkpointsOf = async (times: number): Promise<number> => {
      const before = replicas.store.counters().checkpointsBegun;
      await replicas.overwrite(times);
      return replicas.store.counters().checkpointsBegun - before;
    };
    replicas.diskBytes = LARGE_DISK_BYTES;
    await replicas.overwrite(2);
    expect(await checkpointsOf(2)).toBeLessThanOrEqual(2 * 4);
    expect(replicas.peakBytes).toBeLessThan(4 * DATA_BYTES + CONSTANT_BYTES);
    replicas.diskBytes = DOCUMENTED_DISK_BYTES;
    await replicas.overwrite(1);
    replicas.peakBytes = 0;
    expect(await checkpointsOf(2)).toBeGreaterThanOrEqual(3 * 4);
    expect(replicas.peakBytes).toBeLessThan(3 * DATA_BYTES + CONSTANT_BYTES);
    for (let group = 0; group < 4; group++) damageNewest(group);
    await replicas.expectWholeAfterCrash();
  });

  it("an idle group does not hold back the log, and a copy replaces its fallback", async () => {
    const replicas = await Replicas.start(2, { fsync });
    await replicas.overwrite(2);
    await replicas.overwrite(4, 1);
    expect(replicas.peakBytes).toBeLessThan(3 * DATA_BYTES + CONSTANT_BYTES);
    expect(filesOf(1)).toEqual([expect.stringMatching(/ckpt$/), expect.stringMatching(/ckpt\.copy$/)]);
    damageNewest(1);
    await replicas.expectWholeAfterCrash();
    expect(subject.messages).toEqual([expect.stringContaining("replaced by its copy")]);
  });

  it("the store shrinks with its data", async () => {
    const replicas = await Replicas.start(1, { fsync });
    await replicas.overwrite(3);
    replicas.sizes = [100 * KIB];
    await replicas.append(0);
    const bytes = () => replicas.settle().then(() => folderBytes(subject.root));
    await expect.poll(bytes, { timeout: 20_000 }).toBeLessThan(3 * 100 * KIB + CONSTANT_BYTES);
    damageNewest(0);
    await replicas.expectWholeAfterCrash();
  });

  it("a removed group leaves nothing but its tombstone", async () => {
    const replicas = await Replicas.start(1, { fsync });
    await replicas.overwrite(3);
    replicas.sizes = [];
    replicas.store.remove(0, { term: 1, vote: null, lastIndex: replicas.lastIndexes.pop(), lastTerm: 1 });
    await expect.poll(() => folderBytes(subject.root), { timeout: 20_000 }).toBeLessThan(CONSTANT_BYTES);
    await replicas.expectWholeAfterCrash();
  });

  it("a crash during a checkpoint that has displaced the fallback loses nothing", async () => {
    const replicas = await Replicas.start(1, { fsync });
    await replicas.overwrite(3);
    await called((done) => replicas.writer(0).finish(done));
    expect(filesOf(0)).toHaveLength(2);
    await replicas.expectWholeAfterCrash();
  });

  it("the fallback of a damaged checkpoint is not given up", async () => {
    const replicas = await Replicas.start(1, { fsync });
    await replicas.overwrite(3);
    damageNewest(0);
    await called((done) => replicas.writer(0).finish(done));
    expect(filesOf(0)).toHaveLength(3);
    expect(subject.messages).toEqual([expect.stringContaining("newest checkpoint of group 0 is damaged")]);
    await replicas.expectWholeAfterCrash();
  });

  it("LevelDB's own log does not grow without end", async () => {
    const replicas = await Replicas.start(1, { fsync });
    const path = join(subject.logPath, "LOG");
    appendFileSync(path, Buffer.alloc(3_000 * KIB));
    await replicas.overwrite(3);
    expect(statSync(path).size).toBeLessThan(100 * KIB);
    await replicas.expectWholeAfterCrash();
  });
});
