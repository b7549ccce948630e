/**
 * Group commit: what comes together is written together, one write at a time, and confirmed in order.
 */
import { afterEach, describe, expect, it, vi } from "vitest";
import { LateSync } from "../../../src/consensus/disk/late-sync.ts";
import type { RecordDatabase } from "../../../src/consensus/disk/level-database.ts";
import { RecordQueue } from "../../../src/consensus/disk/record-queue.ts";
import type { StoredRecord } from "../../../src/consensus/log-store/store-record.ts";

/** Writes end when the test says so. */
class HeldDatabase implements RecordDatabase {
  readonly writes: { readonly sequences: number[]; readonly sync: boolean; end(error?: Error): void }[] = [];
  readonly removals: (readonly [from: number, to: number])[] = [];
  opens = 0;
  closes = 0;
  syncs = 0;

  async open(): Promise<void> {
    this.opens++;
  }

  write(records: readonly StoredRecord[], sync: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => (error === undefined ? resolve() : reject(error));
      this.writes.push({ sequences: records.map(({ sequence }) => sequence), sync, end });
    });
  }

  async sync(): Promise<void> {
    this.syncs++;
  }

  async *values(): AsyncGenerator<Uint8Array> {}

  async read(): Promise<undefined> {}

  async remove(from: number, to: number): Promise<void> {
    this.removals.push([from, to]);
  }

  async close(): Promise<void> {
    this.closes++;
  }
}

