import fc from "fast-check";
import { expect, test, vi } from "vitest";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import {
  LISTINGS_BYTES_MAX,
  PAGE_KEYS,
  PrefixListings,
} from "../../../src/storage/shard/queries/prefix-listings.ts";
import { SegmentKeyspace } from "../../../src/storage/store/engine/segment-keyspace.ts";

function open() {
  const shard = { keyspace: new SegmentKeyspace([1, 2]), layoutVersion: 0, machineTimeMs: 0 };
  const listings = new PrefixListings();
  let revision = 0;
  const toggle = (key) => {
    const entry = shard.keyspace.get(key);
    if (entry === undefined) shard.keyspace.insert(key, "v", ++revision, revision, 0);
    else shard.keyspace.remove(key, entry);
  };
  function* pages(prefix) {
    const end = revision;
    for (let page = { position: 0, isLast: false }; !page.isLast; ) {
      page = listings.page(shard, prefix, page.position, end);
      yield page.keys.map(({ key }) => key);
    }
  }
  return { shard, toggle, pages, list: (prefix) => [...pages(prefix)].flat() };
}

test("a listing has the present keys of database 0 under its prefix, whatever was listed before", () => {
  const key = fc.constantFrom("a", "a:1", "a:2", "ab", "b:1", nameIn(1, "a:1"));
  const step = fc.oneof(
    fc.record({ key }),
    fc.record({ prefix: fc.constantFrom("", "a", "a:") }),
    fc.constant({}),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const { shard, toggle, list } = open();
      for (const { key, prefix } of steps) {
        if (key !== undefined) toggle(key);
        else if (prefix === undefined) shard.keyspace = shard.keyspace.createEmpty();
        else {
          const present = ["a", "a:1", "a:2", "ab", "b:1"].filter((each) => shard.keyspace.has(each));
          expect(list(prefix).sort()).toEqual(present.filter((each) => each.startsWith(prefix)));
        }
      }
    }),
  );
});

test("simultaneous loads share one walk, and a later load needs one page", () => {
  const { shard, toggle, pages } = open();
  for (let at = 0; at < 3 * PAGE_KEYS; at++) toggle(at % PAGE_KEYS === 7 ? `flag:${at}` : `session:${at}`);
  const passed = vi.spyOn(Object.getPrototypeOf(shard.keyspace.cursor()), "next");
  const loads = Array.from({ length: 5 }, () => ({ rest: pages("flag:"), keys: [] }));
  for (let turn = 0; turn < 10; turn++)
    for (const { rest, keys } of loads) keys.push(...(rest.next().value ?? []));
  const calls = passed.mock.calls.length;
  passed.mockRestore();
  expect(calls).toBeLessThan(3 * PAGE_KEYS + 100);
  for (const { keys } of loads) expect(keys).toHaveLength(3);
  expect([...pages("flag:")]).toEqual([loads[0].keys]);
});

test("a prefix with more keys than a listing holds is listed whole", () => {
  const { toggle, list } = open();
  const keys = Array.from({ length: 150 }, (_, at) => `${at}`.padEnd(LISTINGS_BYTES_MAX / 100, "k"));
  for (const key of keys) toggle(key);
  expect([list("").length, list("").length]).toEqual([150, 150]);
});
