/** What a node tells the watchers on others, over a link that may be full. */

import { beforeEach, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import type { Channel } from "../../../src/network/transport/channel.ts";
import type { ShardService } from "../../../src/requests/replica/shard-service.ts";
import type { Change } from "../../../src/storage/shard/change.ts";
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
/** Runs the timer that was set last. */
let reportProgress: () => void;

beforeEach(() => {
  isFull = false;
  isDestroyed = false;
  sent = [];
  const writer = new ByteWriter();
  const link: Partial<Channel> = {
    isOpen: true,
    terms: {},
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
  const shards = {
    machine: () => ({ cache: { revision: 0, splitter: { state: NO_SPLITS }, merger: { state: NO_MERGES } } }),
    canReadLocally: () => true,
    group: () => ({ raft: { self: "a", leader: "a", configuration: { voters: ["a"] } } }),
  };
  watches = new ServedWatches(shards as unknown as ShardService, {
    setTimer: (_delayMs, callback) => {
      reportProgress = callback;
      return { cancel() {} };
    },
  });
});

function subscribe(id: number, prefix: string): void {
  const writer = new ByteWriter();
  writer.varint(SHARD);
  writer.latin1(prefix);
  writer.varint(0);
  watches.subscribe(channel, id, new ByteReader(writer.take()));
}

function put(revision: number, key: string): Change {
  return { revision, type: "put", key, value: "v" };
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

test("a full link loses the watch and stays: its watcher is told when there is room", () => {
  subscribe(1, "a");
  expect(sent).toEqual([[OP_STARTED, 1]]);
  isFull = true;
  watches.onLocalChange(SHARD, put(1, "a"));
  isFull = false;
  watches.onLocalChange(SHARD, put(2, "a"));
  expect(sent).toEqual([[OP_STARTED, 1]]);
  watches.channelDrained(channel);
  expect(sent).toEqual([
    [OP_STARTED, 1],
    [OP_ENDED, 1],
  ]);
  expect(isDestroyed).toBe(false);
  subscribe(1, "a");
  watches.onLocalChange(SHARD, put(3, "a"));
  expect(sent.slice(2)).toEqual([
    [OP_STARTED, 1],
    [OP_CHANGE, 1],
  ]);
});

test("progress is reported, but not while a watcher is unaware that it has missed a change", () => {
  subscribe(1, "a");
  subscribe(2, "b");
  sent = [];
  watches.onLocalChange(SHARD, put(1, "other"));
  reportProgress();
  expect(sent).toEqual([[OP_PROGRESS, 0]]);
  isFull = true;
  watches.onLocalChange(SHARD, put(2, "a"));
  isFull = false;
  reportProgress();
  expect(sent).toEqual([[OP_PROGRESS, 0]]);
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
