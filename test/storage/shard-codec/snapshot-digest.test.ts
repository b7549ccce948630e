/** The digest that replicas compare: equal for equal states however they are stored, and different after any change. */
// @tier main-compute
import { expect, onTestFinished, test, vi } from "vitest";
import { MemberOrder } from "../../../src/storage/store/collections/member-order.ts";
import { SegmentSnapshot } from "../../../src/storage/store/engine/segment-snapshot.ts";
import { snapshotDigestOf } from "../../support/snapshot-digest.ts";
import { loaded, slicesOf, variedShard } from "../shard/snapshot/varied-shard.ts";

const call = (shard, text: string) => shard.run({ type: "call", args: text.split(" ") });

test.each([3, 200, 6_000])("collections of %i members have one digest, whatever their history", (members) => {
  const shard = variedShard(members, { hashSeed: [1, 2] });
  for (const bytes of [0, 513, 16_384, 16_385, 200_000]) shard.set(`of ${bytes}`, "v".repeat(bytes));
  shard.run({ type: "set-range", key: "of 200000", offset: 70_000, value: "paged" });
  const { machine } = shard;
  const expected = snapshotDigestOf(machine);
  for (const form of ["blocks", "entries", "plain"])
    expect(snapshotDigestOf(loaded(slicesOf(machine, form)), 100)).toBe(expected);

  // A keyspace that is being split or merged yields no blocks.
  const nextBlock = vi.spyOn(SegmentSnapshot.prototype, "nextBlock").mockReturnValue(null);
  const withoutBlocks = snapshotDigestOf(machine);
  nextBlock.mockRestore();
  expect(withoutBlocks).toBe(expected);

  let step = 0;
  const write = (): void => {
    for (const command of ["hset hash late", "sadd set", "rpush list", "zadd tag:t 1"])
      call(shard, `${command} ${++step}`);
    shard.run({ type: "set-range", key: "of 200000", offset: 150_000, value: `${step}` });
    shard.run({ type: "delete", keys: ["of 513"] });
  };
  expect(snapshotDigestOf(machine, 1, write)).toBe(expected);
  expect(snapshotDigestOf(machine)).not.toBe(expected);
});

test.each([3, 6_000])("one different byte among %i members changes the digest of the keys", (members) => {
  const slices = slicesOf(variedShard(members).machine, "blocks");
  const changes = {
    hash: (hash, digit) => hash.set("field", `${digit}`),
    set: (set, digit) => set.set(`${digit}`),
    list: (list, digit) => list.push(`${digit}`, "right"),
    "tag:t": (set, digit) => set.set("member", digit),
    stream: (stream, digit) => (stream.entriesAdded += digit),
  };
  for (const [key, change] of Object.entries(changes)) {
    const [one, other] = [2, 3].map((digit) => {
      const machine = loaded(slices);
      const entry = machine.merger.keys.get(key);
      const value = entry.value.copy();
      change(value, digit);
      machine.merger.keys.replace(key, entry, value, entry.version);
      return snapshotDigestOf(machine);
    });
    expect(one, key).not.toBe(other);
  }
});

test("a sorted set whose index has another name than its table is unreadable", () => {
  const shard = variedShard(200);
  const { add } = MemberOrder.prototype;
  const damage = vi.spyOn(MemberOrder.prototype, "add").mockImplementation(function (score) {
    return add.call(this, score, "damagee");
  });
  onTestFinished(() => damage.mockRestore());
  call(shard, "zadd tag:t 5 damaged");
  expect(() => snapshotDigestOf(shard.machine)).toThrow("the index of a sorted set");
});

test("the digest of given keys is the same in every release and version of Node.js", () => {
  expect(
    [3, 6_000].map((members) => snapshotDigestOf(variedShard(members).machine).slice(0, 8)),
  ).toMatchInlineSnapshot(`
    [
      "d35ed83d",
      "2c702247",
    ]
  `);
});
