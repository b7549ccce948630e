/** Automatic backups of values that exceed the backlog, in virtual time. */
// @tier main-compute
import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { SYSTEM_GROUP } from "../../../src/foundation/base/ids.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { VirtualBucket } from "../../../src/sim/virtual-bucket.ts";
import { PagedString } from "../../../src/storage/store/collections/paged-string.ts";
import { collectionKindOf } from "../../../src/storage/store/value-table.ts";
import { findArchivedState } from "../../../src/streams/backup/archive/archive-reader.ts";
import { withOutline } from "../../../src/streams/backup/history/outline.ts";
import { restoredState } from "../../../src/streams/backup/history/restored-state.ts";
import { writeKeys } from "../../../src/streams/backup/restore/restore-writer.ts";
import { decryptObject, encryptObject } from "../../../src/streams/buckets/encrypted-store.ts";
import { FrameSplitter } from "../../../src/streams/changes/format/change-frame.ts";
import { isPartFrame } from "../../../src/streams/changes/stream/entry-parts.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const [MEMBERS, MEMBER_BYTES] = [40, 100_000];

/** A backed-up cluster with a large list. Renaming it makes a large entry. */
async function start() {
  const cluster = new VirtualCluster(7);
  const bucket = new VirtualBucket(cluster.clock, cluster.random.fork());
  const options = { shards: 1, backupTo: "bucket", changeBacklogBytes: 2 ** 20 };
  const backupStores = bucket.storesFor(cluster.clock.process(), { ...options, restoreFrom: "" });
  for (const machine of [1, 2, 3])
    cluster.start(machine, machine === 1 ? [] : [1], options, {
      store: new VolatileLogStore(),
      backupStores,
    });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const write = (op) =>
    cluster.settle(promisedReply((sink) => cluster.living[0].node.router.write(0, op, 10_000, sink)));
  const append = () =>
    write({ type: "call", args: ["rpush", "list", randomBytes(MEMBER_BYTES).toString("latin1")] });
  for (let at = 1; at < MEMBERS; at++) {
    await append();
    await cluster.run(100);
  }
  await cluster.run(3_000);
  const rename = async () => {
    await write({ type: "rename", from: "list", to: "moved", onlyIfAbsent: false });
    await write({ type: "call", args: ["rpush", "later", "write"] });
  };
  const segments = () =>
    [...bucket.objects].filter(([name]) => name.startsWith("chains/")).map(([, bytes]) => bytes);
  const partBytes = () =>
    segments()
      .flatMap((bytes) => new FrameSplitter().push(bytes).filter(isPartFrame))
      .reduce((sum, { length }) => sum + length, 0);
  const restored = async (atMs?: number) => {
    const { history, point } = await findArchivedState(bucket.snapshot(), atMs);
    const sizes = {};
    for await (const piece of restoredState(history, point, cluster.living[0].node.changes.hashModulo))
      for (const { key, value } of piece.entries ?? [])
        sizes[key] = (sizes[key] ?? 0) + collectionKindOf(value).sizeOf(value);
    return sizes;
  };
  return { cluster, bucket, append, rename, segments, partBytes, restored };
}

it("a large value reaches a slow bucket once and in small objects, although the writer dies", async () => {
  const { cluster, bucket, append, rename, segments, partBytes, restored } = await start();
  // The upload outlasts the time for which an unread entry is kept.
  bucket.uploadBytesPerMs = 20;
  // The writer learns the speed from this member.
  await append();
  await cluster.run(10_000);
  const before = new Set(segments());
  await rename();
  await cluster.run(50);
  const renamedAtMs = cluster.clock.process().wallMs();
  await cluster.run(40_000);
  expect(partBytes()).toBeGreaterThan(0);
  expect(await restored()).toEqual({ list: MEMBERS });
  cluster.kill(cluster.living.find(({ node }) => node.nodeId === cluster.leaderOf(SYSTEM_GROUP)));
  await cluster.run(240_000);
  expect(await restored()).toEqual({ moved: MEMBERS, later: 1 });
  expect(await restored(renamedAtMs)).toEqual({ moved: MEMBERS, later: 1 });
  expect(partBytes() / (MEMBERS * MEMBER_BYTES)).toBeLessThan(1.15);
  for (const bytes of segments()) if (!before.has(bytes)) expect(bytes.length).toBeLessThan(2 ** 20);
}, 120_000);

it("the event loop turns while an object is encrypted and decrypted", async () => {
  const [key, bytes] = [randomBytes(32), randomBytes(2 ** 20 + 1)];
  let turns = 0;
  setImmediate(() => turns++);
  const sealed = await encryptObject(bytes, key);
  expect(turns).toBe(1);
  setImmediate(() => turns++);
  expect(bytes.equals(await decryptObject("name", sealed, [key]))).toBe(true);
  expect(turns).toBe(2);
});

it("an outline holds only the length of a long string", async () => {
  const value = PagedString.from("x".repeat(20_000));
  const records = [{ type: "set", shard: 0, sequence: 1, key: "key", version: 1, expiresAtMs: 0, value }];
  const position = { cluster: "0123456789abcdef", isConsistent: true, shards: [null] };
  const batch = { events: [{ type: "snapshot", shard: 0, records }], position, cut: 1, asOfMs: 1 };
  const history = withOutline(
    async function* () {
      yield { type: "batch", batch };
    },
    async () => {},
  );
  for await (const _ of history());
  const { value: item } = await history("outline")[Symbol.asyncIterator]().next();
  expect(item.batch.events[0].records[0].value.toString()).toBe("\0".repeat(20_000));
});

it("a restore joins the pieces of a long string", async () => {
  const piece = 64 * 1024;
  const entries = [..."abcdefghij"].map((letter, at) => ({
    key: "key",
    value: PagedString.from(letter.repeat(piece)),
    remainingMs: null,
    ...(at === 0 ? {} : { from: at * piece }),
  }));
  const ops = [];
  const write = (_shard, op, sink) => ops.push(op) && sink.reply(1);
  await writeKeys({ shardOf: () => 0, nowMs: () => 0, write }, entries, 0);
  expect(ops.map(({ from }) => from)).toEqual([0, 8 * piece]);
  expect(ops.map(({ value }) => value.toString()).join("")).toBe(
    entries.map(({ value }) => value.toString()).join(""),
  );
});
