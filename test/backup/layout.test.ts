import { expect, it } from "vitest";
import {
  chainOf,
  folderOf,
  headOf,
  listChains,
  listHeads,
  listPath,
  type Segment,
  segmentAfter,
  writerName,
} from "../../src/backup/archive/layout.ts";
import { prune } from "../../src/backup/archive/retention.ts";
import { directoryStore } from "../../src/buckets/directory-store.ts";
import { testFolder } from "../integration/durability/backup-process.ts";

const [OLD, OWN, OTHER] = ["c", "b", "a"].map((digit) => digit.repeat(16)) as [string, string, string];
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

it("pruning keeps what the retention needs, later chains, and those of a cluster that is no ancestor", async () => {
  const store = directoryStore(await testFolder());
  const chains = [
    [1, OLD],
    [2, OTHER],
    [2, OWN],
    [2, OWN],
    [2, OWN],
    [2, OWN],
  ].map(([generation, cluster], at) => chainOf(generation as number, cluster as string, writerName(1, at)));
  for (const [at, chain] of chains.entries()) {
    await store.put(`${folderOf(chain)}/${segmentAfter(null, chain.firstWriter).name}`, EMPTY);
    if (at < 5) await store.put(`heads/${headOf(chain, chain.firstWriter, at * 100).name}`, EMPTY);
  }
  await prune(store, await listHeads(store), 350);
  expect(await listChains(store)).toEqual([1, 3, 4, 5].map((at) => chains[at]));
  await prune(store, await listHeads(store), 10_000);
  expect(await listChains(store)).toEqual([1, 4, 5].map((at) => chains[at]));
});
