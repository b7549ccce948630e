/**
 * Every kind of value keeps what a snapshot, a backup and the comparison of replicas need of it.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { streamId } from "../../../src/storage/store/collections/stream-id.ts";
import { TextHash } from "../../../src/storage/store/text-hash.ts";
import {
  type AnyValueKind,
  kindOf,
  kindOfTag,
  type StoredValue,
} from "../../../src/storage/store/value-table.ts";
import * as all from "../../../src/storage/store/values/all-values.ts";
import { hashKind } from "../../../src/storage/store/values/hash.ts";
import { listKind } from "../../../src/storage/store/values/list.ts";
import { setKind } from "../../../src/storage/store/values/set.ts";
import { sortedSetKind } from "../../../src/storage/store/values/sorted-set.ts";
import { streamKind } from "../../../src/storage/store/values/stream.ts";

const text = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString("latin1"));

/** Some values of each kind. */
const VALUES: Readonly<Record<keyof typeof all, fc.Arbitrary<StoredValue>>> = {
  hashKind: fc.array(fc.tuple(text, text), { minLength: 1, maxLength: 200 }).map((fields) => {
    const hash = hashKind.create(7);
    for (const [field, value] of fields) hash.set(field, value);
    return hash;
  }),
  listKind: fc.array(text, { minLength: 1, maxLength: 200 }).map((texts) => {
    const list = listKind.create(7);
    for (const each of texts) list.push(each, "right");
    return list;
  }),
  pagedStringKind: fc.array(fc.tuple(fc.nat(40_000), text), { maxLength: 5 }).map((patches) => {
    const string = all.pagedStringKind.create(7);
    for (const [offset, bytes] of patches) string.set(offset, bytes);
    return string;
  }),
  setKind: fc.array(text, { minLength: 1, maxLength: 200 }).map((members) => {
    const set = setKind.create(7);
    for (const member of members) set.set(member);
    return set;
  }),
  streamKind: fc.array(fc.tuple(text, text, fc.nat(3)), { maxLength: 200 }).map((entries) => {
    const stream = streamKind.create(7);
    stream.groups.save({ name: "readers", lastId: streamId(2, 0), entriesRead: null });
    for (const [at, [field, value, consumer]] of entries.entries()) {
      const id = streamId(at + 1, 0);
      stream.add(id, consumer === 0 ? [field, value] : ["same", value]);
      stream.groups.savePending("readers", { id, consumer: `c${consumer}`, deliveredMs: at, deliveries: 1 });
    }
    return stream;
  }),
  sortedSetKind: fc
    .array(fc.tuple(text, fc.double({ noNaN: true })), { minLength: 1, maxLength: 200 })
    .map((members) => {
      const set = sortedSetKind.create(7);
      for (const [member, score] of members) set.set(member, score);
      return set;
    }),
  stringKind: text,
};

describe.each(Object.entries(all) as [string, AnyValueKind][])("%s", (name, kind) => {
  const values = VALUES[name as keyof typeof all];

  it("is found by its values and its tags", async () => {
    await fc.assert(fc.property(values, (value) => kindOf(value) === kind));
    expect(kind.tags.map(kindOfTag)).toEqual([kind, kind]);
  });

  it("reads back what it has written, with the same digest and size", async () => {
    const property = fc.property(values, (value) => {
      const writer = new ByteWriter();
      kind.write(writer, kind.freeze(value));
      const reader = new ByteReader(writer.view());
      const read = kind.read(reader);
      reader.expectEnd();
      expect(read).toEqual(value);
      expect(digestOf(read)).toEqual(digestOf(value));
      expect(kind.bytesOf(read)).toBe(kind.bytesOf(value));
    });
    await fc.assert(property, { seed: 21 });
  });

  it("tells different values apart", async () => {
    const property = fc.property(values, values, (one, other) => {
      fc.pre(!written(one).equals(written(other)));
      expect(digestOf(one)).not.toEqual(digestOf(other));
    });
    await fc.assert(property, { seed: 21 });
  });
});

function written(value: StoredValue): Buffer {
  const writer = new ByteWriter();
  kindOf(value).write(writer, value);
  return Buffer.from(writer.copy());
}

function digestOf(value: StoredValue): readonly number[] {
  const hash = new TextHash();
  kindOf(value).digest(hash, value);
  return hash.take();
}
