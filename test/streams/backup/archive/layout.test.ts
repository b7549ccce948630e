import { expect, it } from "vitest";
import {
  chainOf,
  folderOf,
  headOf,
  listPath,
  type Segment,
  segmentAfter,
  writerAfter,
  writerName,
} from "../../../../src/streams/backup/archive/layout.ts";
import { Retention } from "../../../../src/streams/backup/archive/retention.ts";
import { directoryStore } from "../../../../src/streams/buckets/directory-store.ts";
import { testFolder } from "../../../integration/durability/backup-process.ts";

const OWN = "b".repeat(16);
const EMPTY = new Uint8Array(0);

it("a chain follows its newest writer, whatever deposed ones append", async () => {
  const store = directoryStore(await testFolder());
  const chain = chainOf(1, OWN, writerName(1, 1));
  const append = async (last: Segment | null, term: number) => {
    const segment = segmentAfter(last, writerName(term, 1));
    await store.put(`${folderOf(chain)}/${segment.name}`, EMPTY);
    return segment;
  };
  const first = await append(null, 1);
  const late = await append(first, 1);
  await append(await append(late, 1), 1);
  const second = await append(first, 2);
  expect(await listPath(store, chain)).toEqual({ path: [first, second], missing: null });
  const third = await append(late, 10);
  expect(await listPath(store, chain)).toEqual({ path: [first, late, third], missing: null });
  await store.delete(folderOf(chain), [late.name]);
  expect((await listPath(store, chain)).missing).toContain("is missing");
});

it("a writer follows all recorded ones, even if the term has gone back", () => {
  expect(writerAfter([writerName(7, 3), writerName(2, 9)], 1)).toBe(writerName(7, 4));
  expect(writerAfter([writerName(7, 3)], 8)).toBe(writerName(8, 1));
});

it("a chain expires only by both clocks, and running time passes to the next writer", () => {
  const time = { nowMs: 0, wallMs: 0 };
  const clock = { nowMs: () => time.nowMs, wallMs: () => time.wallMs };
  const chains = [1, 2, 3, 4].map((counter) => chainOf(1, OWN, writerName(1, counter)));
  const view = {
    chains,
    heads: chains.slice(0, 3).map((chain, at) => headOf(chain, chain.firstWriter, at * 100)),
  };
  const [first, second] = [new Retention(clock, 1_000), new Retention(clock, 1_000)];
  const expired = (retention: Retention, nowMs: number, wallMs: number) => {
    Object.assign(time, { nowMs, wallMs });
    return retention.expired(view);
  };
  expect(expired(first, 0, 1e9)).toEqual([]);
  expect(expired(first, 999, 1e9)).toEqual([]);
  second.adopt(first.headAges);
  expect(expired(second, 1_000, 500)).toEqual([]);
  expect(expired(second, 1_000, 1_150)).toEqual(chains.slice(0, 1));
  expect(expired(second, 1_000, 1e9)).toEqual(chains.slice(0, 2));
});

it("of concurrent creations of one file, one succeeds", async () => {
  const store = directoryStore(await testFolder());
  const created = await Promise.all([0, 1, 2].map((at) => store.create("claims/1", Buffer.of(at))));
  expect(created.filter(Boolean)).toHaveLength(1);
  expect(await store.get("claims/1")).toEqual(Buffer.of(created.indexOf(true)));
  expect(await store.list("claims")).toEqual(["1"]);
});
