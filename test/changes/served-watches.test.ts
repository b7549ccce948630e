/** What a node tells the watchers on others, over a link that may be full. */

import { beforeEach, expect, test } from "vitest";
import { shardId } from "../../src/base/ids.ts";
import { ServedWatches } from "../../src/changes/served-watches.ts";
import { OP_CHANGE, OP_ENDED, OP_STARTED } from "../../src/changes/watch-frames.ts";
import type { ShardService } from "../../src/replica/shard-service.ts";
import type { Change } from "../../src/shard/change.ts";
import { NO_MERGES } from "../../src/shard/merge/merge-state.ts";
import { NO_SPLITS } from "../../src/shard/split/split-state.ts";
import type { Channel } from "../../src/transport/channel.ts";
import { ByteReader } from "../../src/wire/byte-reader.ts";
import { ByteWriter } from "../../src/wire/byte-writer.ts";

const SHARD = shardId(0);
let isFull: boolean;
let isDestroyed: boolean;
/** Operation and watcher of each frame. */
let sent: [operation: number, id: number][];
let watches: ServedWatches;
let channel: Channel;

beforeEach(() => {
  isFull = false;
  isDestroyed = false;
  sent = [];
  const writer = new ByteWriter();
  const link: Partial<Channel> = {
    isOpen: true,
    terms: { protocol: 5 },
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
  };
  watches = new ServedWatches(shards as unknown as ShardService);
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
