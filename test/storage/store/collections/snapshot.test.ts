/** Collections in snapshots: told in parts, as they were when the snapshot began, and equal on the replica that is made of them. */
import { beforeEach, describe, expect, it } from "vitest";
import { logIndex } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import type { SnapshotChunk } from "../../../../src/storage/shard/snapshot/snapshot-record.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import type { SortedSet } from "../../../../src/storage/store/collections/sorted-set.ts";
import { CallDriver } from "../../../execution/commands/call-driver.ts";
import { drained, restored } from "../../shard/shard-driver.ts";

function filled(fields: number): CallDriver {
  const shard = new CallDriver();
  for (let at = 0; at < fields; at += 100) {
    const pairs = Array.from({ length: 100 }, (_, more) => [`field:${at + more}`, `value of ${at + more}`]);
    shard.callWith(["hset", "large", ...pairs.flat()]);
  }
  shard.call("HSET small a 1");
  shard.call("HSET gone a 1");
  return shard;
}

/** The chunks as another node reads them. */
function sent(chunks: readonly SnapshotChunk[]): readonly SnapshotChunk[] {
  return chunks.map((chunk) => {
    const writer = new ByteWriter();
    encodeSnapshotChunk(writer, chunk);
    return decodeSnapshotChunk(writer.take());
  });
}

describe("a snapshot with hashes", () => {
  it("is the moment it began, while fields and keys change and disappear", () => {
    const shard = filled(20_000);
    const random = new Random(3, 1);
    const before = restored(drained(shard.machine.beginSnapshot())).digest();
    const source = shard.machine.beginSnapshot();
    const chunks = [];
    for (let chunk = source.next(20_000); chunk !== null; chunk = source.next(20_000)) {
      chunks.push(chunk);
      shard.call(`HSET large field:${random.nextBelow(30_000)} changed`);
      shard.call(`HDEL large field:${random.nextBelow(20_000)}`);
      shard.call("HINCRBY small a 1");
      shard.call("HDEL gone a");
      if (chunks.length === 6) shard.run({ type: "delete", keys: ["large"] });
    }
    expect(chunks.length).toBeGreaterThan(6);
    expect(restored(chunks).digest()).toBe(before);
  });

  it("makes a replica that goes on exactly as the others", () => {
    const shard = filled(2_000);
    const twin = new CallDriver();
    const sink = twin.machine.beginRestore();
    for (const chunk of drained(shard.machine.beginSnapshot())) sink.write(chunk);
    sink.finish();
    expect(twin.machine.digest()).toBe(shard.machine.digest());
    expect(twin.machine.accountedBytes).toBe(shard.machine.accountedBytes);
    expect(twin.told("HGETALL large")).toBe(shard.told("HGETALL large"));
  });

  it("counts what a hash takes, until it is gone", () => {
    const shard = new CallDriver();
    const empty = shard.machine.accountedBytes;
    shard.call("HSET h a 1");
    const one = shard.machine.accountedBytes;
    for (let field = 0; field < 1_000; field++) shard.call(`HSET h field:${field} value`);
    expect(shard.machine.accountedBytes - one).toBeGreaterThan(15_000);
    for (let field = 0; field < 1_000; field++) shard.call(`HDEL h field:${field}`);
    expect(shard.machine.entryCount).toBe(1);
    shard.call("HDEL h a");
    expect(shard.machine.entryCount).toBe(0);
    expect(shard.machine.accountedBytes).toBe(empty);
    expect(shard.machine.heapBytes).toBe(empty);
  });

  it("tells watchers that a hash changed, and that a string is gone where one takes its place", () => {
    const shard = new CallDriver();
    shard.set("to", "text");
    shard.call("HSET from a 1");
    shard.run({ type: "rename", from: "from", to: "to", onlyIfAbsent: false });
    shard.call("HDEL to a");
    expect(shard.changes.map(({ type, key, value }) => [type, key, value])).toEqual([
      ["put", "to", "text"],
      ["update", "from", null],
      ["delete", "from", null],
      ["delete", "to", null],
      ["update", "to", null],
      ["delete", "to", null],
    ]);
  });
});

describe("a snapshot with a sorted set", () => {
  let shard: CallDriver;
  beforeEach(() => {
    shard = new CallDriver();
    for (let at = 0; at < 10_000; at += 100) {
      const members = Array.from({ length: 100 }, (_, more) => [String(at + more), `member:${at + more}`]);
      shard.callWith(["zadd", "large", ...members.flat()]);
    }
  });

  it("makes the same replica whether or not it tells the order, which backups leave out", () => {
    const plain = drained(shard.machine.beginSnapshot("plain"));
    const members = plain.flatMap(({ records }) =>
      records.map((record) => ("value" in record ? (record.value as SortedSet).size : 0)),
    );
    expect(members.reduce((sum, count) => sum + count)).toBe(10_000);
    for (const chunks of [plain, drained(shard.machine.beginSnapshot())]) {
      const replica = restored(sent(chunks));
      expect(replica.digest()).toBe(shard.machine.digest());
      expect(replica.accountedBytes).toBe(shard.machine.accountedBytes);
    }
  });

  it("is refused when some of its members, or some places in the order, are missing", () => {
    const chunks = sent(drained(shard.machine.beginSnapshot()));
    const parts = chunks.flatMap(({ records }) => records).filter(({ type }) => type === "more");
    expect(parts.length).toBeGreaterThan(2);
    for (const missing of [parts[0], parts.at(-1)]) {
      const rest = chunks.map(({ sequence, records }) => ({
        sequence,
        records: records.filter((record) => record !== missing),
      }));
      expect(() => restored(rest)).toThrow("members of a collection are missing");
    }
  });

  it("makes a replica that is still equal when most members have been removed at once", () => {
    const replicas = [shard.machine, restored(sent(drained(shard.machine.beginSnapshot())))];
    const command = { type: "call", args: ["zremrangebyrank", "large", "0", "8999"] } as const;
    const request = { session: shard.session, sequence: 1_000, lowWater: 1_000, command };
    for (const replica of replicas)
      expect(replica.apply(logIndex(1_000), shard.nowMs, [request])).toEqual([9_000]);
    expect(new Set(replicas.map((replica) => replica.digest())).size).toBe(1);
  });
});
