/** Many watchers of one prefix: what they share, and how much they read between two turns of the event loop. */
import { beforeEach, describe, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import type { Clock } from "../../../src/foundation/ports/clock.ts";
import { BACKLOG_BYTES, Backlogs } from "../../../src/foundation/scheduler/backlogs.ts";
import { type WatchChange, WatchFeed } from "../../../src/streams/changes/watch-feed.ts";
import { CHANGES_PER_TURN_MAX, WatchPace } from "../../../src/streams/changes/watch-pace.ts";
import { WatchReader } from "../../../src/streams/changes/watch-reader.ts";

const SHARD = shardId(3);
let deferred: (() => void)[];
let feed: WatchFeed;
let pace: WatchPace;
let backlogs: Backlogs;

beforeEach(() => {
  deferred = [];
  const clock: Pick<Clock, "defer"> = { defer: (callback) => void deferred.push(callback) };
  backlogs = new Backlogs({ ...clock, nowMs: () => 0 });
  feed = new WatchFeed(backlogs);
  pace = new WatchPace(clock as Clock);
});

function open(): WatchReader {
  return new WatchReader(feed, { pace, from: {}, reached: () => null, onEnd() {} });
}

function change(revision: number): WatchChange {
  return { shard: SHARD, revision, type: "put", key: "key", value: "value" };
}

function push(change: WatchChange, bytes = 100): void {
  feed.push({ change, bytes, holders: 0 });
}

/** Lets all programs go on until they wait for something else than each other. */
async function continuations(): Promise<void> {
  await new Promise(setImmediate);
}

async function nextTurn(): Promise<void> {
  const callbacks = deferred;
  deferred = [];
  for (const callback of callbacks) callback();
  await continuations();
}

/** Reads until the end; what it was told. */
function reading(reader: WatchReader): { readonly changes: WatchChange[]; readonly ended: Promise<string> } {
  const changes: WatchChange[] = [];
  const read = async (): Promise<string> => {
    for await (const each of reader) changes.push(each);
    return "ended";
  };
  return { changes, ended: read().catch((error: unknown) => (error as { code: string }).code) };
}

describe("watchers of one prefix", () => {
  test("are given the same changes in order, so many in each turn", async () => {
    const readers = Array.from({ length: 1_000 }, () => reading(open()));
    const sent = Array.from({ length: 50 }, (_, at) => change(at + 1));
    for (const each of sent) push(each);
    await continuations();
    const told = (): number => readers.reduce((sum, { changes }) => sum + changes.length, 0);
    let turns = 1;
    for (; told() < 50_000; turns++) {
      expect(told()).toBe(turns * CHANGES_PER_TURN_MAX);
      await nextTurn();
    }
    expect(turns).toBe(50_000 / CHANGES_PER_TURN_MAX);
    for (const { changes } of readers) expect(changes).toEqual(sent);
    expect(readers[0]?.changes[0]).toBe(readers[999]?.changes[0]);
  });

  test("start with what comes next", async () => {
    const early = reading(open());
    push(change(1));
    const late = reading(open());
    push(change(2));
    await continuations();
    expect([early, late].map(({ changes }) => changes.map(({ revision }) => revision))).toEqual([
      [1, 2],
      [2],
    ]);
  });

  test("end on their own: one that does not read is told that it is behind, the others go on", async () => {
    const slow = open();
    const other = reading(open());
    for (let revision = 1; revision <= 20_000; revision++) {
      push(change(revision));
      if (revision % 1_000 === 0) await nextTurn();
    }
    expect(feed.readers.size).toBe(1);
    await expect(slow.next()).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
    expect(await slow.next()).toEqual({ done: true, value: undefined });
    await nextTurn();
    expect(other.changes.length).toBe(20_000);
  });

  test("are bounded in bytes: one that does not read large values fails, and a burst does not end a prompt one", async () => {
    const slow = open();
    const prompt = reading(open());
    for (let revision = 1; revision <= 1_500; revision++) push(change(revision), 50_000);
    expect(backlogs.bytes).toBeGreaterThan(BACKLOG_BYTES);
    await continuations();
    await nextTurn();
    await expect(slow.next()).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
    expect([prompt.changes.length, feed.readers.size, backlogs.bytes]).toEqual([1_500, 1, 0]);
  });

  test("are told nothing more once they have returned, whatever they waited for", async () => {
    const reader = open();
    const waiting = reader.next();
    await reader.return();
    push(change(1));
    expect(await waiting).toEqual({ done: true, value: undefined });
    expect(await reader.next()).toEqual({ done: true, value: undefined });
    expect(feed.readers.size).toBe(0);
  });

  test("are read by one reader at a time", async () => {
    const reader = open();
    const waiting = reader.next();
    await expect(reader.next()).rejects.toThrow(TypeError);
    push(change(1));
    expect((await waiting).value).toEqual(change(1));
  });
});

test("a client's watcher that reads at once keeps up with more changes than a turn has time for", async () => {
  pace = new WatchPace({ defer: (callback) => void deferred.push(callback) } as Clock, true);
  const { changes } = reading(open());
  // Each chunk of a socket has its own callback, and one turn may have many.
  for (let chunk = 0; chunk < 50; chunk++) {
    for (let at = 1; at <= 1_000; at++) push(change(1_000 * chunk + at));
    await continuations();
  }
  await nextTurn();
  expect(changes).toHaveLength(50_000);
});
