/** What a node tells the watchers on others, over a link that may be full. */

import { beforeEach, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { Backlogs } from "../../../src/foundation/scheduler/backlogs.ts";
import type { Channel } from "../../../src/network/transport/channel.ts";
import type { ShardService } from "../../../src/requests/replica/shard-service.ts";
import type { Change } from "../../../src/storage/shard/change.ts";
import { ChangeHistory } from "../../../src/storage/shard/change-history.ts";
import { NO_MERGES } from "../../../src/storage/shard/merge/merge-state.ts";
import { NO_SPLITS } from "../../../src/storage/shard/split/split-state.ts";
import { LINK_BYTES_MAX, ServedWatches } from "../../../src/streams/changes/served-watches.ts";
import {
  OP_CHANGE,
  OP_ENDED,
  OP_PREFIX_ADDED,
  OP_PROGRESS,
  OP_STARTED,
} from "../../../src/streams/changes/watch-frames.ts";

const SHARD = shardId(0);
let isFull: boolean;
let isDestroyed: boolean;
/** Operation and watcher of each frame. */
let sent: [operation: number, id: number][];
let watches: ServedWatches;
let channel: Channel;
let backlogs: Backlogs;
let history: ChangeHistory;
/** Runs the callback that was deferred last. */
let endTurn: () => void;
/** Runs the timer that was set last. */
let reportProgress: () => void;

beforeEach(() => {
  isFull = false;
  isDestroyed = false;
  sent = [];
  const writer = new ByteWriter();
  const link: Partial<Channel> = {
    isOpen: true,
    terms: { purpose: "client" },
    bufferedBytes: 0,
    beginFrame: () => (isFull ? null : writer),
    endFrame: () => {
      const reader = new ByteReader(writer.take());
      sent.push([reader.u8(), reader.varint()]);
    },
    destroy: () => {
      isDestroyed = true;
    },
  };
  channel = link as Channel;
  history = new ChangeHistory(1_024, 4 * 2 ** 20, 0);
  backlogs = new Backlogs({
    nowMs: () => 0,
    defer: (callback) => {
      endTurn = callback;
    },
  });
  const cache = { revision: 0, splitter: { state: NO_SPLITS }, merger: { state: NO_MERGES } };
  const shards = {
    machine: () => ({ cache: { ...cache, changesSince: history.since.bind(history) } }),
    canReadLocally: () => true,
    group: () => ({ raft: { self: "a", leader: "a", configuration: { voters: ["a"] } } }),
  };
  watches = new ServedWatches(
    shards as unknown as ShardService,
    {
      setTimer: (_delayMs, callback) => {
        reportProgress = callback;
        return { cancel() {} };
      },
    },
    backlogs,
  );
});

function subscribe(id: number, prefix: string, next = 0): void {
  const writer = new ByteWriter();
  writer.varint(SHARD);
  writer.latin1(prefix);
  writer.varint(next);
  watches.subscribe(channel, id, new ByteReader(writer.take()));
}

function put(revision: number, key: string, value = "v"): Change {
  return { revision, type: "put", key, value };
}

test("each watcher is told what is under its prefix, and all that a shard was cleared", () => {
  subscribe(1, "a");
  subscribe(2, "ab");
  subscribe(3, "c");
  sent = [];
  watches.onLocalChange(SHARD, put(1, "abc"));
  watches.onLocalChange(shardId(1), put(1, "abc"));
  expect(sent).toEqual([
    [OP_CHANGE, 1],
    [OP_CHANGE, 2],
  ]);
  watches.cancel(channel, 1);
  sent = [];
  watches.onLocalChange(SHARD, { revision: 2, type: "clear", key: "", value: null });
  expect(sent).toEqual([
    [OP_CHANGE, 2],
    [OP_CHANGE, 3],
  ]);
});

test("changes wait for a full link in order, before the progress that follows them, unless their watch is cancelled", () => {
  subscribe(1, "a");
  subscribe(2, "a");
  sent = [];
  isFull = true;
  watches.onLocalChange(SHARD, put(1, "a"));
  isFull = false;
  reportProgress();
  watches.cancel(channel, 2);
  expect(sent).toEqual([]);
  watches.channelDrained(channel);
  expect(sent).toEqual([
    [OP_CHANGE, 1],
    [OP_PROGRESS, 0],
  ]);
  expect(backlogs.bytes).toBe(0);
});

test("a link that is cut off stays, and its watcher learns of the end without the progress that it has missed", () => {
  backlogs.bytesMax = () => 10_000;
  subscribe(1, "a");
  sent = [];
  isFull = true;
  watches.onLocalChange(SHARD, put(1, "a", "v".repeat(20_000)));
  reportProgress();
  endTurn();
  isFull = false;
  watches.channelDrained(channel);
  expect([sent, isDestroyed, backlogs.bytes]).toEqual([[[OP_ENDED, 1]], false, 0]);
});

test("a client that asks for watches and reads no response is closed", () => {
  backlogs.bytesMax = () => 10_000;
  isFull = true;
  for (let id = 1; id <= 200; id++) addPrefix(id, "a");
  endTurn();
  expect([isDestroyed, backlogs.bytes]).toEqual([true, 0]);
});

test("a replay comes in parts while memory is scarce", () => {
  for (let count = 0; count < 5; count++) history.record("put", "a", "v".repeat(100_000));
  backlogs.open(() => {}).setOwn(backlogs.bytesMax() * 0.75);
  subscribe(1, "a", 1);
  subscribe(2, "a", 4);
  expect(sent.map(([operation]) => operation)).toEqual([
    ...[OP_STARTED, OP_CHANGE, OP_CHANGE, OP_CHANGE, OP_ENDED],
    ...[OP_STARTED, OP_CHANGE, OP_CHANGE, OP_STARTED],
  ]);
});

function addPrefix(id: number, prefix: string, screen?: (prefix: string) => string | null): void {
  const writer = new ByteWriter();
  writer.latin1(prefix);
  watches.addPrefix(channel, id, new ByteReader(writer.take()), screen);
}

test("a shared subscription gets each change once, and only under the prefixes that its user may read", () => {
  const screen = (prefix: string) => (prefix.startsWith("a") ? null : "no right");
  const subscribeShared = () =>
    watches.subscribe(channel, 9, new ByteReader(Uint8Array.of(SHARD, 0, 0, 0, 1)), screen);
  addPrefix(1, "secret", screen);
  subscribeShared();
  addPrefix(2, "a", screen);
  addPrefix(3, "ab", screen);
  subscribeShared();
  watches.onLocalChange(SHARD, put(1, "abc"));
  watches.onLocalChange(SHARD, put(2, "secret"));
  expect(sent).toEqual([
    [OP_ENDED, 1],
    [OP_ENDED, 9],
    [OP_PREFIX_ADDED, 2],
    [OP_PREFIX_ADDED, 3],
    [OP_STARTED, 9],
    [OP_CHANGE, 9],
  ]);
});

test("a prefix beyond the limit of a link is refused, until another is removed", () => {
  const half = "x".repeat(LINK_BYTES_MAX / 2);
  addPrefix(1, half);
  addPrefix(2, half);
  watches.cancel(channel, 1);
  addPrefix(3, half);
  expect(sent.map(([operation]) => operation)).toEqual([OP_PREFIX_ADDED, OP_ENDED, OP_PREFIX_ADDED]);
});