/** `intervalMs`: of later syncs; null: none but at the end. Without it everything is synced first. */
function queueOf(database: RecordDatabase, space = { free: true }, intervalMs?: number | null) {
  const told: (string | null)[] = [];
  const failures: Error[] = [];
  const marks: number[] = [];
  const mark = { write: async ({ to }: { readonly to: number }) => void marks.push(to) };
  const keepVotes = async (): Promise<void> => {};
  const onFailed = (error: unknown): void => queue.fail(error);
  const queue = new RecordQueue({
    database,
    lateSync:
      intervalMs === undefined ? null : new LateSync({ database, mark, keepVotes, intervalMs, onFailed }),
    hasSpace: async () => space.free,
    onFull: (reason) => told.push(reason),
    onFailed: (error) => failures.push(error),
  });
  const confirmed: string[] = [];
  let sequence = 0;
  const add = (count = 1, lasting = false): void => {
    for (; count > 0; count--) {
      const number = ++sequence;
      queue.add(number, new Uint8Array(10), { record: lasting, votes: null }, (error) =>
        confirmed.push(error === null ? `${number}` : `${number} ${error.message}`),
      );
    }
  };
  return { queue, add, confirmed, told, failures, marks };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

afterEach(() => void vi.useRealTimers());

describe("the queue of records", () => {
  it("makes one write of a turn, and one of all that came while it was under way", async () => {
    const database = new HeldDatabase();
    const { add, confirmed } = queueOf(database);
    add(3);
    await turn();
    add();
    await turn();
    add(2);
    await turn();
    expect(database.writes.map(({ sequences }) => sequences)).toEqual([[1, 2, 3]]);
    expect(confirmed).toEqual([]);
    database.writes[0]?.end();
    await turn();
    expect(database.writes.map(({ sequences, sync }) => [sequences, sync])).toEqual([
      [[1, 2, 3], true],
      [[4, 5, 6], true],
    ]);
    expect(confirmed).toEqual(["1", "2", "3"]);
    database.writes[1]?.end();
    await turn();
    expect(confirmed).toEqual(["1", "2", "3", "4", "5", "6"]);
  });

  it("syncs nothing that may be synced late, until it is closed", async () => {
    const database = new HeldDatabase();
    const { queue, add } = queueOf(database, undefined, null);
    add();
    await turn();
    expect(database.writes[0]?.sync).toBe(false);
    database.writes[0]?.end();
    await queue.idle();
    expect(database.syncs).toBe(0);
    await queue.close();
    expect(database.syncs).toBe(1);
  });

  it.each([
    ["before a write is confirmed", undefined],
    ["late", null],
  ])("counts how long the disk took to sync %s", async (_when, intervalMs) => {
    vi.useFakeTimers({ toFake: ["performance"] });
    const database = new HeldDatabase();
    const sync = vi.spyOn(database, "sync").mockImplementation(async () => {
      vi.advanceTimersByTime(30);
    });
    const { queue, add } = queueOf(database, undefined, intervalMs);
    add();
    await turn();
    if (intervalMs === undefined) vi.advanceTimersByTime(30);
    database.writes[0]?.end();
    await queue.close();
    expect(sync).toHaveBeenCalledTimes(intervalMs === undefined ? 0 : 1);
    expect(queue.counters).toMatchObject({ syncs: 1, syncMs: 30 });
  });

  it("fails everything after an error, in order, for good", async () => {
    const database = new HeldDatabase();
    const { add, confirmed, failures, told } = queueOf(database);
    add(2);
    await turn();
    add();
    database.writes[0]?.end(new Error("Input/output error"));
    await turn();
    add();
    expect(confirmed).toEqual(["1", "2", "3", "4"].map((number) => `${number} Input/output error`));
    expect([failures.length, told.length, database.writes.length]).toEqual([1, 0, 1]);
  });

  it("writes the same again when a full disk has space, and confirms nothing before", async () => {
    const database = new HeldDatabase();
    const space = { free: false };
    const { queue, add, confirmed, told } = queueOf(database, space);
    add(2);
    await turn();
    database.writes[0]?.end(new Error("IO error: 000003.log: No space left on device"));
    await turn();
    add();
    await turn();
    expect([confirmed, told, database.closes, database.opens]).toEqual([[], ["the disk is full"], 1, 0]);
    space.free = true;
    while (database.writes.length < 2) await turn();
    expect(database.writes[1]?.sequences).toEqual([1, 2]);
    database.writes[1]?.end();
    await turn();
    database.writes[2]?.end();
    await queue.idle();
    expect([confirmed, told, database.opens]).toEqual([["1", "2", "3"], ["the disk is full", null], 1]);
  });

  it("syncs late what was confirmed, also while the disk is full", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const database = new HeldDatabase();
    const space = { free: false };
    const { queue, add, confirmed, failures, marks } = queueOf(database, space, 10);
    add();
    await turn();
    database.writes[0]?.end();
    await turn();
    add();
    await turn();
    database.writes[1]?.end(new Error("No space left on device"));
    await turn();
    await vi.advanceTimersByTimeAsync(50);
    expect([confirmed, failures, database.syncs, database.closes, marks]).toEqual([["1"], [], 1, 1, [1]]);
    space.free = true;
    await vi.advanceTimersByTimeAsync(250);
    database.writes[2]?.end();
    await queue.idle();
    await vi.advanceTimersByTimeAsync(10);
    expect([confirmed, failures, database.opens, marks]).toEqual([["1", "2"], [], 1, [1, 1, 2]]);
  });

  it("confirms what has to last only when it is synced, with all before it", async () => {
    const database = new HeldDatabase();
    const { queue, add, confirmed, marks } = queueOf(database, undefined, null);
    add(2);
    await turn();
    database.writes[0]?.end();
    await queue.idle();
    expect([confirmed, database.syncs]).toEqual([["1", "2"], 0]);
    add(1, true);
    await turn();
    database.writes[1]?.end();
    await queue.idle();
    expect([confirmed, database.syncs, marks]).toEqual([["1", "2", "3"], 1, [3]]);
  });

  it("never tries a sync again that has failed", async () => {
    const database = new HeldDatabase();
    database.sync = () => Promise.reject(new Error("No space left on device"));
    const { queue, add, confirmed, failures } = queueOf(database, undefined, null);
    add(1, true);
    await turn();
    database.writes[0]?.end();
    await queue.idle();
    expect(confirmed).toEqual(["1 the log could not be synced: No space left on device"]);
    expect([failures.length, database.closes]).toEqual([1, 0]);
  });

  it("removes some records at a time, between writes, and syncs that before the next write", async () => {
    const database = new HeldDatabase();
    const { queue, add, confirmed } = queueOf(database);
    add();
    const removed = queue.remove(1, 5_001);
    await turn();
    expect([database.writes.length, database.removals]).toEqual([1, []]);
    add();
    database.writes[0]?.end();
    await turn();
    expect([database.writes.length, database.removals, database.syncs]).toEqual([2, [[1, 2_001]], 1]);
    database.writes[1]?.end();
    await removed;
    expect([confirmed, database.syncs]).toEqual([["1", "2"], 3]);
    expect(database.removals.slice(1)).toEqual([
      [2_001, 4_001],
      [4_001, 5_001],
    ]);
  });

  it("tries again less and less often where there is space and writes fail all the same", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const database = new HeldDatabase();
    database.write = () => Promise.reject(new Error("IO error: 000003.log: Disk quota exceeded"));
    const { queue, add, confirmed, told } = queueOf(database);
    add();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(database.opens).toBeGreaterThan(10);
    expect(database.opens).toBeLessThan(25);
    expect([confirmed, told]).toEqual([[], ["the disk is full"]]);
    database.write = async () => {};
    await vi.advanceTimersByTimeAsync(4_000);
    expect([confirmed, told]).toEqual([["1"], ["the disk is full", null]]);
    await queue.close();
  });

  it.each(["Too many open files", "Cannot allocate memory"])(
    "lets a short shortage pass without a word (%s)",
    async (what) => {
      vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
      const database = new HeldDatabase();
      const { queue, add, confirmed, told, failures } = queueOf(database);
      add();
      await turn();
      database.writes[0]?.end(new Error(`IO error: 000007.log: ${what}`));
      database.open = vi.fn(async () => {
        if (database.closes < 3) throw Object.assign(new Error("open"), { code: "EMFILE", syscall: "open" });
      });
      await vi.advanceTimersByTimeAsync(2_000);
      expect(database.writes[1]?.sequences).toEqual([1]);
      database.writes[1]?.end();
      await queue.idle();
      expect([confirmed, told, failures, database.closes]).toEqual([["1"], [], [], 3]);
    },
  );

  it("hands over while a shortage lasts", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const database = new HeldDatabase();
    database.write = () => Promise.reject(new Error("IO error: 000003.log: Too many open files"));
    const { queue, add, confirmed, told, failures } = queueOf(database);
    add();
    await vi.advanceTimersByTimeAsync(60_000);
    expect(database.opens).toBeLessThan(25);
    database.write = async () => {};
    await vi.advanceTimersByTimeAsync(4_000);
    expect([confirmed, told, failures]).toEqual([
      ["1"],
      [expect.stringContaining("no file descriptors"), null],
      [],
    ]);
    await queue.close();
  });

  it("syncs later what could not be opened for a sync", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const database = new HeldDatabase();
    const sync = database.sync.bind(database);
    database.sync = () =>
      Promise.reject(Object.assign(new Error("EMFILE"), { code: "EMFILE", syscall: "open" }));
    const { queue, add, confirmed, failures, marks } = queueOf(database, undefined, 10);
    add();
    await turn();
    database.writes[0]?.end();
    await vi.advanceTimersByTimeAsync(1_000);
    expect([confirmed, failures, marks]).toEqual([["1"], [], []]);
    database.sync = sync;
    await vi.advanceTimersByTimeAsync(250);
    expect([failures, marks]).toEqual([[], [1]]);
    await queue.close();
  });

  it("confirms nothing more while a sync is overdue", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const database = new HeldDatabase();
    const sync = database.sync.bind(database);
    database.sync = () =>
      Promise.reject(Object.assign(new Error("EMFILE"), { code: "EMFILE", syscall: "open" }));
    const { queue, add, confirmed, told, failures } = queueOf(database, undefined, 10);
    add();
    await turn();
    database.writes[0]?.end();
    await vi.advanceTimersByTimeAsync(10);
    database.write = async () => {};
    add();
    await vi.advanceTimersByTimeAsync(5_000);
    expect([confirmed, told]).toEqual([["1"], [expect.stringContaining("no file descriptors")]]);
    database.sync = sync;
    await vi.advanceTimersByTimeAsync(4_000);
    expect([confirmed, told.at(-1), failures]).toEqual([["1", "2"], null, []]);
    await queue.close();
  });

  it("refuses what waits for space when it is closed", async () => {
    const database = new HeldDatabase();
    const { queue, add, confirmed } = queueOf(database, { free: false });
    add();
    await turn();
    database.writes[0]?.end(new Error("No space left on device"));
    await turn();
    add();
    await queue.close();
    add();
    expect(confirmed.map((each) => each.slice(0, 3))).toEqual(["1 N", "2 N", "3 N"]);
  });
});
